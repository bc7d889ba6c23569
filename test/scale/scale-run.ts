import { type Node, resources } from '@berth/api';
import { decodeStored } from '@berth/registry';
import { prefixRange, type Revision } from '@berth/store';
import { RestingWork } from '../../packages/simulation/src/cluster/invariants/resting-work.ts';
import { conditionOf } from '../../packages/simulation/src/cluster/invariants/stored-state.ts';
import { type Content, storeInitialState } from './initial-state.ts';
import { ModelNodes } from './model-nodes.ts';
import { type ModelOptions, type ModelServer, ModelServers } from './model-servers.ts';

export interface ScaleOptions extends Content, Omit<ModelOptions, 'runsControllers'> {
  readonly nodes: number;
  readonly zones: number;
}

export interface StageResult {
  /** Until the last write, new session or missing pod. */
  readonly seconds: number;
  readonly sessions: number;
  readonly writes: number;
  readonly megabytes: number;
  /** The modelled load of all main threads afterwards. */
  readonly cores: number;
}

/** The cluster has broken invariant 31. */
export class Overload extends Error {}

const electionMs = 1_500;
const quietMs = 6_000;
/** Work that writes nothing, such as a new leader's pass over all keys, may outlast this many quiet periods. */
const busyRestsMax = 4;
const settlingMsMax = 600_000;
/** At rest, heartbeats may take a tenth of each of the three main threads, and all other work a little more. */
const restingCoresMax = 0.35;
/** An agent may have to leave a server that has no leader, and then one that is slow. */
const sessionsPerNodeMax = 3;

/** The stages, which begin with a cluster at rest, except the first. */
export const stages: Readonly<Record<string, (run: ScaleRun) => Promise<void>>> = {
  /** All servers and agents start at once, and no agent has any state. */
  async 'cold-start'({ nodes, servers }) {
    for (const server of servers.all) await servers.start(server);
    for (const host of nodes.hosts) nodes.start(host);
    await servers.virtual.runFor(electionMs);
    servers.elect(servers.all[0]);
  },
  /** The leader's process crashes, and starts again after the election. */
  async 'leader-crash'({ follower, servers }) {
    const leader = servers.leader as ModelServer;
    servers.kill(leader);
    await servers.virtual.runFor(electionMs);
    servers.elect(follower);
    await servers.virtual.runFor(5_000);
    await servers.start(leader);
  },
  /** A follower crashes while the servers have a quarter of their CPU time and a tenth of their bandwidth. */
  async 'slow-servers'({ follower, servers }) {
    const { network } = servers;
    using shortage = new DisposableStack();
    for (const { host } of servers.all) {
      const { cpu = { factor: 0 } } = host;
      shortage.use(network.limit(host, network.settings.mbitPerSecond / 10));
      shortage.adopt(cpu.factor, (factor) => void Object.assign(cpu, { factor }));
      cpu.factor *= 4;
    }
    servers.kill(follower);
    await servers.virtual.runFor(15_000);
    await servers.start(follower);
  },
  /** A follower and all nodes of its zone lose power, so that none of their connections is closed. */
  async 'lost-zone'({ follower, nodes, servers }) {
    follower.host.isUp = false;
    servers.kill(follower);
    for (const host of nodes.hosts) if (host.zone === follower.host.zone) nodes.losePower(host);
  },
};

/** A large cluster on virtual time. After each stage it must return to rest, and no running node may ever be lost. */
export class ScaleRun {
  readonly servers: ModelServers;
  readonly nodes: ModelNodes;
  readonly #options: ScaleOptions;
  readonly #work: RestingWork;
  readonly #lost = new Set<string>();

