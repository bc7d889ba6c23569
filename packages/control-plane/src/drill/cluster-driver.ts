import { isNodeReady, resources, type Stored } from '@berth/api';
import type { Drill, DrillAgentReport, DrillFault, DrillStatus } from '@berth/api/drill';
import {
  type Action,
  type BoundedScenario,
  beginMaintenances,
  counted,
  Drains,
  type Driver,
  type MaintainedNodes,
  type Observation,
  observedResources,
  type Performed,
  podFaultEffect,
  type RealTime,
  realQuietMs,
  runningContainerIds,
  ScenarioAborted,
  type Target,
  waitInRealTime,
} from '@berth/scenario';
import { messageOf } from '@berth/world';
import { maintenanceApi } from '../coordination/maintenance-api.ts';
import { nodesOfTarget, permittedScenario, whyIneligible } from './drill-guards.ts';
import { type DrillCore, drillWriteContext, leaderName } from './drill-writes.ts';

/** The servers and agents of a real cluster. */
export interface DrillPorts {
  /** Empty if the store has no members of its own. */
  voters(): readonly { readonly name: string; readonly isReachable: boolean }[];
  transferLeadership(to: string): Promise<void>;
  /** Undefined if the node's agent does not support drills. */
  agentReport(nodeName: string): DrillAgentReport | undefined;
}

export interface DrivenDrill {
  readonly drill: Stored<Drill>;
  readonly scenario: BoundedScenario;
  /** Aborted with the reason as a string. */
  readonly signal: AbortSignal;
  /** Changes fields of the status. Rejects with `ScenarioAborted` if the drill is no longer running. */
  update(fields: DrillStatus): Promise<void>;
}

/** An agent or a new leader that takes longer to respond aborts the drill. */
const responseLimitMs = 15_000;
/** A node that is not ready this long after its silence has a real fault. */
const returnLimitMs = 30_000;

const { drills, nodes, pods } = resources;

/** Runs a drill on the cluster of this server. */
export class ClusterDriver implements Driver {
  readonly drains: Drains = new Drains();
  readonly #core: DrillCore;
  readonly #ports: DrillPorts;
  readonly #driven: DrivenDrill;
  readonly #time: RealTime;
  readonly #endMs: number;
  readonly #faults = new Set<DrillFault>();
  /** The nodes that were ready at the start, with the time from which they must be ready. */
  readonly #readyFromMs = new Map<string, number>();
  /** Undefined while the drill moves the leadership. */
  #leader: string | undefined;
  #hasLostLeader = false;
  #faultCount = 0;

