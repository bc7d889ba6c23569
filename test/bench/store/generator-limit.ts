import { fork } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { freePort } from '@berth/testing';
import { anywhere } from './engine.ts';
import { load } from './load.ts';
import type { LoadPlan } from './load-plan.ts';
import type { Bench } from './part.ts';

const program = fileURLToPath(new URL('./idle-server.ts', import.meta.url));
const plan = { warmUpMs: 2000, runMs: 5000, ratePerSecond: undefined, valueBytes: 256 } as const;

/** A load, and the highest request rate that any engine reached under it. */
export interface ReachedLoad extends Pick<LoadPlan, 'kind' | 'clients'> {
  readonly requestsPerSecond: number;
}

/**
 * The ratio of the generators' rate against a no-op server on the same CPUs to their rate against an engine, as the
 * minimum over all loads. Below 2, the generators are the bottleneck.
 */
export async function generatorHeadroom(loads: readonly ReachedLoad[], log: Bench['log']): Promise<number> {
  const endpoint = `127.0.0.1:${await freePort()}`;
  const server = fork(program, [endpoint]);
  const target = { endpoints: [endpoint], leader: async () => 0, place: () => anywhere };
  const headrooms: number[] = [];
  try {
    await once(server, 'message');
    for (const { kind, clients, requestsPerSecond } of loads) {
      const alone = await load(target, { ...plan, kind, clients });
      const headroom = alone.requestsPerSecond / requestsPerSecond;
      log(
        `generators alone, ${kind}, ${clients} clients: ${alone.requestsPerSecond.toFixed(0)}/s, ${headroom.toFixed(2)} times`,
      );
      headrooms.push(headroom);
    }
  } finally {
    server.kill('SIGKILL');
  }
  return Math.min(...headrooms);
}
