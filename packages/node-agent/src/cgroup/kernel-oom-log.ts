import { closeSync, constants, openSync, readSync } from 'node:fs';

/** The kernel's records of the victim of an OOM kill, and of the kill of its whole cgroup. Others have a priority over 7. */
const killRecord = /^[0-7],[^;]*;(?:oom-kill:\S*,task_memcg=|Tasks in )[^\s,]*[-/]([0-9a-f]{64})\b/gm;
/** Beyond this number, the oldest kills are forgotten. */
const rememberedMax = 1024;
/** The kernel refuses a read that is shorter than its next record. */
const recordBytesMax = 8192;

/**
 * The containers that the kernel has killed for lack of memory. With cgroup v2, systemd can remove a container's cgroup
 * before Docker has read its OOM counter, and Docker then reports an ordinary kill. An unreadable log names no container.
 */
export class KernelOomLog implements Disposable {
  readonly #killed = new Set<string>();
  #descriptor: number | undefined;

  constructor(path = '/dev/kmsg') {
    try {
      this.#descriptor = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
    } catch {
      // The agent runs in a container without this device.
    }
  }

  [Symbol.dispose](): void {
    if (this.#descriptor !== undefined) closeSync(this.#descriptor);
    this.#descriptor = undefined;
  }

  has(containerId: string): boolean {
    if (this.#descriptor !== undefined) this.#readNewRecords(this.#descriptor);
    return this.#killed.has(containerId);
  }

  delete(containerId: string): void {
    if (this.has(containerId)) this.#killed.delete(containerId);
  }

  #readNewRecords(descriptor: number): void {
    const buffer = Buffer.allocUnsafe(recordBytesMax);
    for (;;) {
      try {
        const length = readSync(descriptor, buffer);
        if (length === 0) return;
        for (const [, id = ''] of buffer.toString('latin1', 0, length).matchAll(killRecord)) this.#remember(id);
      } catch (error) {
        // EPIPE means that unread records were overwritten, and EAGAIN that there is no further one.
        if ((error as NodeJS.ErrnoException).code !== 'EPIPE') return;
      }
    }
  }

  #remember(containerId: string): void {
    this.#killed.add(containerId);
    const [oldest = ''] = this.#killed;
    if (this.#killed.size > rememberedMax) this.#killed.delete(oldest);
  }
}