  constructor(core: DrillCore, ports: DrillPorts, driven: DrivenDrill) {
    this.#core = core;
    this.#ports = ports;
    this.#driven = driven;
    this.#leader = core.self.name;
    this.#time = {
      nowMs: () => this.nowMs(),
      sleep: (durationMs) => core.world.timers.sleep(durationMs),
      abortReason: () => this.#abortReason(),
    };
    this.#endMs = this.nowMs() + driven.scenario.limits.durationMs;
    for (const node of core.cache.of(nodes).list().filter(isNodeReady)) this.#readyFromMs.set(node.metadata.name, 0);
  }

  get quietMs(): number {
    return realQuietMs({ hasSilentNodes: this.#faults.size > 0 });
  }

  unsupported(kind: Action['kind']): string | undefined {
    return kind === 'moveLeader' && this.#ports.voters().length < 2 ? 'the cluster has no second voter' : undefined;
  }

  isEligible(nodeName: string): boolean {
    return whyIneligible(this.#core.cache, nodeName) === undefined && this.#ports.agentReport(nodeName) !== undefined;
  }

  isBusy(): boolean {
    return this.drains.isBusy;
  }

  nowMs(): number {
    return this.#core.world.clock.monotonicMs();
  }

  wait(limitMs: number, isDone?: () => boolean): Promise<void> {
    return waitInRealTime(this.#time, limitMs, isDone);
  }

  /** Reports only the namespaces of the drill, because its author may not be allowed to see others. */
  async observe(listener: (observation: Observation) => void): Promise<Disposable> {
    const { cache, store } = this.#core;
    const { namespaces } = this.#driven.scenario.limits;
    const report = (observation: Observation & { readonly kind: 'put' | 'deleted' }): void => {
      const { name, namespace = observation.resource === 'namespaces' ? name : '' } = observation.object.metadata;
      if (observation.resource === nodes.resource || namespaces.includes(namespace)) listener(observation);
    };
    for (const resource of observedResources)
      for (const object of cache.of(resource).list()) report({ kind: 'put', resource, object });
    const following = new DisposableStack();
    following.use(
      cache.onChange(({ after, before, resource }) => {
        const object = after ?? before;
        if (object !== undefined) report({ kind: after === undefined ? 'deleted' : 'put', resource, object });
      }),
    );
    following.use(
      store.onLeadership(({ kind }) => {
        this.#hasLostLeader ||= this.#hasOtherLeader();
        listener({ kind: 'quorum', hasLeader: kind !== 'leaderless' });
      }),
    );
    return following;
  }

  async perform(action: Action, forMs: number = Number.POSITIVE_INFINITY): Promise<Performed> {
    try {
      await this.wait(0);
      // The write proves that no other leader has aborted the drill.
      await this.#driven.update({});
      if (action.kind === 'killContainer' || action.kind === 'deletePod') return await this.#hitPod(action);
      if (action.kind === 'drain') return await this.#drain(action.target);
      if (action.kind === 'silence') return await this.#silence(action.target, forMs);
      if (action.kind === 'moveLeader') return await this.#moveLeader();
      throw new Error('Berth cannot undo it');
    } catch (error) {
      if (error instanceof ScenarioAborted) throw error;
      throw new ScenarioAborted(`${action.kind} failed: ${messageOf(error)}`, { cause: error });
    }
  }

  #hasOtherLeader(): boolean {
    return this.#leader !== undefined && leaderName(this.#core) !== this.#leader;
  }

  #abortReason(): string | undefined {
    const { cache } = this.#core;
    const { drill, signal } = this.#driven;
    const current = cache.of(drills).get(drill.metadata.name);
    if (current?.metadata.uid !== drill.metadata.uid || current.metadata.deletionTimestamp !== undefined)
      return 'the drill was deleted';
    if (this.#hasLostLeader || this.#hasOtherLeader()) return 'the leader changed';
    if (signal.aborted) return String(signal.reason);
    const lost = this.#ports.voters().find(({ isReachable }) => !isReachable);
    if (lost !== undefined) return `a real fault occurred: server ${lost.name} is unreachable`;
    const nowMs = this.nowMs();
    for (const [name, fromMs] of this.#readyFromMs) {
      const node = cache.of(nodes).get(name);
      if (nowMs >= fromMs && (node === undefined || !isNodeReady(node)))
        return `a real fault occurred: node ${name} is not ready`;
    }
    try {
      permittedScenario(cache, drill);
      return undefined;
    } catch (error) {
      return messageOf(error);
    }
  }

  async #hitPod({ kind, namespace, pod: name }: Extract<Action, { readonly pod: string }>): Promise<Performed> {
    const { cache, registry } = this.#core;
    const pod = cache.of(pods).get(`${namespace}/${name}`);
    if (pod === undefined) throw new Error(`pod ${namespace}/${name} not found`);
    const effects = [podFaultEffect(kind, pod)];
    if (kind === 'deletePod') {
      await registry.delete(pods, { namespace, name }, { preconditions: { uid: pod.metadata.uid } }, drillWriteContext);
      return { effects };
    }
    const containerIds = runningContainerIds(pod);
    if (containerIds.length === 0) throw new Error(`pod ${namespace}/${name} has no running container`);
    await this.#awaitAgents([pod.spec.nodeName ?? '']);
    const fault = this.#fault('Kill', pod.spec.nodeName ?? '', { containerIds });
    const isReported = (): boolean => this.#ports.agentReport(fault.node)?.id === fault.id;
    await this.#setActive([fault], true);
    await this.wait(responseLimitMs, isReported);
    const error = isReported() ? this.#ports.agentReport(fault.node)?.error : 'it did not respond';
    await this.#setActive([fault], false);
    if (error !== undefined) throw new Error(`the agent of ${fault.node}: ${String(error).slice(0, 200)}`);
    return { effects };
  }

  #drain(target: Target): Promise<Performed> {
    const names = this.#eligibleNodes(target);
    return this.drains.start(target, this.#sizeOf(names), {
      ...this.#maintained(names),
      // A pod that arrives later, for example by its `nodeName`, may belong to a namespace that has not opted in.
      podUIDs: (name) => this.#podsOn(this.#eligibleNodes({ kind: 'node', name })).map(({ metadata }) => metadata.uid),
    });
  }

  /** A drill disrupts nodes only while nothing else does. */
  #maintained(names: readonly string[]): MaintainedNodes {
    const { name, uid } = this.#driven.drill.metadata;
    const api = maintenanceApi(this.#core, drillWriteContext);
    return {
      names,
      prefix: `drill-${uid.slice(0, 8)}-${++this.#faultCount}`,
      metadata: { ownerReferences: [{ apiVersion: drills.apiVersion, kind: drills.kind, name, uid }] },
      spec: { requester: 'Drill', reason: `drill ${name}`, slots: 1 },
      // The controller deletes what is left when the drill has ended.
      api: { ...api, delete: (maintenance) => api.delete(maintenance).catch(() => undefined) },
      time: this.#time,
    };
  }

  async #silence(target: Target, forMs: number): Promise<Performed> {
    await this.#awaitAgents(nodesOfTarget(this.#core.cache, target));
    const names = this.#eligibleNodes(target);
    const slots = await beginMaintenances(this.#maintained(names), 'Reserve');
    // Pods may have arrived during the wait.
    this.#eligibleNodes(target);
    const durationMs = Math.max(1, Math.round(Math.min(forMs, this.#endMs - this.nowMs())));
    const faults = names.map((name) => this.#fault('Silence', name, { durationMs }));
    const subject = `${target.kind} ${target.name} silenced`;
    const effects = [{ kind: 'fault', subject, detail: this.#sizeOf(names) }] as const;
    for (const name of names) this.#readyFromMs.set(name, Number.POSITIVE_INFINITY);
    await this.#setActive(faults, true);
    const heal = async (): Promise<void> => {
      for (const name of names) this.#readyFromMs.set(name, this.nowMs() + returnLimitMs);
      // If the write fails, the agents end the silence at their deadline.
      await this.#setActive(faults, false).catch(() => undefined);
      // The nodes are disrupted until they are ready again. An aborted drill does not wait for that.
      const isBack = () => names.flatMap((name) => this.#core.cache.of(nodes).get(name) ?? []).every(isNodeReady);
      await this.wait(returnLimitMs, isBack).catch(() => undefined);
      await slots.end();
    };
    return { effects, heal };
  }

  async #moveLeader(): Promise<Performed> {
    const names = this.#ports.voters().map(({ name }) => name);
    const next = names[(names.indexOf(this.#leader ?? '') + 1) % names.length] ?? '';
    await this.#driven.update({ leaders: [this.#leader ?? '', next] });
    this.#leader = undefined;
    await this.#ports.transferLeadership(next);
    await this.wait(responseLimitMs, () => leaderName(this.#core) === next);
    if (leaderName(this.#core) !== next) throw new Error(`${next} did not become the leader`);
    this.#leader = next;
    await this.#driven.update({ leaders: [next] });
    return { effects: [{ kind: 'fault', subject: 'leadership moved', detail: `to ${next}` }] };
  }

  /** Eligibility is checked again for each fault, because pods move. */
  #eligibleNodes(target: Target): readonly string[] {
    const names = nodesOfTarget(this.#core.cache, target);
    if (names.length === 0) throw new Error(`${target.kind} "${target.name}" not found`);
    for (const reason of names.flatMap((name) => whyIneligible(this.#core.cache, name) ?? [])) throw new Error(reason);
    return names;
  }

  /** After a restart of the servers, a node counts as ready before its agent has connected again. */
  async #awaitAgents(names: readonly string[]): Promise<void> {
    const missing = () => names.find((name) => this.#ports.agentReport(name) === undefined);
    await this.wait(responseLimitMs, () => missing() === undefined);
    if (missing() !== undefined) throw new Error(`the agent of ${missing()} is not connected`);
  }

  #fault(type: 'Kill' | 'Silence', node: string, fields: Partial<DrillFault>): DrillFault {
    return { ...fields, id: `${this.#driven.drill.metadata.uid}-${++this.#faultCount}`, type, node };
  }

  #setActive(faults: readonly DrillFault[], isActive: boolean): Promise<void> {
    for (const fault of faults) isActive ? this.#faults.add(fault) : this.#faults.delete(fault);
    return this.#driven.update({ faults: [...this.#faults] });
  }

  #podsOn(names: readonly string[]) {
    return names.flatMap((name) => this.#core.cache.of(pods).by('node', name));
  }

  #sizeOf(names: readonly string[]): string {
    return `${counted(names.length, 'node')}, ${counted(this.#podsOn(names).length, 'pod')}`;
  }
}
