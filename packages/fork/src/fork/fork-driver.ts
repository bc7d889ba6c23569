import { ApiError, isFinalPhase, resources, unreachable } from '@berth/api';
import { defaultTimings } from '@berth/controllers';
import {
  type Action,
  counted,
  Drains,
  type Driver,
  type Finding,
  nearestNames,
  type Observation,
  observedResources,
  type Performed,
  podFaultEffect,
  ScenarioError,
  type StepEffect,
  type Target,
} from '@berth/scenario';
import { drainedNodes } from './drain.ts';
import type { Fork } from './fork.ts';
import { addNodeLike, type Machines, machinesOf, modelContext, setPower } from './machines.ts';
import { ObjectWrites } from './object-writes.ts';

type PodAction = Action & { readonly kind: 'killContainer' | 'deletePod' };

const nodeActions: readonly Action['kind'][] = ['addNodes', 'drain', 'lose', 'silence', 'cut'];

/** Runs scenarios on a fork, in virtual time. */
export class ForkDriver implements Driver {
  readonly quietMs: number;
  readonly objects: ObjectWrites;
  readonly #fork: Fork;
  readonly #listeners = new Set<(observation: Observation) => void>();
  readonly #drains = new Drains();

  /** `namespace` is for objects that name none. */
  constructor(fork: Fork, namespace = 'default') {
    const { nodeLossAfterMs, replaceLostAfterMs } = { ...defaultTimings, ...fork.state.header.timings };
    this.#fork = fork;
    this.objects = new ObjectWrites(fork, namespace);
    // Long enough for a lost node to be noticed, and for two rounds of the autoscaler.
    this.quietMs = 30_000 + fork.graceMs + nodeLossAfterMs + replaceLostAfterMs;
  }

  /** The drains that have not finished. */
  get findings(): readonly Finding[] {
    return this.#drains.findings;
  }

  unsupported(kind: Action['kind']): string | undefined {
    const { header, source } = this.#fork.state;
    if (kind === 'moveLeader' && header.servers.length < 2) return 'you may list no second server';
    const seesNodes = source.placement !== 'none' || header.withheld[resources.nodes.resource] === undefined;
    if (seesNodes || !nodeActions.includes(kind)) return undefined;
    return 'you may not list nodes. An administrator can bind the ClusterRole berth:capacity-viewer to you';
  }

  isBusy(): boolean {
    return this.#drains.isBusy;
  }

  nowMs(): number {
    return this.#fork.world.nowMs;
  }

  async wait(limitMs: number, isDone: () => boolean = () => false): Promise<void> {
    // The virtual clock counts whole microseconds, so a shorter wait would not advance it.
    await this.#fork.world.runUntil(isDone, Math.max(limitMs, 0.001));
  }

