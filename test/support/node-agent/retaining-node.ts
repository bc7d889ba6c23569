import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { AssignedPod } from '@berth/api';
import type { World } from '@berth/world';
import { jsonLog } from '../../../packages/node-agent/src/engine/json-log.ts';
import { silentLog } from '../../../packages/node-agent/src/logging/log.ts';
import type { ObservedMember } from '../../../packages/node-agent/src/pod-model/observed-container.ts';
import { logRetentionDefault } from '../../../packages/node-agent/src/retained-logs/log-retention.ts';
import {
  RetainedLogs,
  type RetainedLogsOptions,
} from '../../../packages/node-agent/src/retained-logs/retained-logs.ts';

/** Retained logs on real files, with an engine whose containers have exited. */
export class RetainingNode implements AsyncDisposable {
  readonly directory: string = mkdtempSync(join(tmpdir(), 'berth-retained-'));
  readonly #engineDirectory: string;
  readonly #containers = new Map<string, ObservedMember>();
  readonly #options: RetainedLogsOptions;
  #count = 0;
  logs: RetainedLogs;

  constructor(world: World, change: Partial<RetainedLogsOptions> = {}, engineParent: string = tmpdir()) {
    this.#engineDirectory = mkdtempSync(join(engineParent, 'berth-engine-'));
    this.#options = {
      ...logRetentionDefault,
      path: join(this.directory, 'retained'),
      engine: {
        logFile: async (id) => ({ path: join(this.#engineDirectory, id), format: jsonLog }),
        async *logs() {
          yield { stream: 'stdout', bytes: Buffer.from('from the engine\n') };
        },
      },
      containers: () => [...this.#containers.values()],
      diskSpace: async () => ({ totalBytes: 1e9, freeBytes: 1e9 }),
      world,
      log: silentLog,
      ...change,
    };
    this.logs = new RetainedLogs(this.#options);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.logs[Symbol.asyncDispose]();
    for (const path of [this.directory, this.#engineDirectory]) rmSync(path, { recursive: true });
  }

  async restart(): Promise<void> {
    await this.logs[Symbol.asyncDispose]();
    this.logs = new RetainedLogs(this.#options);
  }

  /** The log is rotated after each line. Returns the container's ID. */
  run(
    pod: AssignedPod,
    lines: readonly string[],
    { attempt = 0, container = 'c' }: { attempt?: number; container?: string } = {},
  ): string {
    const id = `id${++this.#count}`;
    const finishedAtMs = this.#options.world.clock.wallMs() + this.#count;
    for (const [at, log] of lines.toReversed().entries()) {
      const entry = JSON.stringify({ log, stream: 'stdout', time: new Date(finishedAtMs) });
      writeFileSync(join(this.#engineDirectory, at === 0 ? id : `${id}.${at}`), `${entry}\n`);
    }
    const { name, namespace, uid } = pod.metadata;
    const identity = { role: 'container', pod: name, namespace, uid, attempt, container };
    this.#containers.set(id, { id, identity, state: { kind: 'exited', finishedAtMs } } as ObservedMember);
    this.logs.describe(pod);
    return id;
  }

  async remove(id: string): Promise<void> {
    await this.logs.keep(id);
    for (const name of [id, `${id}.1`]) rmSync(join(this.#engineDirectory, name), { force: true });
    this.#containers.delete(id);
    await this.logs.endedRuns();
  }
}
