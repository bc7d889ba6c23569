import { type FileHandle, link, open, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { EndedRun, PodOrigin } from '@berth/api';
import { type KeyedMutex, writeFileAtomically } from '@berth/world';
import { undefinedIfMissing } from '../host/missing-file.ts';
import { listNames, makeDirectory, readText } from '../volume/files/agent-files.ts';
import { removeTree } from '../volume/files/remove-tree.ts';
import type { SizedLog } from './log-retention.ts';

/** It is saved while the pod runs, because a node that returns after a failure is not sent the pods that it has lost. */
export interface PodRecord extends PodOrigin, Pick<EndedRun, 'labels'> {
  readonly defaultContainer: string | undefined;
}

/** Its `id` is that of the container. */
export interface NodeRun extends EndedRun, PodOrigin {}

export interface RetainedLog extends NodeRun, SizedLog {
  readonly isJson: boolean;
}

interface Records {
  readonly pods: PodRecord;
  readonly runs: RetainedLog;
}

/** The files of one log, which stay readable when the engine removes them. */
export interface HeldLog extends AsyncDisposable {
  readonly bytes: number;
  /** The files that could not be linked, because they are on another file system. */
  readonly unlinked: readonly { readonly handle: FileHandle; readonly target: string }[];
}

/** `pods/UID/record`, and `runs/CONTAINER-ID/record` beside the engine's files `log`, `log.1` and so on. */
export class RetainedFiles {
  readonly #path: string;

  constructor(path: string) {
    this.#path = path;
  }

  logPath(id: string): string {
    return join(this.#path, 'runs', id, 'log');
  }

  /** The record is written last, so a directory without a valid one is incomplete, and is removed. */
  async load<K extends keyof Records>(kind: K, into: Map<string, Records[K]>, writers: KeyedMutex): Promise<void> {
    for (const id of await listNames(join(this.#path, kind)))
      await writers.run(id, async () => {
        const text = await readText(join(this.#path, kind, id, 'record'));
        try {
          into.set(id, JSON.parse(text ?? '') as Records[K]);
        } catch {
          await this.remove(kind, id);
        }
      });
  }

  async put<K extends keyof Records>(kind: K, id: string, record: Records[K]): Promise<void> {
    await this.#prepare(kind, id);
    await writeFileAtomically(join(this.#path, kind, id, 'record'), JSON.stringify(record));
  }

  remove(kind: keyof Records, id: string): Promise<void> {
    return removeTree(join(this.#path, kind, id));
  }

  /** Links or opens the engine's files, the newest first. Older ones beyond `bytesMax` are left out. */
  async hold(id: string, source: string, bytesMax: number): Promise<HeldLog> {
    await using stack = new AsyncDisposableStack();
    await this.remove('runs', id);
    await this.#prepare('runs', id);
    const unlinked: HeldLog['unlinked'][number][] = [];
    let bytes = 0;
    for (let number = 0; ; number += 1) {
      const suffix = number === 0 ? '' : `.${number}`;
      const handle = stack.use(await open(source + suffix).catch(undefinedIfMissing));
      if (handle === undefined) break;
      const { size } = await handle.stat();
      if (bytes > 0 && bytes + size > bytesMax) break;
      bytes += size;
      const target = this.logPath(id) + suffix;
      await link(source + suffix, target).catch(() => unlinked.push({ handle, target }));
    }
    const held = stack.move();
    return { bytes, unlinked, [Symbol.asyncDispose]: () => held.disposeAsync() };
  }

  async copy({ unlinked }: HeldLog): Promise<void> {
    for (const { handle, target } of unlinked) await writeFile(target, handle.createReadStream(), { flag: 'wx' });
  }

  async #prepare(kind: keyof Records, id: string): Promise<void> {
    await makeDirectory(this.#path, 0o700);
    await makeDirectory(join(this.#path, kind, id));
  }
}
