import type { Node } from '@berth/api';
import { proxyNodeLabel } from '@berth/api/ingress';
import { mergePatch } from '../kubernetes/load-client.ts';
import { inParallel, pause, until } from '../kubernetes/waiting.ts';
import type { Report } from '../kubernetes/workloads.ts';
import { Applications, daemonSets, jobCompletions, replicas } from './applications.ts';
import type { ScaleCluster, Server } from './scale-cluster.ts';

export interface ScaleSize {
  readonly nodes: number;
  readonly zones: number;
  readonly restMs: number;
}

/** What the servers have used so far, or in some time. */
interface Use {
  readonly seconds: number;
  readonly leaderMs: number;
  /** The mean of both. */
  readonly followerMs: number;
  readonly bytes: number;
  readonly sessions: number;
}

const rolledOutDeployments = 20;
const nodesPerJob = 10;
const addedNodes = 5;
/** Events, the deletion of replaced pods and the last updates of the nodes follow a change within this time. */
const settlingMs = 3_000;
const pauseProbeMs = 100;
const reconnectingMsMax = 90_000;

/** Takes a new cluster through all stages. */
export class Stages {
  readonly #cluster: ScaleCluster;
  readonly #size: ScaleSize;
  readonly #report: Report;
  readonly #leader: Server;
  readonly #followers: readonly [Server, Server];
  #rest: Use | undefined;

  static async run(cluster: ScaleCluster, size: ScaleSize, report: Report): Promise<void> {
    const { leader } = await (cluster.servers[0] as Server).client.get<{ leader: string }>('/berth/v1/servers');
    await new Stages(cluster, size, report, leader).#run();
  }

  private constructor(cluster: ScaleCluster, size: ScaleSize, report: Report, leader: string) {
    this.#cluster = cluster;
    this.#size = size;
    this.#report = report;
    this.#leader = cluster.servers.find(({ name }) => name === leader) as Server;
    this.#followers = cluster.servers.filter(({ name }) => name !== leader) as [Server, Server];
  }

