import { join } from 'node:path';
import { isStateDirectory } from '../consensus/data-directory.ts';
import { type Disk, realDisk } from '../host/disk.ts';
import { type OpenedMachine, openIntactMachine } from '../state/load-machine.ts';

interface Preloaded {
  readonly directory: string;
  readonly machine: OpenedMachine;
}

/**
 * Opens the state while the consensus thread is still starting, because both take about as long. A state that is
 * corrupt or cannot be opened is left for the regular open, as are all states if it is unclear which one is active.
 */
export class PreloadedState {
  readonly #opening: Promise<Preloaded | undefined>;

  constructor(dataDirectory: string, disk: Disk = realDisk) {
    this.#opening = open(dataDirectory, disk).catch(() => undefined);
  }

  /** Returns the preloaded state if it is from this directory, and otherwise closes it. Call only once. */
  async take(directory: string): Promise<OpenedMachine | undefined> {
    const preloaded = await this.#opening;
    if (preloaded?.directory === directory) return preloaded.machine;
    await preloaded?.machine.database.close();
    return undefined;
  }
}

async function open(dataDirectory: string, disk: Disk): Promise<Preloaded | undefined> {
  const [directory, ...others] = (await disk.readdir(dataDirectory)).filter(isStateDirectory);
  if (directory === undefined || others.length > 0) return undefined;
  const machine = await openIntactMachine(join(dataDirectory, directory), disk);
  return machine === undefined ? undefined : { directory, machine };
}
