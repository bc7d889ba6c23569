import { isDeepStrictEqual } from 'node:util';
import { type Node, resources } from '@berth/api';
import type { ObjectChange } from '@berth/registry';
import { SeededRandom, VirtualWorld } from '@berth/world';
import { createConcurrently, startCounterClients } from './counter-clients.ts';
import { detectEscapes } from './escape-detector.ts';
import { FaultInjector } from './fault-injector.ts';
import { Cluster } from './hosts/cluster.ts';
import { startCanaryChecks } from './invariants/canary-checks.ts';
import { convergenceProblems, type Expectation, isBlocked, leftovers } from './invariants/convergence.ts';
import { cordonProblems } from './invariants/maintenance-checks.ts';
import { describeChange, Observer } from './invariants/observer.ts';
import { operationProblems } from './invariants/operation-checks.ts';
import { startReachChecks } from './invariants/reach-checks.ts';
import { RestingWork } from './invariants/resting-work.ts';
import { settledProblems } from './invariants/settled-state.ts';
import { appOf, isActive } from './invariants/stored-state.ts';
import type { Problem, Violation } from './invariants/violation.ts';
import { VolumeChecks } from './invariants/volume-checks.ts';
import { startWakeChecks } from './invariants/wake-checks.ts';
import { Network } from './machine/network.ts';
import { Recoveries } from './recoveries.ts';
import { type Fault, hasDisks, namespaces, plainSettings, type Scenario } from './scenario/scenario.ts';
import { User } from './user.ts';
import { isRefresh } from './volumes/database.ts';

export interface ClusterResult {
  readonly violation: Violation | undefined;
  /** Of every write, its time, and every container start. */
  readonly hash: string;
  readonly simulatedMs: number;
  readonly events: number;
  readonly writes: number;
  /** Empty unless it was requested. */
  readonly trace: readonly string[];
}

/**
 * The time that the cluster has to reach its goal. It covers the back-off of crashed containers and failed Jobs, and
 * the two minutes for which a budget counts an eviction that was interrupted.
 */
const convergenceMs = 130_000;
const pollMs = 250;
/** The time after which a client's write has been proposed. */
const writeStartMs = 3;
/** The cluster is at rest once it has been at its goal without a write for this long. */
const quietMs = 2_000;
/** Longer than the grace period of a new leader. */
const restMs = 5_000;
/** The timers of an idle agent: the heartbeat, the relist of containers and the restore of the checkpoint. */
const idleAgentTimers = 3;

/** Runs a scenario and checks all invariants. Only one run may be in progress in a thread. */
export async function runScenario(
  scenario: Scenario,
  { traces = false }: { readonly traces?: boolean } = {},
): Promise<ClusterResult> {
  const run = new ClusterRun(scenario, traces);
  await run.execute();
  const { observer, virtual } = run;
  if (scenario.settings.isCompared && observer.violation === undefined && run.outcome !== undefined) {
    const reference = new ClusterRun(withoutFaults(scenario), false);
    await reference.execute();
    observer.isRecovering = false;
    const { violation } = reference.observer;
    if (violation !== undefined) observer.fail(violation.invariant, `without faults, ${violation.message}`);
    else if (reference.outcome !== undefined && reference.outcome !== run.outcome)
      observer.fail(15, `the result is\n${run.outcome}\nbut without faults it is\n${reference.outcome}`);
  }
  const { hash, state, trace, violation } = observer;
  return {
    violation,
    hash: hash.hex,
    simulatedMs: virtual.nowMs,
    events: virtual.executed,
    writes: state.revision,
    trace,
  };
}

function withoutFaults({ seed, settings, steps }: Scenario): Scenario {
  const { nodeCpuMillis, nodes, podQuota, zones } = settings;
  return {
    seed,
    settings: { ...plainSettings, nodeCpuMillis, nodes, podQuota, zones },
    steps: steps.filter((step) => 'change' in step),
  };
}

class ClusterRun {
  readonly virtual: VirtualWorld;
  readonly observer: Observer;
  readonly #scenario: Scenario;
  readonly #cluster: Cluster;
  readonly #user: User;
  readonly #faults: FaultInjector;
  readonly #recoveries: Recoveries;
  #lastWriteMs = 0;
  /** The state at rest, apart from names, placement and history. Undefined if it depends on the placement. */
  outcome: string | undefined;

