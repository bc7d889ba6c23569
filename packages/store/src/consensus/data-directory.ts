import { join } from 'node:path';
import type { Random } from '@berth/world';
import { type Disk, realDisk } from '../host/disk.ts';

/** The layout of a member's data directory. */
export class DataDirectory {
  readonly disk: Disk;
  readonly path: string;
  readonly log: string;
  /** A snapshot that is being received. */
  readonly incoming: string;

  constructor(path: string, disk: Disk = realDisk) {
    this.disk = disk;
    this.path = path;
    this.log = join(path, 'log');
    this.incoming = join(path, 'incoming');
  }

  async make(): Promise<void> {
    await this.disk.mkdir(this.path, { recursive: true, mode: 0o700 });
    await this.disk.mkdir(this.incoming, { recursive: true });
  }

  state(directory: string): string {
    return join(this.path, directory);
  }

  /** Deletes all state directories but the active one. They are left over from interrupted snapshot installs. */
  async deleteOtherStates(inUse: string): Promise<void> {
    for (const name of await this.disk.readdir(this.path))
      if (name.startsWith('state-') && name !== inUse) await this.disk.rm(join(this.path, name), { recursive: true });
  }

  /** Renames a log that cannot be opened, and keeps it for inspection. */
  async setLogAside(wallMs: number): Promise<string> {
    const aside = `${this.log}-damaged-${wallMs}`;
    await this.disk.rename(this.log, aside);
    return aside;
  }
}

export const firstStateDirectory: string = stateDirectoryOf(1);

export function stateDirectoryOf(number: number): string {
  return `state-${number}`;
}

export function stateNumber(directory: string): number {
  return Number(directory.slice('state-'.length));
}

export function isStateDirectory(name: string): boolean {
  return /^state-\d+$/.test(name);
}

export function nextStateDirectory(directory: string): string {
  return stateDirectoryOf(stateNumber(directory) + 1);
}

/**
 * Returns the UUID of a data directory, creating it if needed. A server presents it when it joins and on every
 * connection. A wiped directory gets a new UUID, so it cannot be mistaken for the old one.
 */
export async function dataDirectoryId(path: string, random: Random, disk: Disk = realDisk): Promise<string> {
  await disk.mkdir(path, { recursive: true, mode: 0o700 });
  const file = join(path, 'directory-id');
  const found = await disk.readFile(file).then(String, () => undefined);
  if (found !== undefined && /^[0-9a-f-]{36}\n$/.test(found)) return found.trim();
  const id = random.uuid();
  const handle = await disk.open(file, 'w', 0o600);
  await handle.writeFile(`${id}\n`);
  await handle.sync();
  await handle.close();
  return id;
}
