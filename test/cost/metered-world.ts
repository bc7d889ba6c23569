import { realWorld, VirtualWorld } from '../../packages/world/src/index.ts';

export function cpuMs(): number {
  const { system, user } = process.threadCpuUsage();
  return (system + user) / 1000;
}

/** Virtual time that measures each turn of the event loop. */
export class MeteredWorld extends VirtualWorld {
  /** Its CPU time, and its start and end on the clock of the profiler. */
  longestTurn = { cpuMs: 0, fromUs: 0, toUs: 0 };

  /** With the clock `cpu`, work advances the time, so that time slices end as on a server. It is not deterministic. */
  constructor(startWallMs: number, clock: 'cpu' | 'virtual') {
    super({ seed: 1, startWallMs });
    const startMs = cpuMs();
    if (clock === 'cpu')
      Object.assign(this.clock, { thread: realWorld.clock.thread, monotonicMs: () => this.nowMs + cpuMs() - startMs });
  }

  override runUntil(isDone: () => boolean, limitMs: number): Promise<boolean> {
    const nowUs = (): number => Number(process.hrtime.bigint() / 1000n);
    let [fromMs, fromUs] = [cpuMs(), nowUs()];
    return super.runUntil(() => {
      const [toMs, toUs] = [cpuMs(), nowUs()];
      if (toMs - fromMs > this.longestTurn.cpuMs) this.longestTurn = { cpuMs: toMs - fromMs, fromUs, toUs };
      [fromMs, fromUs] = [toMs, toUs];
      return isDone();
    }, limitMs);
  }
}
