// A copy is slower than production, so the leader judges its health checks, and the nodes restart nothing for them.
import type { Container } from '@berth/api';
import { startLimitMs, startupWindowMs } from '@berth/api/stack';
import type { LiveService } from '../cluster/stack-view.ts';
import type { CopyRun } from './copy-run.ts';

type Live = ReadonlyMap<string, LiveService>;

/** No run of a copy waits this long, so neither a node nor a controller gives up before it. */
export const unlimitedSeconds = 86_400;
/** The nodes measure the CPU about every ten seconds. */
const askingMs = 5_000;
/** A health check that runs each second uses less. */
const busyCores = 0.05;

export function withPatientProbes({ livenessProbe: _restarting, startupProbe, ...container }: Container): Container {
  if (startupProbe === undefined) return container;
  const failureThreshold = Math.ceil(unlimitedSeconds / (startupProbe.periodSeconds || 10));
  return { ...container, startupProbe: { ...startupProbe, failureThreshold } };
}

/** How long these containers may fail their health checks in a deploy. */
export function healthLimitMs(containers: readonly Container[]): number {
  return Math.max(startLimitMs, ...containers.map(startupWindowMs));
}

export async function busyServices({ ports }: CopyRun, live: Live): Promise<readonly string[]> {
  const cores = await ports.usedCores();
  const isBusy = ({ pods }: LiveService) =>
    pods.some(({ metadata }) => (cores.get(metadata.name ?? '') ?? 0) >= busyCores);
  return [...live].flatMap(([name, own]) => (isBusy(own) ? name : []));
}

/** The database services whose servers do not answer, each with the reason. One that refuses the login has answered. */
export async function silentDatabases(
  run: CopyRun,
  names: readonly string[],
): Promise<readonly Readonly<Record<'name' | 'problem', string>>[]> {
  const { servers = [] } = names.length === 0 ? {} : await run.readData('reach');
  return names.flatMap((name) => {
    const own = servers.filter(({ service }) => service === name);
    const waiting = own.find((each) => !each.isRefused && each.problem !== undefined);
    const problem = own.length === 0 ? 'no server runs' : waiting?.problem;
    return problem === undefined ? [] : { name, problem };
  });
}

/** Measures how long services fail their checks. The time begins again while one works, or a database starts. */
export class HealthTimes {
  readonly #run: CopyRun;
  readonly #databases: readonly string[];
  readonly #sinceMs = new Map<string, number>();
  #askedMs: number;

  constructor(run: CopyRun, databases: readonly string[]) {
    this.#run = run;
    this.#databases = databases;
    this.#askedMs = run.target.world.clock.wallMs();
  }

  async advance(live: Live, nowMs: number): Promise<void> {
    for (const [name, { pods }] of live) {
      const statuses = pods.flatMap(({ status }) => status?.containerStatuses ?? []);
      if (!statuses.some(({ ready, state }) => !ready && state?.running)) this.#sinceMs.delete(name);
      else if (!this.#sinceMs.has(name)) this.#sinceMs.set(name, nowMs);
    }
    if (this.#sinceMs.size === 0) this.#askedMs = nowMs;
    if (nowMs - this.#askedMs < askingMs) return;
    const [busy, silent] = await Promise.all([
      busyServices(this.#run, live),
      silentDatabases(this.#run, this.#databases),
    ]);
    this.#askedMs = this.#run.target.world.clock.wallMs();
    // A service that migrates at its start is idle while its database works.
    const excusesAll = silent.length > 0 || this.#databases.some((name) => busy.includes(name));
    for (const name of this.#sinceMs.keys())
      if (excusesAll || busy.includes(name)) this.#sinceMs.set(name, this.#askedMs);
  }

  /** 0 if the service is healthy, or does not run. */
  failingMs(name: string, nowMs: number): number {
    return nowMs - (this.#sinceMs.get(name) ?? nowMs);
  }
}
