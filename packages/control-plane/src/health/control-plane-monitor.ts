import { formatTime } from '@berth/api';
import {
  type ControlPlaneHealth,
  clusterSubject,
  type HealthProblem,
  healthProblem,
  type ServerHealth,
  worstState,
} from '@berth/api/health';
import type { MemberAddress, Store } from '@berth/store';
import { messageOf, type World } from '@berth/world';
import { serverList } from '../cluster/server-list.ts';
import { readServerRecords, type ServerRecord } from '../cluster/server-records.ts';
import type { ServerCheck } from './server-checks.ts';

export interface ControlPlaneMonitorOptions {
  readonly store: Pick<Store, 'range' | 'status' | 'txn'>;
  readonly self: MemberAddress;
  readonly world: Pick<World, 'clock' | 'timers'>;
  /** Problems that this server has observed in other components, such as admission. */
  observedProblems(): readonly HealthProblem[];
  /** Fetches another server's own problems. Rejects on a timeout. */
  fetchProblems(server: MemberAddress): Promise<readonly HealthProblem[]>;
}

const writeTimeoutMs = 5_000;
/** The key is never written: the comparison of the test write always fails. */
const testKey = '/berth/health/test-write';

/** Checks the control plane on demand. Nothing runs in the background. */
export class ControlPlaneMonitor {
  readonly #options: ControlPlaneMonitorOptions;
  readonly #checks: ServerCheck[] = [];
  readonly #clusterChecks: (() => readonly HealthProblem[])[] = [];
  readonly #observers: (() => Promise<readonly HealthProblem[]>)[] = [];
  readonly #ownSince = new FirstSeen();
  readonly #clusterSince = new FirstSeen();
  #running: Promise<ControlPlaneHealth> | undefined;

  constructor(options: ControlPlaneMonitorOptions) {
    this.#options = options;
  }

  /** Adds checks of this server. */
  add(...checks: readonly ServerCheck[]): void {
    this.#checks.push(...checks);
  }

  /** Adds a check that every server can make for the whole cluster. */
  addForCluster(check: () => readonly HealthProblem[]): void {
    this.#clusterChecks.push(check);
  }

  /** Adds a check of other components, whose result only this server knows. */
  addObserver(check: () => Promise<readonly HealthProblem[]>): void {
    this.#observers.push(check);
  }

