import { join } from 'node:path';
import { messageOf } from '@berth/world';
import type { Engine } from '../engine/engine.ts';
import { hostRecordFiles, type RecordFiles } from '../host/record-files.ts';

export interface HookCall {
  /** `pod NAME, container NAME`. */
  readonly place: string;
  readonly containerId: string;
  readonly command: readonly string[];
  readonly timeoutMs: number;
  /** Distinguishes the calls of successive backups. The records of earlier releases lack it. */
  readonly recordedAtMs?: number;
}

const outputBytesMax = 500;

/** Rejects unless the command exits with 0. */
export async function runHook(engine: Pick<Engine, 'exec'>, phase: 'pre' | 'post', call: HookCall): Promise<void> {
  const { command, containerId, place, timeoutMs } = call;
  const failed = (why: string): Error => new Error(`the ${phase}-backup hook of ${place} ${why}`);
  const result = await engine.exec(containerId, { command, timeoutMs, outputBytesMax }).catch((error: unknown) => {
    throw failed(`could not run: ${messageOf(error)}`);
  });
  if (result.kind === 'timed-out') throw failed(`did not finish within ${timeoutMs / 1000} s`);
  if (result.exitCode !== 0) throw failed(`exited with code ${result.exitCode}: ${result.output.trim()}`);
}

/** The post hooks that have not succeeded yet, as one file for each container. The agent and its watchdogs share them. */
export class PostHookRecords {
  readonly #directory: string;
  readonly #files: RecordFiles;

  constructor(directory: string, files: RecordFiles = hostRecordFiles) {
    this.#files = files;
    this.#directory = directory;
  }

  async list(): Promise<readonly HookCall[]> {
    const names = await this.#files.list(this.#directory);
    const paths = names.filter((name) => name.endsWith('.json')).map((name) => join(this.#directory, name));
    return (await Promise.all(paths.map((path) => readCall(this.#files, path)))).filter((call) => call !== undefined);
  }

  async add(call: HookCall): Promise<void> {
    await this.#files.makeDirectory(this.#directory);
    await this.#files.write(this.#pathOf(call), JSON.stringify(call));
  }

  /** Runs the hook unless another process has done so. Its record stays if it fails. */
  async complete(engine: Pick<Engine, 'exec'>, call: HookCall): Promise<void> {
    if (!(await this.#has(call))) return;
    await runHook(engine, 'post', call);
    await this.remove(call);
  }

  async remove(call: HookCall): Promise<void> {
    if (await this.#has(call)) await this.#files.remove(this.#pathOf(call));
  }

  async #has(call: HookCall): Promise<boolean> {
    const recorded = await readCall(this.#files, this.#pathOf(call));
    return recorded !== undefined && recorded.recordedAtMs === call.recordedAtMs;
  }

  #pathOf({ containerId }: HookCall): string {
    return join(this.#directory, `${containerId}.json`);
  }
}

async function readCall(files: RecordFiles, path: string): Promise<HookCall | undefined> {
  const text = await files.read(path);
  try {
    return JSON.parse(text ?? '') as HookCall;
  } catch {
    // A record is incomplete only after a power failure, which has also stopped its container.
    return undefined;
  }
}
