import { mkdir, readdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { messageOf, writeFileAtomically } from '@berth/world';
import type { Engine } from '../engine/engine.ts';
import { undefinedIfMissing } from '../host/missing-file.ts';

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

  constructor(directory: string) {
    this.#directory = directory;
  }

  async list(): Promise<readonly HookCall[]> {
    const names = (await readdir(this.#directory).catch(undefinedIfMissing)) ?? [];
    const paths = names.filter((name) => name.endsWith('.json')).map((name) => join(this.#directory, name));
    return (await Promise.all(paths.map(readCall))).filter((call) => call !== undefined);
  }

  async add(call: HookCall): Promise<void> {
    await mkdir(this.#directory, { recursive: true, mode: 0o700 });
    await writeFileAtomically(this.#pathOf(call), JSON.stringify(call));
  }

  /** Runs the hook unless another process has done so. Its record stays if it fails. */
  async complete(engine: Pick<Engine, 'exec'>, call: HookCall): Promise<void> {
    if (!(await this.#has(call))) return;
    await runHook(engine, 'post', call);
    await this.remove(call);
  }

  async remove(call: HookCall): Promise<void> {
    if (await this.#has(call)) await rm(this.#pathOf(call), { force: true });
  }

  async #has(call: HookCall): Promise<boolean> {
    const recorded = await readCall(this.#pathOf(call));
    return recorded !== undefined && recorded.recordedAtMs === call.recordedAtMs;
  }

  #pathOf({ containerId }: HookCall): string {
    return join(this.#directory, `${containerId}.json`);
  }
}

async function readCall(path: string): Promise<HookCall | undefined> {
  const text = await readFile(path, 'utf8').catch(undefinedIfMissing);
  try {
    return JSON.parse(text ?? '') as HookCall;
  } catch {
    // A record is incomplete only after a power failure, which has also stopped its container.
    return undefined;
  }
}
