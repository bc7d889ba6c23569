import { isDeepStrictEqual } from 'node:util';
import type { Pod, PodStatus } from '@berth/api';
import type { agentV1 } from '@berth/wire';
import { type MeasuredReach, type Reach, unknownReach } from './endpoint-choice.ts';

type Listener = (before: Reach, after: Reach) => void;

/** The read-only side of `NodeReach`. */
export interface ReachSource {
  readonly current: Reach;
  /** The listener is called after each change, and only then. */
  subscribe(listener: Listener): Disposable;
}

/** Combines the overlay's measurements, the nodes' labels and the state of the local pods into one snapshot. */
export class NodeReach implements ReachSource {
  readonly #listeners = new Set<Listener>();
  /** The UID of the pod that used each address last. The node's pod CIDR limits the size. */
  readonly #users = new Map<string, string>();
  #current: Reach;

  constructor(nodeName: string) {
    this.#current = { ...unknownReach, nodeName };
  }

  get current(): Reach {
    return this.#current;
  }

  subscribe(listener: Listener): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  measured(measured: MeasuredReach): void {
    this.#update(measured);
  }

  routesChanged(routes: readonly agentV1.NodeRoute[]): void {
    this.#update({
      zone: routes.find(({ nodeName }) => nodeName === this.#current.nodeName)?.zone ?? '',
      regions: new Map(routes.flatMap(({ zone, region }) => (zone && region ? [[zone, region]] : []))),
    });
  }

  /** An address stays unready after its pod is gone, until another pod is ready there. */
  podChanged({ metadata: { uid = '' }, spec }: Pod, status: PodStatus): void {
    const { conditions = [], containerStatuses = [], initContainerStatuses = [], phase, podIP = '' } = status;
    // Pods in the host's network share one address, so it does not identify their endpoints.
    if (spec.hostNetwork === true) return;
    const runs = [...containerStatuses, ...initContainerStatuses].some(({ state }) => state?.running !== undefined);
    // A pod that is still starting may have to find itself by a Service that publishes unready addresses.
    const state = runs || phase === 'Pending' ? 'running' : 'stopped';
    const isReady = conditions.some(({ type, status: value }) => type === 'Ready' && value === 'True');
    // A stopped pod keeps its address in its status, although another pod may have it by now.
    if (state === 'stopped' && (this.#users.get(podIP) ?? uid) !== uid) return;
    if (podIP !== '') this.#users.set(podIP, uid);
    const unreadyPods = new Map(this.#current.unreadyPods);
    // A pod whose sandbox was replaced has left its earlier address.
    for (const [ip, user] of this.#users) if (user === uid) unreadyPods.set(ip, 'stopped');
    if (isReady) unreadyPods.delete(podIP);
    else if (podIP !== '') unreadyPods.set(podIP, state);
    this.#update({ unreadyPods });
  }

  #update(change: Partial<Reach>): void {
    const before = this.#current;
    const after = { ...before, ...change };
    if (isDeepStrictEqual(before, after)) return;
    this.#current = after;
    for (const listener of this.#listeners) listener(before, after);
  }
}