  async #run(): Promise<void> {
    const { nodes, zones } = this.#size;
    const { client } = this.#followers[0];
    const lost = new Set<string>();
    const known = await client.follow<Node>('/api/v1/nodes', (node, before) => {
      if (before !== undefined && isReady(before) && !isReady(node)) lost.add(`${node.metadata.name}`);
    });
    const addNodes = async (count: number): Promise<void> => {
      const total = known.size + count;
      await this.#cluster.fleet({ kind: 'add', nodes: count });
      await until(() => known.values().filter(isReady).toArray().length === total, 200);
    };
    await this.#measure('node joined', nodes, () => addNodes(nodes));
    const label = { metadata: { labels: { [proxyNodeLabel]: 'true' } } };
    await inParallel(zones, 8, (at) => client.send('PATCH', `/api/v1/nodes/node-${at}`, label, mergePatch));
    const applications = await Applications.open(client, nodes);
    await this.#measure('Service created', nodes, () => applications.prepare());
    await this.#measureRest('without pods');
    await this.#measure('pod created until Ready', nodes * replicas, () => applications.create());
    await this.#measure('pod of a DaemonSet', nodes * daemonSets, () => applications.createDaemonSets(nodes));
    await this.#measureRest('with pods');
    const jobs = Math.ceil(nodes / nodesPerJob);
    await this.#measure('pod of a Job', jobs * jobCompletions, () => applications.runJobs(jobs));
    const rolled = Math.min(nodes, rolledOutDeployments);
    await this.#measure('pod replaced in a rollout', rolled * replicas, () => applications.rollOut(rolled));
    await this.#measure('further node joined', addedNodes, () => addNodes(addedNodes));
    let wronglyLost = 0;
    const reportLost = (row: string, isStopped: (at: number) => boolean = () => false): void => {
      const { length } = [...lost].filter((name) => !isStopped(Number(name.slice('node-'.length))));
      this.#report(row, length);
      wronglyLost += length;
      lost.clear();
    };
    reportLost('nodes wrongly lost so far');
    await this.#loseZone(applications);
    await pause(settlingMs);
    reportLost('zone lost: nodes wrongly lost', (at) => at % zones === zones - 1);
    try {
      await this.#measureReconnections('follower restarted', () => this.#followers[1].restart());
      reportLost('follower restarted: nodes wrongly lost');
      await this.#measureReconnections('leader killed', () => this.#loseLeader());
      reportLost('leader killed: nodes wrongly lost');
    } finally {
      await this.#reportEndedSessions();
    }
    if (wronglyLost > 0) throw new Error(`${wronglyLost} healthy nodes were declared lost`);
  }

  async #reportEndedSessions(): Promise<void> {
    const { ended } = await this.#cluster.fleet({ kind: 'count' });
    for (const [reason, count] of Object.entries(ended)) this.#report(`sessions ended in all: ${reason}`, count);
  }

  async #loseZone(applications: Applications): Promise<void> {
    const all = applications.availablePods;
    const startMs = performance.now();
    await this.#cluster.fleet({ kind: 'stop-zone', zone: this.#size.zones - 1 });
    await until(() => applications.availablePods < all, 50);
    // A Deployment can have its replacements before another has noticed its loss.
    for (let completeMs = Number.POSITIVE_INFINITY; ; await pause(50)) {
      completeMs =
        applications.availablePods < all ? Number.POSITIVE_INFINITY : Math.min(completeMs, performance.now());
      if (performance.now() - completeMs > settlingMs)
        return this.#report('zone lost: seconds until all its pods are replaced', (completeMs - startMs) / 1000);
    }
  }

  async #loseLeader(): Promise<void> {
    const { client } = this.#followers[0];
    const startMs = performance.now();
    const killed = this.#leader[Symbol.asyncDispose]();
    await pause(10);
    const write = () =>
      client.send('POST', '/api/v1/namespaces/default/configmaps', { metadata: { generateName: 'c-' } });
    await until(() => write().then(Boolean, () => false));
    this.#report('leader killed: seconds until a write succeeds', (performance.now() - startMs) / 1000);
    await killed;
  }

  async #measureReconnections(row: string, interrupt: () => Promise<void>): Promise<void> {
    let { sessions } = await this.#cluster.fleet({ kind: 'count' });
    const [sessionsBefore, startMs] = [sessions, performance.now()];
    let [lastMs, isOver] = [startMs, false];
    const interrupted = interrupt().finally(() => (isOver = true));
    for (; !isOver || performance.now() - lastMs < 10_000; await pause(100)) {
      if (lastMs - startMs > reconnectingMsMax) throw new Error(`${row}: the agents do not stop reconnecting`);
      const now = await this.#cluster.fleet({ kind: 'count' });
      if (now.sessions > sessions) [sessions, lastMs] = [now.sessions, performance.now()];
    }
    await interrupted;
    this.#report(`${row}: sessions opened`, sessions - sessionsBefore);
    this.#report(`${row}: seconds until the last of them`, (lastMs - startMs) / 1000);
  }

  async #measureRest(state: string): Promise<void> {
    const used = await this.#during(`at rest ${state}`, () => pause(this.#size.restMs));
    // The leader is still busy in the period that follows the creation of the pods.
    this.#rest ??= used;
    this.#report(`at rest ${state}: leader, % of a core`, used.leaderMs / used.seconds / 10);
    this.#report(`at rest ${state}: follower, % of a core`, used.followerMs / used.seconds / 10);
    this.#report(`at rest ${state}: leader, MB`, this.#leader.memoryMb());
    this.#report(`at rest ${state}: follower, MB`, this.#followers[0].memoryMb());
  }

  /** Reports the cost of each of `count` changes, without what the cluster would have used at rest in that time. */
  async #measure(row: string, count: number, work: () => Promise<void>): Promise<void> {
    const used = await this.#during(row, () => work().then(() => pause(settlingMs)));
    const each = (field: keyof Use): number =>
      (used[field] - (this.#rest ? (this.#rest[field] * used.seconds) / this.#rest.seconds : 0)) / count;
    this.#report(`${row}: seconds for all ${count}`, used.seconds - settlingMs / 1000);
    this.#report(`${row}: leader, CPU ms`, each('leaderMs'));
    this.#report(`${row}: follower, CPU ms`, each('followerMs'));
    this.#report(`${row}: kB sent to nodes`, each('bytes') / 1000);
    this.#report(`${row}: sessions opened`, used.sessions);
  }

  /** Also reports the longest time that a server took to answer `/livez`. */
  async #during(row: string, work: () => Promise<void>): Promise<Use> {
    let [isOver, longestMs] = [false, 0];
    const probe = async ({ client }: Server): Promise<void> => {
      for (; !isOver; await pause(pauseProbeMs)) {
        const askedMs = performance.now();
        await client.send('GET', '/livez');
        longestMs = Math.max(longestMs, performance.now() - askedMs);
      }
    };
    const before = await this.#use();
    await Promise.all([work().finally(() => (isOver = true)), ...this.#cluster.servers.map(probe)]);
    const after = await this.#use();
    this.#report(`${row}: longest pause, ms`, longestMs);
    const used = (field: keyof Use): number => after[field] - before[field];
    return {
      ...{ seconds: used('seconds'), leaderMs: used('leaderMs'), followerMs: used('followerMs') },
      ...{ bytes: used('bytes'), sessions: used('sessions') },
    };
  }

  async #use(): Promise<Use> {
    return {
      ...(await this.#cluster.fleet({ kind: 'count' })),
      seconds: performance.now() / 1000,
      leaderMs: this.#leader.cpuMs(),
      followerMs: (this.#followers[0].cpuMs() + this.#followers[1].cpuMs()) / 2,
    };
  }
}

function isReady({ status }: Node): boolean {
  return status?.conditions?.some((condition) => condition.type === 'Ready' && condition.status === 'True') === true;
}