  async observe(listener: (observation: Observation) => void): Promise<Disposable> {
    const { cache, store } = this.#fork.core;
    const following = new DisposableStack();
    for (const resource of observedResources)
      for (const object of cache.of(resource).list()) listener({ kind: 'put', resource, object });
    following.use(
      cache.onChange(({ after, before, resource }) => {
        const object = after ?? before;
        if (object !== undefined) listener({ kind: after === undefined ? 'deleted' : 'put', resource, object });
      }),
    );
    following.use(store.onLeadership(({ kind }) => listener({ kind: 'quorum', hasLeader: kind !== 'leaderless' })));
    this.#listeners.add(listener);
    following.defer(() => void this.#listeners.delete(listener));
    return following;
  }

  async perform(action: Action): Promise<Performed> {
    const { world } = this.#fork;
    try {
      const { effects, heal } = await world.run(this.#perform(action));
      return heal === undefined ? { effects } : { effects, heal: () => world.run(heal()) };
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      return { effects: [{ kind: 'rejected', subject: action.kind, detail: error.message }] };
    }
  }

  async #perform(action: Action): Promise<Performed> {
    const fork = this.#fork;
    switch (action.kind) {
      case 'apply': {
        const effects: StepEffect[] = [];
        for (const object of action.objects) effects.push(await this.objects.apply(object, action.mode));
        return { effects };
      }
      case 'delete': {
        const effect = await this.objects.delete(action.object, ({ resource }, { name, namespace = '' }) =>
          this.#emit({ kind: 'removing', resource, namespace, name }),
        );
        return { effects: [effect] };
      }
      case 'scale':
        return { effects: [await this.objects.scale(action.object, action.replicas)] };
      case 'addNodes': {
        for (const like of machinesOf(fork, { kind: 'node', name: action.like }).nodes)
          for (let added = 0; added < action.count; added++) await addNodeLike(fork, like);
        return {
          effects: [{ kind: 'created', subject: counted(action.count, 'node'), detail: `like ${action.like}` }],
        };
      }
      case 'drain':
        return await this.#drain(action.target);
      case 'lose':
      case 'silence':
        return this.#takeDown(action.target, action.kind);
      case 'cut':
        return this.#cut(action.zone, action.from);
      case 'killContainer':
      case 'deletePod':
        return await this.#hitPod(action);
      case 'moveLeader':
        fork.servers.moveLeader();
        return { effects: [{ kind: 'fault', subject: 'leadership moved', detail: `to ${fork.servers.leader?.name}` }] };
      default:
        return unreachable(action);
    }
  }

  async #drain(target: Target): Promise<Performed> {
    const { nodes } = machinesOf(this.#fork, target);
    const names = nodes.map(({ name }) => name);
    return await this.#drains.start(target, this.#sizeOf({ nodes, servers: [] }), drainedNodes(this.#fork, names));
  }

  /** Healing restores only the machines that this fault took down. */
  #takeDown(target: Target, kind: 'lose' | 'silence'): Performed {
    const all = machinesOf(this.#fork, target);
    const isUp = (name: string): boolean =>
      this.#fork.servers.servers.some((server) => server.name === name && server.isUp);
    const machines = {
      nodes: all.nodes.filter(({ power }) => (kind === 'lose' ? power !== 'off' : power === 'on')),
      servers: kind === 'lose' ? all.servers.filter(isUp) : [],
    };
    const nodes = machines.nodes.map(({ name }) => name);
    const subject = `${target.kind} ${target.name} ${kind === 'lose' ? 'lost' : 'silenced'}`;
    const effects = [{ kind: 'fault', subject, detail: this.#sizeOf(machines) }] as const;
    setPower(this.#fork, machines, kind === 'lose' ? 'off' : 'silent');
    if (kind === 'lose') this.#emit({ kind: 'power', nodes, isOn: false });
    const heal = async (): Promise<void> => {
      setPower(this.#fork, machines, 'on');
      // Until the nodes have reported, their pods still have the status from before the fault.
      await this.#fork.world.timers.sleep(100);
      this.#emit({ kind: 'power', nodes, isOn: true });
    };
    return { effects, heal };
  }

  #cut(zone: string, from: string | undefined): Performed {
    const { servers } = this.#fork;
    const machines = machinesOf(this.#fork, { kind: 'zone', name: zone });
    if (from !== undefined) machinesOf(this.#fork, { kind: 'zone', name: from });
    servers.setCut(zone, from, true);
    const effect: StepEffect =
      from === undefined
        ? { kind: 'fault', subject: `zone ${zone} cut off`, detail: this.#sizeOf(machines) }
        : { kind: 'fault', subject: `link ${zone}:${from} cut`, detail: '' };
    return { effects: [effect], heal: async () => servers.setCut(zone, from, false) };
  }

  async #hitPod({ kind, namespace, pod: name }: PodAction): Promise<Performed> {
    const { core, model } = this.#fork;
    const pod = core.cache.of(resources.pods).get(`${namespace}/${name}`);
    if (pod === undefined) {
      const known = core.cache
        .of(resources.pods)
        .list()
        .map(({ metadata }) => `${metadata.namespace}/${metadata.name}`);
      throw new ScenarioError(`pod ${namespace}/${name} not found${nearestNames(`${namespace}/${name}`, known)}`);
    }
    if (kind === 'deletePod') await core.registry.delete(resources.pods, { namespace, name }, {}, modelContext);
    else
      model.nodes
        .get(pod.spec.nodeName ?? '')
        ?.pods.get(pod.metadata.uid)
        ?.restart();
    return { effects: [podFaultEffect(kind, pod)] };
  }

  #sizeOf({ nodes, servers }: Machines): string {
    const pods = this.#fork.core.cache.of(resources.pods);
    const running = nodes
      .flatMap(({ name }) => pods.by('node', name))
      .filter(({ status }) => !isFinalPhase(status?.phase));
    const ofNodes = nodes.length === 0 ? [] : [counted(nodes.length, 'node'), counted(running.length, 'pod')];
    return [...ofNodes, ...(servers.length === 0 ? [] : [counted(servers.length, 'server')])].join(', ');
  }

  #emit(observation: Observation): void {
    for (const listener of this.#listeners) listener(observation);
  }
}