  constructor(scenario: Scenario, traces: boolean) {
    const { seed, settings } = scenario;
    const virtual = new VirtualWorld({ seed });
    const observer = new Observer(virtual, settings, { traces });
    const network = new Network(virtual, new SeededRandom(seed, 'network'), settings);
    this.virtual = virtual;
    this.observer = observer;
    this.#scenario = scenario;
    const volumes = hasDisks(scenario) ? new VolumeChecks(observer, network).world : undefined;
    this.#cluster = new Cluster({ virtual, network, scenario, observer, volumes });
    this.#user = new User(this.#cluster, observer);
    this.#faults = new FaultInjector(this.#cluster, observer);
    this.#recoveries = new Recoveries(this.#cluster, observer, {
      runFor: (durationMs) => this.#runFor(durationMs),
      until: (when, problems) => this.#until(when, problems),
    });
    observer.watch(this.#cluster);
    observer.onCommit((changes) => {
      if (!changes.every(isRefresh)) this.#lastWriteMs = virtual.nowMs;
    });
  }

  async execute(): Promise<void> {
    const { observer } = this;
    using watching = new DisposableStack();
    const crashed = (error: unknown): void => observer.crashed('a process', error);
    for (const event of ['uncaughtException', 'unhandledRejection'] as const) {
      process.on(event, crashed);
      watching.defer(() => void process.off(event, crashed));
    }
    watching.use(detectEscapes((message) => observer.fail(0, message)));
    await this.#form();
    watching.use(startReachChecks(this.#cluster, (invariant, message) => observer.fail(invariant, message)));
    watching.use(startCanaryChecks(this.#cluster, observer));
    watching.use(startWakeChecks(this.#cluster, observer));
    const keys = new Set(observer.state.internalKeys);
    const work = await this.#measureRest();
    observer.startMs = this.virtual.nowMs;
    await this.#runSteps();
    const { lostPodLifetimeMs } = this.#scenario.settings;
    if (this.#faults.lostNodes.size > 0 && lostPodLifetimeMs < convergenceMs) await this.#runFor(lostPodLifetimeMs);
    if (this.#faults.hasLasting) await this.#converge('with a lasting fault');
    this.#faults.heal();
    await this.#converge('after all faults have ended', () => [
      ...this.#laggingServers(),
      ...operationProblems(this.#expectation),
    ]);
    if (work !== undefined)
      await this.#until('after the goal was reached', () => work.problemsOf(work.sample()), restMs);
    await this.#rest();
    this.outcome = this.#describeOutcome();
    await (this.#recoveries.arePlanned ? this.#recoveries.run() : this.#tearDown(keys));
    // Node.js keeps every signal from `AbortSignal.any` that has a listener, and with it the whole run.
    for (const node of this.#cluster.nodes) node.kill();
    await this.#runFor(0);
  }

  async #tearDown(keys: ReadonlySet<string>): Promise<void> {
    const { observer } = this;
    observer.objects.isTearingDown = true;
    this.#user.deleteNamespaces();
    createConcurrently(this.#cluster, observer, 'open');
    const volumeTimers = hasDisks(this.#scenario) ? 2 : 0;
    const offlineTimers = this.#scenario.settings.startsOffline ? 1 : 0;
    const before = { namespaces, keys, agentTimers: idleAgentTimers + volumeTimers + offlineTimers };
    await this.#until('after the deletion of the namespaces', () => leftovers(this.#expectation, before));
  }

  get #expectation(): Expectation {
    const { objects, state } = this.observer;
    const { deletedSets } = objects.deletions;
    return {
      cluster: this.#cluster,
      state,
      deletedSets,
      workloads: this.#user.workloads,
      lostNodes: this.#faults.lostNodes,
    };
  }

  async #runFor(durationMs: number): Promise<void> {
    await this.virtual.runUntil(() => this.observer.violation !== undefined, durationMs);
  }

  async #form(): Promise<void> {
    const { observer } = this;
    this.#cluster.form().then(
      () => this.#user.createNamespaces(),
      (error: unknown) => observer.crashed('the bootstrap', error),
    );
    const hasQuota = (): boolean => observer.state.of(resources.resourceQuotas).list()[0]?.status?.hard !== undefined;
    await this.#until('after the bootstrap', () =>
      hasQuota() ? convergenceProblems(this.#expectation) : [{ invariant: 11, message: 'the quota has no status' }],
    );
  }

  /** Undefined if the servers have no CPU costs. */
  async #measureRest(): Promise<RestingWork | undefined> {
    if (this.#scenario.settings.cpuFactor === 0) return undefined;
    const work = new RestingWork(
      this.virtual,
      this.#cluster.servers.map(({ host }) => host),
    );
    await this.#runFor(restMs);
    work.sample();
    await this.#runFor(restMs);
    work.level = work.sample();
    return work;
  }

  async #runSteps(): Promise<void> {
    const { observer, virtual } = this;
    using _clients = startCounterClients(this.#cluster, observer);
    createConcurrently(this.#cluster, observer, 'limited');
    for (const step of this.#scenario.steps) {
      await this.#runFor(Math.max(0, observer.startMs + step.atMs - virtual.nowMs));
      if (observer.violation !== undefined) return;
      if ('change' in step) this.#user.make(step.change);
      else if ('recovery' in step) this.#recoveries.plan(step.recovery);
      else await this.#injectDuringWrites(step.fault, step.forMs);
    }
    while (this.#faults.temporary > 0 && observer.violation === undefined) await this.#runFor(pollMs);
  }

  /** A fault of a server begins while every server has a write in progress. */
  async #injectDuringWrites(fault: Fault, forMs: number | undefined): Promise<void> {
    if ('hosts' in fault && fault.hosts.some((name) => !name.startsWith('node-'))) {
      createConcurrently(this.#cluster, this.observer, 'open');
      await this.#runFor(writeStartMs);
    }
    this.#faults.inject(fault, forMs);
  }

  /** The cluster must reach its goal and stay there. */
  async #converge(when: string, more: () => Iterable<Problem> = () => []): Promise<void> {
    const { virtual } = this;
    let troubledMs = virtual.nowMs;
    await this.#until(when, () => {
      const [problem] = this.#user.pending > 0 ? [unacknowledged] : convergenceProblems(this.#expectation);
      const [unsettled] = problem === undefined ? settledProblems(this.#expectation) : [problem];
      const [found] =
        unsettled === undefined
          ? [...cordonProblems(this.observer.state, this.#user.cordoned), ...more()]
          : [unsettled];
      if (found !== undefined) troubledMs = virtual.nowMs;
      const isQuiet = virtual.nowMs - Math.max(troubledMs, this.#lastWriteMs) >= quietMs;
      return found === undefined && isQuiet ? [] : [found ?? { invariant: 14, message: 'the writes do not end' }];
    });
  }

  async #until(when: string, problems: () => Iterable<Problem>, everyMs = pollMs): Promise<void> {
    const { observer, virtual } = this;
    if (observer.violation === undefined) observer.note(() => `PHASE ${when}`);
    for (const endMs = virtual.nowMs + convergenceMs; observer.violation === undefined; await this.#runFor(everyMs)) {
      const [problem] = problems();
      if (problem === undefined) return;
      if (virtual.nowMs > endMs)
        observer.fail(problem.invariant, `${convergenceMs / 1000} s ${when}, ${problem.message}`);
    }
  }

  *#laggingServers(): Generator<Problem, void, undefined> {
    const { revision } = this.observer.state;
    for (const { host, running } of this.#cluster.servers) {
      const cached = running?.core.cache.revision;
      if (cached !== revision)
        yield { invariant: 1, message: `${host.name} is at revision ${cached} instead of ${revision}` };
    }
  }

  /** A new leader reconciles every key, and must find nothing to do. */
  async #rest(): Promise<void> {
    const { observer } = this;
    if (observer.violation !== undefined) return;
    observer.note(() => 'PHASE at rest');
    const isWaiting = this.#user.workloads.some((workload) => isBlocked(this.#expectation, workload));
    using _watching = observer.onCommit((changes) => {
      // A workload that waited for quota may be in a back-off, which a new leader does not continue.
      const change = changes.find((each) => !isWaiting && !isSessionReport(each) && !isRefresh(each));
      if (change !== undefined)
        observer.fail(
          14,
          `at rest, the cluster ${describeChange(change)}: ${changedFields(change.before, change.after)}`,
        );
    });
    if (this.#cluster.servers.length > 1) this.#cluster.transferLeadership();
    else this.#faults.inject({ kind: 'kill', hosts: ['leader'] }, 100);
    await this.#runFor(restMs);
  }

  #describeOutcome(): string | undefined {
    const { state } = this.observer;
    if (this.#user.workloads.some((workload) => isBlocked(this.#expectation, workload))) return undefined;
    const kinds = [
      resources.deployments,
      resources.statefulSets,
      resources.daemonSets,
      resources.jobs,
      resources.services,
      resources.endpoints,
      resources.secrets,
      resources.configMaps,
    ];
    const objects = kinds.flatMap(
      ({ resource }) =>
        state.indexes
          .get(resource)
          ?.keys()
          .map((key) => `${resource} ${key}`) ?? [],
    );
    const pods = state.pods.filter(isActive).map((pod) => `pod of ${appOf(pod)} with ${pod.spec.containers[0]?.image}`);
    return [...objects, ...pods]
      .filter((line) => !line.endsWith('/counter'))
      .sort()
      .join('\n');
  }
}

const unacknowledged: Problem = { invariant: 11, message: "no server acknowledges the user's request" };

/** A server adds these conditions to a Node once its session has lasted long enough to judge them. */
function isSessionReport({ after, before, resource }: ObjectChange): boolean {
  const others = (object: unknown): unknown => {
    const { spec, status } = object as Node;
    return {
      spec,
      ...status,
      conditions: status?.conditions?.filter(({ type }) => type !== 'ClockSkew' && type !== 'DuplicateAgent'),
    };
  };
  return resource === resources.nodes.resource && isDeepStrictEqual(others(before), others(after));
}

function changedFields(before: unknown, after: unknown, path = ''): string[] {
  if (isDeepStrictEqual(before, after) || path === '.metadata.resourceVersion') return [];
  if (!(before instanceof Object && after instanceof Object))
    return path === '' ? [] : [`${path} from ${JSON.stringify(before)} to ${JSON.stringify(after)}`];
  const [left, right] = [before, after] as Record<string, unknown>[];
  return Object.keys({ ...left, ...right }).flatMap((key) =>
    changedFields(left?.[key], right?.[key], `${path}.${key}`),
  );
}
