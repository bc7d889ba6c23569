import { type Pod, resources, type Stored, unreachable } from '@berth/api';
import type { NodeMaintenance } from '@berth/api/maintenance';
import { deleteMaintenance, maintenancesPath } from '@berth/client';
import {
  type Action,
  counted,
  Drains,
  type Driver,
  type Observation,
  type Performed,
  podFaultEffect,
  type RealTime,
  realQuietMs,
  runningContainerIds,
  type Scenario,
  ScenarioAborted,
  ScenarioError,
  type Target,
  waitInRealTime,
} from '@berth/scenario';
import { messageOf } from '@berth/world';
import type { ApiClient } from '../client/api-client.ts';
import { readMembers } from '../client/members.ts';
import { type ClusterPlan, type HostPlan, serversOf, zoneName } from '../dev/cluster-plan.ts';
import { runningProcess } from '../dev/cluster-state.ts';
import { type DevContext, kill, killContainer, link, silence, start, stateOf } from '../dev/dev-cluster.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { ifStatus } from '../volume/volume-access.ts';
import { writeObjects } from './object-steps.ts';
import { WatchedCluster } from './watched-cluster.ts';

export interface LocalDriverOptions {
  readonly dev: DevContext;
  /** A client of the local cluster. */
  readonly client: ApiClient;
  readonly terminal: Terminal;
  /** Aborts the scenario. */
  readonly signal: AbortSignal;
}

type Undo = () => Promise<void>;

/** After this time, the pods of a node that was powered on count as reported, whatever their status says. */
const bootLimitMs = 60_000;

/** Runs scenarios on the cluster of `berth dev up`. It requires root. */
export class LocalDriver implements Driver {
  readonly drains: Drains = new Drains();
  readonly #options: LocalDriverOptions;
  readonly #client: ApiClient;
  readonly #plan: ClusterPlan;
  readonly #time: RealTime;
  readonly #watched: WatchedCluster;
  /** How many faults hold each silent node and each cut link, because faults may overlap. */
  readonly #holds = new Map<string, number>();
  #listener: (observation: Observation) => void = () => undefined;

  constructor(options: LocalDriverOptions) {
    const { client, dev } = options;
    const { clock, timers } = dev.world;
    this.#options = options;
    this.#client = client.withRetries(dev.world);
    this.#plan = stateOf(dev).plan;
    this.#time = { nowMs: () => clock.monotonicMs(), sleep: (durationMs) => timers.sleep(durationMs) };
    this.#watched = new WatchedCluster(client, dev.world, (observation) => this.#listener(observation));
  }

