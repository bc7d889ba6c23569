import { randomUUID } from 'node:crypto';
import { fstatSync } from 'node:fs';
import { type FileHandle, mkdtemp, open, readlink, rm, rmdir } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { requestLogDescriptor } from '@berth/proxy';
import type { HostCommands } from '../host/host-commands.ts';

/** The lines that wait for the agent. Beyond this, HAProxy's writes fail at once, and the records are lost. */
export const spoolBytesMax: number = 64 * 2 ** 20;

type Commands = Pick<HostCommands, 'run'>;

/**
 * The file in memory to which HAProxy appends its log. It has no path, and exists while HAProxy or the agent has it
 * open. It only grows, and the agent frees the part that it has stored.
 */
export class RequestSpool implements AsyncDisposable {
  /** No other spool has it. */
  readonly id: string;
  readonly #file: FileHandle;

  private constructor(id: string, file: FileHandle) {
    this.id = id;
    this.#file = file;
  }

  /** The file is alone on a tmpfs, whose size limits it. Only root can mount one, so other users get no limit. */
  static async create(commands: Commands): Promise<RequestSpool> {
    const id = randomUUID();
    await using stack = new AsyncDisposableStack();
    const directory = await mkdtemp(join(tmpdir(), 'berth-spool-'));
    const path = join(directory, `requests-${id}`);
    stack.defer(() => rmdir(directory));
    if (process.getuid?.() === 0) {
      await commands.run('mount', ['-t', 'tmpfs', '-o', `size=${spoolBytesMax},mode=700`, 'berth', directory]);
      stack.defer(async () => void (await commands.run('umount', ['-l', directory])));
    } else stack.defer(() => rm(path, { force: true }));
    return new RequestSpool(id, await open(path, 'w+', 0o600));
  }

  /** Undefined if the process has no spool, as a master that an agent of 0.5.0 has started. */
  static async of(masterPid: number): Promise<RequestSpool | undefined> {
    const id = await spoolIdOf(masterPid);
    return id === undefined ? undefined : new RequestSpool(id, await open(descriptorPath(masterPid), 'r'));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#file.close();
  }

  /** Valid in all threads of the agent. */
  get descriptor(): number {
    return this.#file.fd;
  }

  /** Includes the freed part. */
  get bytes(): number {
    return fstatSync(this.#file.fd).size;
  }

  /**
   * A command that executes its further arguments with the spool open. HAProxy clears `O_APPEND`, and its workers write
   * at the position that they share, so `dd` moves that behind the lines of an earlier master.
   */
  get launcher(): readonly string[] {
    const seek = `dd if=/dev/null bs=1 seek=${this.bytes} conv=notrunc status=none >&${requestLogDescriptor}`;
    return ['sh', '-c', `exec ${requestLogDescriptor}>>"$0" && ${seek} && exec "$@"`, this.#path];
  }

  async isOpenIn(masterPid: number): Promise<boolean> {
    return (await spoolIdOf(masterPid)) === this.id;
  }

  /** Frees the memory of the first bytes. Truncating the file would lose the lines that arrive at that moment. */
  async free(commands: Commands, bytes: number): Promise<void> {
    await commands.run('fallocate', ['--punch-hole', '--length', String(bytes), this.#path]);
  }

  get #path(): string {
    return `/proc/${process.pid}/fd/${this.#file.fd}`;
  }
}

function descriptorPath(pid: number): string {
  return `/proc/${pid}/fd/${requestLogDescriptor}`;
}

async function spoolIdOf(pid: number): Promise<string | undefined> {
  return /\/requests-([\da-f-]{36})\b/.exec(await readlink(descriptorPath(pid)).catch(() => ''))?.[1];
}