  /** The problems of this server, for itself and for the others. */
  async ownProblems(): Promise<readonly HealthProblem[]> {
    const { observedProblems, self, world } = this.#options;
    const subject = { kind: 'Server', name: self.name };
    const results = await Promise.allSettled([
      ...this.#checks.map(async (check) =>
        (await check()).map(({ code, message }) => healthProblem(code, subject, message)),
      ),
      ...this.#observers.map((check) => check()),
    ]);
    const problems = results.flatMap((result) =>
      result.status === 'fulfilled'
        ? result.value
        : [healthProblem('ServerNotReady', subject, `a health check failed: ${messageOf(result.reason)}`)],
    );
    return this.#ownSince.dated([...problems, ...observedProblems()], world.clock.wallMs());
  }

  /** Concurrent callers share one check, so the number of clients does not multiply test writes. */
  check(): Promise<ControlPlaneHealth> {
    this.#running ??= this.#check().finally(() => {
      this.#running = undefined;
    });
    return this.#running;
  }

  async #check(): Promise<ControlPlaneHealth> {
    const { self, store, world } = this.#options;
    const members = serverList(store, self);
    const [writeProblems, records, reports] = await Promise.all([
      this.#testWrite(),
      readServerRecords(store),
      Promise.all(members.map((member) => this.#problemsOf(member))),
    ]);
    const { leadership, members: roles } = store.status();
    const leader = leadership.kind === 'follower' ? leadership.leader.name : leadership.kind === 'leader' && self.name;
    const servers = members.map(({ apiAddress, name }, position): ServerHealth => {
      const own = (reports[position] ?? []).filter(({ subject }) => subject.kind === 'Server');
      const { version = '', zone = '' } = records.find((record) => record.name === name) ?? {};
      const role = name === leader ? 'leader' : (roles.find((member) => member.name === name)?.role ?? '');
      const ready = !own.some(({ code }) => code === 'ServerUnreachable' || code === 'ServerNotReady');
      return { name, state: worstState(own), ready, role, zone, apiAddress, version };
    });
    // Without a leader no server is ready or can write, which the single NoLeader problem already covers.
    const reported = reports
      .flat()
      .filter(({ code }) => leader !== false || (code !== 'ServerNotReady' && code !== 'ServerDegraded'));
    const distinct = new Map(reported.map((each) => [`${each.subject.name} ${each.code} ${each.message}`, each]));
    const problems = [...writeProblems, ...(leader === false ? [] : quorumProblems(servers)), ...distinct.values()];
    if (leader !== false) problems.push(...this.#clusterChecks.flatMap((check) => check()));
    // The record of a server that is removed, stopped or starting may be outdated.
    problems.push(
      ...flagProblems(records.filter((each) => servers.some(({ name, ready }) => ready && name === each.name))),
    );
    return { servers, problems: this.#clusterSince.dated(problems, world.clock.wallMs()) };
  }

  async #problemsOf(member: MemberAddress): Promise<readonly HealthProblem[]> {
    const { fetchProblems, self } = this.#options;
    if (member.name === self.name) return await this.ownProblems();
    try {
      return await fetchProblems(member);
    } catch (error) {
      const message = `${self.name} cannot reach it at ${member.gatewayAddress}: ${messageOf(error)}`;
      return [healthProblem('ServerUnreachable', { kind: 'Server', name: member.name }, message)];
    }
  }

  /** A transaction whose comparison fails is replicated and synced like any other, but changes no key and no revision. */
  async #testWrite(): Promise<readonly HealthProblem[]> {
    const { store, world } = this.#options;
    const { leadership } = store.status();
    if (leadership.kind === 'leaderless')
      return [healthProblem('NoLeader', clusterSubject, `the servers have no leader: ${leadership.reason}`)];
    const timedOut = Promise.withResolvers<never>();
    using _timer = world.timers.after(writeTimeoutMs, () =>
      timedOut.reject(new Error(`it was not committed within ${writeTimeoutMs / 1_000} s`)),
    );
    const write = store.txn({
      compare: [{ key: testKey, target: 'version', is: '>', version: 0 }],
      success: [{ kind: 'put', key: testKey, value: Buffer.from('1') }],
    });
    try {
      await Promise.race([write, timedOut.promise]);
      return [];
    } catch (error) {
      return [healthProblem('WritesFailing', clusterSubject, `a test write failed: ${messageOf(error)}`)];
    }
  }
}

function quorumProblems(servers: readonly ServerHealth[]): readonly HealthProblem[] {
  const voters = servers.filter(({ role }) => role === 'voter' || role === 'leader');
  const ready = voters.filter((server) => server.ready).length;
  if (ready === voters.length || ready > Math.floor(voters.length / 2) + 1) return [];
  const message = `${ready} of ${voters.length} voting servers are ready; the loss of one more stops all writes`;
  return [healthProblem('QuorumAtRisk', clusterSubject, message)];
}

function flagProblems(records: readonly ServerRecord[]): readonly HealthProblem[] {
  const all = records.flatMap(({ name, sharedFlags = {} }) =>
    Object.entries(sharedFlags).map(([flag, value]) => ({ flag, value, text: `${value} on ${name}` })),
  );
  const differences = [...Map.groupBy(all, ({ flag }) => flag)]
    .filter(([, values]) => values.some(({ value }) => value !== values[0]?.value))
    .map(([flag, values]) => `--${flag} is ${values.map(({ text }) => text).join(', ')}`);
  return differences.length === 0 ? [] : [healthProblem('ServerFlagsDiffer', clusterSubject, differences.join('; '))];
}

/** Sets `since` on problems that lack it, to the time from which they have been observed continuously. */
class FirstSeen {
  #times = new Map<string, string>();

  dated(problems: readonly HealthProblem[], nowMs: number): readonly HealthProblem[] {
    const before = this.#times;
    this.#times = new Map();
    return problems.map((problem) => {
      const key = `${problem.code} ${problem.subject.name}`;
      const since = problem.since ?? before.get(key) ?? formatTime(nowMs);
      this.#times.set(key, since);
      return { ...problem, since };
    });
  }
}