  constructor(options: ScaleOptions) {
    this.#options = options;
    this.servers = new ModelServers({ ...options, runsControllers: true });
    this.nodes = new ModelNodes(this.servers, options.nodes, options.zones);
    this.#work = new RestingWork(
      this.servers.virtual,
      this.servers.all.map(({ host }) => host),
    );
  }

  /** The running follower with the most sessions. */
  get follower(): ModelServer {
    const { all, leader } = this.servers;
    const count = ({ running }: ModelServer): number => running?.gateway.sessions().length ?? -1;
    return all.filter((server) => server !== leader).sort((a, b) => count(b) - count(a))[0] as ModelServer;
  }

  async prepare(): Promise<void> {
    const { errors, store } = this.servers;
    await storeInitialState(this.servers, this.nodes.hosts, this.#options);
    store.watch(
      { ...prefixRange('/registry/nodes/'), startRevision: (store.status().revision + 1) as Revision },
      {
        events: (events) => {
          for (const node of events.flatMap((event) => (event.kind === 'put' ? [decodeStored<Node>(event.kv)] : []))) {
            const { name } = node.metadata;
            if (conditionOf(node, 'Ready')?.status === 'True') continue;
            this.#lost.add(name);
            if (this.nodes.running.has(name)) errors.push(`${name} was declared lost, although it is healthy`);
          }
          return true;
        },
        end: ({ kind }) => void errors.push(`the watch of the nodes has ended: ${kind}`),
      },
    );
  }

  /** Rejects with `Overload`. `onSecond` gets what keeps the cluster from being at rest. */
  async run(stage: (run: ScaleRun) => Promise<void>, onSecond: (state: string) => void): Promise<StageResult> {
    const { errors, network, store, virtual } = this.servers;
    const start = { ms: virtual.nowMs, sessions: this.nodes.sessions, bytes: network.sentBytes, ...store.status() };
    await stage(this);
    for (let [busyMs, before, busyRests] = [virtual.nowMs, '', 0]; ; await virtual.runFor(1_000)) {
      const [sessions, writes] = [this.nodes.sessions - start.sessions, store.status().revision - start.revision];
      const megabytes = (network.sentBytes - start.bytes) / 1e6;
      const counts = `${sessions} sessions were opened and ${writes} writes made`;
      let problem = this.#problem() ?? (counts === before ? undefined : 'the cluster still changes');
      before = counts;
      if (problem === undefined && virtual.nowMs - busyMs >= quietMs) {
        const cores = this.#work.sample();
        problem =
          cores > restingCoresMax
            ? `the servers use ${cores.toFixed(2)} cores at rest`
            : this.#work.problemsOf(cores)[0]?.message;
        if (problem === undefined) {
          this.#work.level ??= cores;
          return { seconds: (busyMs - start.ms) / 1_000, sessions, writes, megabytes, cores };
        }
        if (++busyRests > busyRestsMax) errors.push(problem);
      }
      if (problem === undefined) continue;
      busyMs = virtual.nowMs;
      const state = `${Math.round((busyMs - start.ms) / 1_000)} s: ${problem}; ${counts}`;
      onSecond(`${state}; ${megabytes.toFixed(0)} MB, ${(this.#work.sample() || 0).toFixed(2)} cores`);
      if (errors.length > 0 || sessions > sessionsPerNodeMax * this.#options.nodes || busyMs - start.ms > settlingMsMax)
        throw new Overload(state);
    }
  }

  #problem(): string | undefined {
    const { all, errors, leader } = this.servers;
    const { hosts, running } = this.nodes;
    if (errors.length > 0) return errors[0];
    const sessions = all.flatMap((server) => server.running?.gateway.sessions() ?? []);
    const synced = new Set(sessions.filter(({ isSyncing }) => !isSyncing).map(({ nodeName }) => nodeName));
    const waiting = [...running.keys()].filter((name) => !synced.has(name)).length;
    if (waiting > 0) return `${waiting} agents are not synced`;
    const unnoticed = hosts.length - running.size - this.#lost.size;
    if (unnoticed > 0) return `${unnoticed} stopped nodes are still ready`;
    const deployments = leader?.running?.core.cache.of(resources.deployments).list() ?? [];
    const available = deployments.reduce((sum, { status }) => sum + (status?.availableReplicas ?? 0), 0);
    const wanted = hosts.length * this.#options.podsPerNode;
    return available === wanted ? undefined : `${available} of ${wanted} pods are available`;
  }
}
