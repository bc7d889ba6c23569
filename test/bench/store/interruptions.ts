import { setTimeout as pause } from 'node:timers/promises';
import { type BothEngines, fill, inPairs, withBoth } from './both-engines.ts';
import { type Engine, size } from './engine.ts';
import type { Bench, Part } from './part.ts';
import { median, type Row } from './row.ts';
import { WriteStream } from './write-stream.ts';

/** Time for a restarted member to catch up, and for the cluster to stabilize. */
const settleMs = 1_500;
const attemptsMax = 5;

/** Measures the write downtime when the leader is killed and when it transfers leadership. */
export const interruptions: Part = {
  name: 'interruptions',
  about: 'write downtime when the leader is killed and when it transfers leadership',
  extent: ({ kills }) => `${kills} kills and ${transfersFor(kills)} transfers of each engine`,
  measure: (bench) =>
    withBoth(bench, async (engines) => {
      for (const engine of [engines.berth, engines.etcd]) await fill(engine, 256);
      return await interruptionRows(engines, bench);
    }),
};

function transfersFor(kills: number): number {
  return Math.ceil(kills / 2);
}

async function interruptionRows(engines: BothEngines, { extent, log }: Bench): Promise<Row[]> {
  const { kills } = extent;
  // Measure planned transfers first, while all members are warm.
  const transfers = await inPairs(engines, transfersFor(kills), (engine) =>
    transferLeadership(engine).catch((error: unknown) => {
      // This row fails, but the other rows remain valid.
      log(`a planned transfer failed: ${String(error)}`);
      return Number.POSITIVE_INFINITY;
    }),
  );
  const gaps = await inPairs(engines, kills, killLeader);
  log(`kills of the leader: ${gaps.map(({ berth, etcd }) => `${berth.toFixed(0)}/${etcd.toFixed(0)}`).join(' ')} ms`);
  const of = (pick: (values: readonly number[]) => number): { berth: number; etcd: number }[] => [
    { berth: pick(gaps.map(({ berth }) => berth)), etcd: pick(gaps.map(({ etcd }) => etcd)) },
  ];
  const common = { kind: 'comparison', unit: 'ms', better: 'lower' } as const;
  return [
    {
      ...common,
      what: `no writes after SIGKILL of the leader, median of ${kills}`,
      gate: 1.2,
      target: 1,
      pairs: of(median),
    },
    {
      ...common,
      what: `no writes after SIGKILL of the leader, worst of ${kills}`,
      gate: 1.5,
      target: 1,
      pairs: of((values) => Math.max(...values)),
    },
    { ...common, what: 'planned transfer: longest gap between writes', gate: 2, target: 1, pairs: transfers },
  ];
}

async function killLeader(engine: Engine): Promise<number> {
  await using stream = new WriteStream(engine.endpoints);
  await pause(settleMs);
  const leader = await engine.leader();
  const killedMs = performance.now();
  await engine.kill(leader);
  const gap = await stream.nextWriteMs(killedMs);
  await engine.start(leader);
  return gap;
}

async function transferLeadership(engine: Engine): Promise<number> {
  await using stream = new WriteStream(engine.endpoints);
  await pause(settleMs);
  const leader = await engine.leader();
  const beganMs = performance.now();
  await transfer(engine, leader);
  await pause(settleMs);
  return stream.longestGapMs(beganMs);
}

/** Retries if the target is too slow on a busy machine. The retries count towards the result. */
async function transfer(engine: Engine, leader: number): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      await engine.transfer(leader, (leader + 1) % size);
      return;
    } catch (error) {
      if (attempt === attemptsMax) throw error;
    }
  }
}
