import { join } from 'node:path';
import { writeFileAtomically } from '@berth/world';
import { listNames, makeDirectory, readText, removeFile } from '../volume/files/agent-files.ts';
import { removeTree } from '../volume/files/remove-tree.ts';
import type { PodDirectories } from '../volume/pod-directories.ts';
import { LogDirectory, type LoggedContainer } from './log-directory.ts';

/** Maps a position in the engine's log to the length of the CRI file at that position. */
export interface LogCheckpoint {
  /** Identifies a file of the engine by its first bytes: its name changes, and its inode number is reused. */
  readonly head: { readonly bytes: number; readonly hash: string };
  readonly offset: number;
  readonly outputBytes: number;
  /** The timestamp of the last line before this position. Empty if there is none. */
  readonly time: string;
  /** The CRI file is about to get this name. Everything else describes the new file. */
  readonly rotateTo?: string;
}

/** The state that the agent needs to continue or remove a container's log files. */
export interface LogRecord {
  readonly logDir: string;
  readonly container: LoggedContainer;
  readonly checkpoint?: LogCheckpoint | undefined;
}

/** One file for each container, in the agent's data directory. It is written before any log file of the container, and removed after them. */
export class LogRecords {
  readonly #path: string;
  readonly #filePrefix: string;

  constructor(directories: Pick<PodDirectories, 'own' | 'root'>, dataDir: string) {
    this.#path = directories.own(join(dataDir, 'log-records'));
    this.#filePrefix = directories.root;
  }

  async list(): Promise<readonly LogRecord[]> {
    const names = (await listNames(this.#path)).filter((name) => !name.includes('.'));
    return (await Promise.all(names.map((id) => this.get(id)))).filter((record) => record !== undefined);
  }

  /** A record that a power failure has damaged counts as missing. */
  async get(containerId: string): Promise<LogRecord | undefined> {
    const text = await readText(join(this.#path, containerId));
    try {
      const record = JSON.parse(text ?? '') as LogRecord;
      return record.container.id === containerId ? record : undefined;
    } catch {
      return undefined;
    }
  }

  async put(record: LogRecord): Promise<void> {
    await makeDirectory(this.#path, 0o700);
    await writeFileAtomically(join(this.#path, record.container.id), JSON.stringify(record));
  }

  /** Removes the log files too, wherever the record says that they are. */
  async remove({ container, logDir }: LogRecord): Promise<void> {
    await new LogDirectory(logDir, this.#filePrefix).remove(container);
    await removeFile(join(this.#path, container.id));
  }

  /** Removes all container logs of this node. */
  async removeAll(): Promise<void> {
    for (const record of await this.list()) await this.remove(record);
    await removeTree(this.#path);
  }
}
