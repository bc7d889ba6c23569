import { hash } from 'node:crypto';
import type { LogFiles } from '../engine/log-files.ts';
import type { LogFormat } from '../engine/log-format.ts';
import { criLines, timeLength } from './cri-format.ts';
import type { LogCheckpoint } from './log-records.ts';
import type { RotatedFile } from './rotated-file.ts';

/** After a crash, at most this much is converted again to find the place where the file ends. */
const checkpointEveryBytes = 512 * 1024;
/** Enough to include the time of the first entry. */
const headBytesMax = 32 * 1024;

export interface LogCopyParts {
  readonly source: LogFiles;
  readonly format: LogFormat;
  readonly output: RotatedFile;
  readonly save: (checkpoint: LogCheckpoint) => Promise<void>;
}

/**
 * Copies the engine's log of one container to its CRI file, with no line lost or repeated wherever the agent is killed.
 *
 * The conversion is deterministic. So after a restart it begins again at the last checkpoint, and drops as many bytes as the file has grown since
 * then. That also completes a line that was written in part. After a failure, make a new `LogCopy`.
 */
export class LogCopy {
  readonly #parts: LogCopyParts;
  /** The index of the engine's log file that is being read. `#unread` holds an incomplete entry from it. */
  #file = 0;
  #unread: Buffer = Buffer.alloc(0);
  /** The fingerprint of that file. Undefined until a checkpoint needs it. */
  #head: LogCheckpoint['head'] | undefined;
  /** The length of the output that corresponds to what was read. */
  #outputBytes = 0;
  #savedBytes = 0;
  /** Bytes that the output has beyond that. */
  #skipBytes = 0;
  #lastTime = '';
  /** Entries up to this time are in the output already. */
  #after = '';

  constructor(parts: LogCopyParts) {
    this.#parts = parts;
  }

  /** Returns `gap` if the engine has removed the file that the checkpoint names, so that lines may be missing. */
  async resume(checkpoint: LogCheckpoint | undefined): Promise<'exact' | 'gap'> {
    const { output, save, source } = this.#parts;
    if (checkpoint?.rotateTo !== undefined) {
      const { rotateTo, ...rotated } = checkpoint;
      await output.rotate(rotateTo);
      await save(rotated);
    }
    const file = checkpoint === undefined ? undefined : await this.#find(checkpoint.head);
    this.#lastTime = checkpoint?.time ?? '';
    if (checkpoint === undefined || file === undefined) {
      this.#after = [await output.finishLastLine(), this.#lastTime].sort().at(-1) ?? '';
      this.#lastTime = this.#after;
      return checkpoint === undefined ? 'exact' : 'gap';
    }
    await source.goTo({ file, offset: checkpoint.offset });
    this.#file = file;
    this.#head = checkpoint.head;
    this.#outputBytes = checkpoint.outputBytes;
    this.#savedBytes = checkpoint.outputBytes;
    this.#skipBytes = Math.max(0, (await output.size()) - checkpoint.outputBytes);
    return 'exact';
  }

  /** Copies the next part; false when there is none at present. */
  async step(): Promise<boolean> {
    const { format, output, source } = this.#parts;
    const read = await source.read();
    if (read === undefined) return false;
    const { file, offset } = source.position;
    if (file !== this.#file) [this.#file, this.#unread, this.#head] = [file, Buffer.alloc(0), undefined];
    const bytes = Buffer.concat([this.#unread, read]);
    const { text, start, end } = criLines(format, bytes, this.#after);
    this.#unread = Buffer.from(bytes.subarray(end));
    if (text.length === 0) return true;
    this.#after = '';
    if (this.#skipBytes === 0) await this.#prepareWrite(offset - bytes.length + start);
    const skipped = Math.min(this.#skipBytes, text.length);
    if (skipped < text.length) await output.append(text.subarray(skipped));
    this.#skipBytes -= skipped;
    this.#outputBytes += text.length;
    const lastLine = text.lastIndexOf(0x0a, -2) + 1;
    this.#lastTime = text.toString('latin1', lastLine, lastLine + timeLength);
    return true;
  }

  /** Saves the current position, so that the next start has nothing to convert again. */
  async checkpoint(): Promise<void> {
    const { file, offset } = this.#parts.source.position;
    if (this.#head === undefined || file !== this.#file || this.#outputBytes === this.#savedBytes) return;
    await this.#save(this.#head, offset - this.#unread.length);
  }

  /** Rotates and saves a checkpoint as needed, before the entries at this offset are written. */
  async #prepareWrite(offset: number): Promise<void> {
    const { output, source } = this.#parts;
    const size = await output.size();
    // The size differs if another process has truncated the file.
    const isDue =
      this.#head === undefined || size !== this.#outputBytes || size - this.#savedBytes >= checkpointEveryBytes;
    this.#head ??= headOf(await source.head(this.#file, headBytesMax));
    const rotateTo = await output.dueRotation(size);
    this.#outputBytes = rotateTo === undefined ? size : 0;
    if (rotateTo !== undefined) {
      await this.#save(this.#head, offset, { rotateTo });
      await output.rotate(rotateTo);
    }
    if (isDue || rotateTo !== undefined) await this.#save(this.#head, offset);
  }

  async #save(head: LogCheckpoint['head'], offset: number, more: Pick<LogCheckpoint, 'rotateTo'> = {}): Promise<void> {
    await this.#parts.save({ head, offset, outputBytes: this.#outputBytes, time: this.#lastTime, ...more });
    this.#savedBytes = this.#outputBytes;
  }

  async #find(wanted: LogCheckpoint['head']): Promise<number | undefined> {
    for (let file = 0; ; file += 1) {
      const head = await this.#parts.source.head(file, wanted.bytes);
      if (head === undefined) return undefined;
      if (headOf(head).hash === wanted.hash) return file;
    }
  }
}

function headOf(bytes: Buffer = Buffer.alloc(0)): LogCheckpoint['head'] {
  return { bytes: bytes.length, hash: hash('sha256', bytes) };
}