  get quietMs(): number {
    return realQuietMs({ hasSilentNodes: this.#holds.size > 0 });
  }

  /** Throws a `ScenarioError` if a step names a machine that does not exist, or a mode that only forks have. */
  expectPossible({ steps }: Scenario): void {
    for (const action of steps.flatMap((step) => (step.kind === 'action' ? [step.action] : []))) {
      if ('target' in action) this.#hostsOf(action.target);
      if (action.kind === 'cut') this.#linksOf(action);
      if (action.kind === 'apply' && action.mode !== 'client' && action.mode !== 'server')
        throw new ScenarioError(`the local cluster applies objects with the mode client or server, not ${action.mode}`);
    }
  }

  unsupported(kind: Action['kind']): string | undefined {
    if (kind === 'addNodes') return 'the local cluster has a fixed number of nodes';
    if (kind === 'cut' && !this.#plan.isolated) return 'links require `berth dev up --isolated`';
    return kind === 'moveLeader' && serversOf(this.#plan).length < 2 ? 'there is no second server' : undefined;
  }

  isBusy(): boolean {
    return this.drains.isBusy;
  }

  nowMs(): number {
    return this.#time.nowMs();
  }

  wait(limitMs: number, isDone?: () => boolean): Promise<void> {
    const abortReason = () => (this.#options.signal.aborted ? 'the command was interrupted' : undefined);
    return waitInRealTime({ ...this.#time, abortReason }, limitMs, isDone);
  }

  async observe(listener: (observation: Observation) => void): Promise<Disposable> {
    using stack = new DisposableStack();
    this.#listener = listener;
    await stack.use(this.#watched).start();
    return stack.move();
  }

  async perform(action: Action): Promise<Performed> {
    await this.wait(0);
    return this.#perform(action).catch((error: unknown) => {
      throw new ScenarioAborted(`${action.kind} failed: ${messageOf(error)}`, { cause: error });
    });
  }

  async #perform(action: Action): Promise<Performed> {
    const { dev, terminal } = this.#options;
    switch (action.kind) {
      case 'apply':
      case 'delete':
      case 'scale': {
        const context = { client: this.#client, terminal, world: dev.world, emit: this.#listener };
        return { effects: await writeObjects(context, action) };
      }
      case 'addNodes':
        throw new Error(this.unsupported(action.kind));
      case 'drain':
        return await this.#drain(action.target);
      case 'lose':
        return await this.#lose(action.target);
      case 'silence':
        return await this.#silence(action.target);
      case 'cut':
        return await this.#cut(action);
      case 'killContainer':
      case 'deletePod':
        return await this.#hitPod(action);
      case 'moveLeader':
        return await this.#moveLeader();
      default:
        return unreachable(action);
    }
  }

  /** Healing starts only the hosts that this fault took down. */
  async #lose(target: Target): Promise<Performed> {
    const { dev } = this.#options;
    const hosts = this.#hostsOf(target).filter(({ name }) => runningProcess(stateOf(dev), name) !== undefined);
    const nodes = nodeNamesOf(hosts);
    const detail = this.#sizeOf(hosts);
    const killed = new Set(this.#watched.podsOn(nodes).flatMap(runningContainerIds));
    this.#listener({ kind: 'power', nodes, isOn: false });
    const powerOn = await applyToEach(hosts, async ({ name }) => {
      await kill(dev, name);
      // The user may have started the host already.
      return async () => (runningProcess(stateOf(dev), name) === undefined ? start(dev, name) : undefined);
    });
    const isStale = (pod: Stored<Pod>): boolean =>
      pod.metadata.deletionTimestamp === undefined && runningContainerIds(pod).some((id) => killed.has(id));
    const heal = async (): Promise<void> => {
      await powerOn();
      const isReported = () => this.#options.signal.aborted || !this.#watched.podsOn(nodes).some(isStale);
      await waitInRealTime(this.#time, bootLimitMs, isReported);
      this.#listener({ kind: 'power', nodes, isOn: true });
    };
    return { effects: [{ kind: 'fault', subject: `${target.kind} ${target.name} lost`, detail }], heal };
  }

  async #silence(target: Target): Promise<Performed> {
    const hosts = this.#hostsOf(target).filter(({ role }) => role === 'node');
    const detail = this.#sizeOf(hosts);
    const heal = await applyToEach(hosts, ({ name }) =>
      this.#hold(name, (isOn) => silence(this.#options.dev, name, isOn ? 'silent' : 'running')),
    );
    return { effects: [{ kind: 'fault', subject: `${target.kind} ${target.name} silenced`, detail }], heal };
  }

  async #cut(action: Action & { readonly kind: 'cut' }): Promise<Performed> {
    const heal = await applyToEach(this.#linksOf(action), ([from, to]) =>
      this.#hold(`${from}:${to}`, (cut) => link(this.#options.dev, from, to, { latencyMs: 0, lossPercent: 0, cut })),
    );
    const subject =
      action.from === undefined ? `zone ${action.zone} cut off` : `link ${action.zone}:${action.from} cut`;
    return { effects: [{ kind: 'fault', subject, detail: '' }], heal };
  }

  async #hold(key: string, set: (isOn: boolean) => Promise<void>): Promise<Undo> {
    await set(true);
    this.#holds.set(key, (this.#holds.get(key) ?? 0) + 1);
    return async () => {
      const remaining = (this.#holds.get(key) ?? 1) - 1;
      if (remaining > 0) return void this.#holds.set(key, remaining);
      this.#holds.delete(key);
      await set(false);
    };
  }

  #drain(target: Target): Promise<Performed> {
    const client = this.#client;
    const hosts = this.#hostsOf(target).filter(({ role }) => role === 'node');
    const maintenances = () => this.#watched.of<NodeMaintenance>(resources.nodeMaintenances.resource);
    return this.drains.start(target, this.#sizeOf(hosts), {
      names: nodeNamesOf(hosts),
      prefix: `drill-${this.#options.dev.world.random.uuid().slice(0, 8)}`,
      spec: { requester: 'User', reason: 'berth drill --on local' },
      time: this.#time,
      api: {
        get: (name) => maintenances().find(({ metadata }) => metadata.name === name),
        async create(body) {
          await client.json({ method: 'POST', path: maintenancesPath, body }).catch(ifStatus(409));
        },
        async patch(name, spec) {
          const path = `${maintenancesPath}/${name}`;
          await client.json({ method: 'PATCH', path, contentType: 'application/merge-patch+json', body: { spec } });
        },
        delete: (name) => deleteMaintenance(client, name),
      },
    });
  }

  async #hitPod({ kind, namespace, pod: name }: Extract<Action, { readonly pod: string }>): Promise<Performed> {
    const path = `/api/v1/namespaces/${encodeURIComponent(namespace)}/pods/${encodeURIComponent(name)}`;
    const pod = await this.#client.json<Stored<Pod>>({ path });
    const containerIds = runningContainerIds(pod);
    if (kind === 'deletePod') await this.#client.json({ method: 'DELETE', path });
    else if (containerIds.length === 0) throw new Error(`pod ${namespace}/${name} has no running container`);
    else for (const id of containerIds) await killContainer(this.#options.dev, pod.spec.nodeName ?? '', id);
    return { effects: [podFaultEffect(kind, pod)] };
  }

  async #moveLeader(): Promise<Performed> {
    const { items } = await readMembers(this.#client);
    const state = stateOf(this.#options.dev);
    const next = items.find(({ leader, name, role }) => !leader && role === 'voter' && runningProcess(state, name));
    if (next === undefined) throw new Error('no other voter is running');
    await this.#client.json({ method: 'POST', path: `/berth/v1/members/${next.name}/transfer` });
    return { effects: [{ kind: 'fault', subject: 'leadership moved', detail: `to ${next.name}` }] };
  }

  #hostsOf({ kind, name }: Target): readonly HostPlan[] {
    const nameOf = (host: HostPlan) => (kind === 'zone' ? zoneName(host.dataCenter) : host.name);
    const candidates = this.#plan.hosts.filter(({ role }) => kind === 'zone' || role === kind);
    const hosts = candidates.filter((host) => nameOf(host) === name);
    if (hosts.length > 0) return hosts;
    const known = [...new Set(candidates.map(nameOf))].join(', ');
    throw new ScenarioError(`${kind} "${name}" not found; the ${kind}s are ${known}`);
  }

  /** Pairs of data centers, the lower number first. */
  #linksOf({ from, zone }: Action & { readonly kind: 'cut' }): readonly (readonly [number, number])[] {
    const numberOf = (name: string): number => this.#hostsOf({ kind: 'zone', name })[0]?.dataCenter ?? 0;
    const own = numberOf(zone);
    const all = Array.from({ length: this.#plan.dataCenters }, (_, index) => index + 1);
    const others = from === undefined ? all.filter((other) => other !== own) : [numberOf(from)];
    return others.map((other) => [Math.min(own, other), Math.max(own, other)]);
  }

  #sizeOf(hosts: readonly HostPlan[]): string {
    const nodes = nodeNamesOf(hosts);
    const counts = { node: nodes.length, pod: this.#watched.podsOn(nodes).length, server: hosts.length - nodes.length };
    return Object.entries(counts)
      .flatMap(([noun, count]) => (count === 0 ? [] : [counted(count, noun)]))
      .join(', ');
  }
}

function nodeNamesOf(hosts: readonly HostPlan[]): readonly string[] {
  return hosts.filter(({ role }) => role === 'node').map(({ name }) => name);
}

/** Applies a fault to each item, and returns what undoes all. If one fails, the earlier ones are undone. */
async function applyToEach<T>(items: readonly T[], apply: (item: T) => Promise<Undo>): Promise<Undo> {
  await using applied = new AsyncDisposableStack();
  for (const item of items) applied.defer(await apply(item));
  const all = applied.move();
  return () => all.disposeAsync();
}
