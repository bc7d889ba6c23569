import {
  type ApiObject,
  type EndpointSlice,
  type Node,
  type Pod,
  type PodDisruptionBudget,
  type ReplicaSet,
  type Stored,
  unreachable,
} from '@berth/api';
import type { Observation } from './driver.ts';
import type { KnownNames } from './names.ts';
import { Outage } from './outage.ts';
import type { Measurements, OutageResult } from './report.ts';
import { podStateOf, WorkloadState } from './workload-state.ts';

interface ServiceState {
  readonly slices: Map<string, Stored<EndpointSlice>>;
  readonly outage: Outage;
  /** A gap is measured only after the Service has had an endpoint. The pods of Jobs do not count, because they end. */
  hadEndpoints: boolean;
}

/** Turns the changes of a cluster into measurements. Before `begin`, it only learns the state. */
export class Observer {
  readonly nodes: Map<string, Stored<Node>> = new Map();
  readonly #workloads = new Map<string, WorkloadState>();
  /** By pod UID. */
  readonly #workloadOfPod = new Map<string, WorkloadState>();
  /** The UIDs stay, because a slice may still list a deleted pod. */
  readonly #jobPods = new Set<string>();
  /** By `namespace/name`. */
  readonly #replicaSets = new Map<string, Stored<ReplicaSet>>();
  readonly #services = new Map<string, ServiceState>();
  /** The UIDs of the slices whose Service a step has deleted. They may still change before they are removed. */
  readonly #removedSlices = new Set<string>();
  readonly #budgets = new Map<string, Outage>();
  readonly #names = { namespace: new Set<string>(), service: new Set<string>() };
  readonly #quorum = new Outage();
  readonly #poweredOff = new Set<string>();
  readonly #pods = { created: 0, deleted: 0 };
  #startMs: number | undefined;
  #nowMs = 0;
  #changedMs = 0;
  #unscheduledChangeMs = 0;

  /** The time of the last change of a measured figure, relative to `begin`. */
  get changedMs(): number {
    return this.#changedMs;
  }

  /** Like `changedMs`, but without the Jobs of CronJobs, which never stop starting. */
  get unscheduledChangeMs(): number {
    return this.#unscheduledChangeMs;
  }

  /** Whether the servers have a leader and every workload of these namespaces has all its pods. */
  isHealthy(namespaces?: readonly string[]): boolean {
    const isDown = ({ id, outage }: WorkloadState): boolean =>
      outage.isOpen && (namespaces?.includes(id.split('/')[1] ?? '') ?? true);
    return !this.#quorum.isOpen && !this.#workloads.values().some(isDown);
  }

  /** What has been observed so far. */
  names(): KnownNames {
    const workload = new Set(this.#workloads.keys().map((id) => id.slice(id.indexOf('/') + 1)));
    return { ...this.#names, workload, budget: new Set(this.#budgets.keys()) };
  }

  readyPods(): readonly Stored<Pod>[] {
    const all = this.#workloads.values().flatMap(({ pods }) => pods.values());
    return [...all.filter(({ state }) => state === 'ready').map(({ pod }) => pod)];
  }

  begin(nowMs: number): void {
    this.#startMs = nowMs;
    for (const workload of this.#workloads.values()) workload.begin();
    // A slice may have been listed before its pods.
    for (const service of this.#services.values()) {
      const ready = this.#readyEndpoints(service);
      if (ready.length > 0) service.hadEndpoints = ready.some(({ isOfJob }) => !isOfJob);
    }
  }

  observe(observation: Observation, nowMs: number): void {
    this.#nowMs = nowMs - (this.#startMs ?? nowMs);
    switch (observation.kind) {
      case 'put':
      case 'deleted':
        this.#takeObject(observation.resource, observation.object, observation.kind === 'put');
        return;
      case 'power':
        this.#takePower(observation.nodes, observation.isOn);
        return;
      case 'removing':
        this.#takeRemoval(observation);
        return;
      case 'quorum':
        this.#note(this.#quorum.set(!observation.hasLeader, this.#nowMs));
        return;
      default:
        unreachable(observation);
    }
  }

  measurements(atMs: number): Measurements {
    const nowMs = atMs - (this.#startMs ?? atMs);
    const workloads = [...this.#workloads.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
    const failures = this.#creationFailures();
    const total = (state: 'unschedulable' | 'waiting'): number =>
      workloads.reduce((sum, { counts }) => sum + counts[state], 0);
    const services = [...this.#services].map(([key, { outage }]) => [key, outage] as const);
    return {
      workloads: workloads.flatMap((workload) => workload.result(nowMs, failures.get(workload.id) ?? []) ?? []),
      services: outageResults(services, nowMs),
      budgets: outageResults([...this.#budgets], nowMs),
      quorum: this.#quorum.summary(nowMs),
      pods: { ...this.#pods, pending: total('unschedulable'), waiting: total('waiting') },
    };
  }

  #takeObject(resource: string, object: Stored<ApiObject>, exists: boolean): void {
    const { name, namespace = '' } = object.metadata;
    const key = `${namespace}/${name}`;
    if (resource === 'pods') this.#takePod(object as Stored<Pod>, exists);
    else if (resource === 'namespaces') this.#names.namespace.add(name);
    else if (resource === 'services') this.#names.service.add(key);
    else if (resource === 'nodes') setOrDelete(this.nodes, name, exists ? (object as Stored<Node>) : undefined);
    else if (resource === 'endpointslices.discovery.k8s.io') this.#takeSlice(object as Stored<EndpointSlice>, exists);
    else if (resource === 'poddisruptionbudgets.policy') {
      const { currentHealthy = 0, desiredHealthy = 0 } = (object as Stored<PodDisruptionBudget>).status ?? {};
      // A budget is measured from the moment at which it is first met, or from the start.
      const isBroken = exists && currentHealthy < desiredHealthy;
      const isKnown = this.#budgets.has(key) || this.#startMs === undefined;
      if (!isKnown && (isBroken || currentHealthy === 0)) return;
      const outage = this.#budgets.get(key) ?? new Outage();
      this.#budgets.set(key, outage);
      this.#note(outage.set(isBroken, this.#nowMs));
    } else if (workloadResources.has(resource)) {
      const isReplicaSet = resource === 'replicasets.apps';
      if (isReplicaSet) setOrDelete(this.#replicaSets, key, exists ? (object as Stored<ReplicaSet>) : undefined);
      if (isReplicaSet && controllerOf(object)?.kind === 'Deployment') return;
      const workload = this.#workload(`${object.kind.toLowerCase()}/${key}`);
      workload.object = exists ? object : undefined;
      this.#update(workload);
    }
  }

  #takePod(pod: Stored<Pod>, exists: boolean): void {
    const { uid } = pod.metadata;
    if (controllerOf(pod)?.kind === 'Job') this.#jobPods.add(uid);
    const known = this.#workloadOfPod.get(uid);
    const workload = this.#workload(this.#workloadIdOf(pod) ?? known?.id ?? '');
    if (known !== undefined && known !== workload) {
      known.setPod(uid, undefined);
      known.isExpected = false;
      this.#update(known);
    }
    if (this.#startMs !== undefined && known === undefined) this.#pods.created++;
    if (this.#startMs !== undefined && !exists) this.#pods.deleted++;
    setOrDelete(this.#workloadOfPod, uid, exists ? workload : undefined);
    const state = podStateOf(pod, this.#poweredOff.has(pod.spec.nodeName ?? ''));
    workload.setPod(uid, exists ? { pod, state } : undefined);
    if (workload.id.startsWith('pod/')) {
      if (known !== workload) workload.isExpected = state !== 'gone';
      const isComplete = pod.status?.phase === 'Succeeded' && pod.metadata.deletionTimestamp === undefined;
      if (isComplete) workload.isExpected = false;
    }
    this.#update(workload);
  }

  /** Pods of an operator count as pods without a controller. Undefined if the pod's ReplicaSet is already deleted. */
  #workloadIdOf(pod: Stored<Pod>): string | undefined {
    const { name, namespace, uid } = pod.metadata;
    const owner = controllerOf(pod);
    if (owner === undefined || !podControllers.has(owner.kind)) return `pod/${namespace}/${name}`;
    const replicaSet = owner.kind === 'ReplicaSet' ? this.#replicaSets.get(`${namespace}/${owner.name}`) : undefined;
    if (owner.kind === 'ReplicaSet' && replicaSet === undefined && this.#workloadOfPod.has(uid)) return undefined;
    return replicaSet === undefined ? `${owner.kind.toLowerCase()}/${namespace}/${owner.name}` : idOfSet(replicaSet);
  }

  #takeSlice(slice: Stored<EndpointSlice>, exists: boolean): void {
    const { labels, name, namespace } = slice.metadata;
    const serviceName = labels?.['kubernetes.io/service-name'];
    if (serviceName === undefined || this.#removedSlices.has(slice.metadata.uid)) return;
    const key = `${namespace}/${serviceName}`;
    const service = this.#services.get(key) ?? { slices: new Map(), outage: new Outage(), hadEndpoints: false };
    this.#services.set(key, service);
    setOrDelete(service.slices, name, exists ? slice : undefined);
    this.#updateService(service);
  }

  #updateService(service: ServiceState): void {
    const ready = this.#readyEndpoints(service);
    service.hadEndpoints ||= ready.some(({ isOfJob }) => !isOfJob);
    this.#note(service.outage.set(service.hadEndpoints && ready.length === 0, this.#nowMs));
  }

  #readyEndpoints({ slices }: ServiceState): readonly { readonly isOfJob: boolean }[] {
    return [...slices.values()]
      .flatMap(({ endpoints = [] }) => endpoints)
      .filter(({ conditions, nodeName = '' }) => conditions?.ready !== false && !this.#poweredOff.has(nodeName))
      .map(({ targetRef }) => ({ isOfJob: this.#jobPods.has(targetRef?.uid ?? '') }));
  }

  #takePower(nodes: readonly string[], isOn: boolean): void {
    const changed = new Set(nodes);
    for (const name of changed) isOn ? this.#poweredOff.delete(name) : this.#poweredOff.add(name);
    for (const { pods } of this.#workloads.values())
      for (const { pod } of [...pods.values()]) if (changed.has(pod.spec.nodeName ?? '')) this.#takePod(pod, true);
    for (const service of this.#services.values()) this.#updateService(service);
  }

  #takeRemoval({ name, namespace, resource }: Observation & { readonly kind: 'removing' }): void {
    const isRemoved = (wanted: string, key: string): boolean =>
      resource === 'namespaces' ? key.startsWith(`${name}/`) : resource === wanted && key === `${namespace}/${name}`;
    for (const [key, service] of this.#services) {
      if (!isRemoved('services', key)) continue;
      for (const { metadata } of service.slices.values()) this.#removedSlices.add(metadata.uid);
      service.slices.clear();
      service.hadEndpoints = false;
      this.#updateService(service);
    }
    for (const workload of this.#workloads.values())
      if (workload.id.startsWith('pod/') && isRemoved('pods', workload.id.slice('pod/'.length)))
        workload.isExpected = false;
  }

  /** Why ReplicaSets cannot create their pods, by workload. */
  #creationFailures(): ReadonlyMap<string, readonly string[]> {
    const entries = this.#replicaSets.values().flatMap((replicaSet) => {
      const failure = replicaSet.status?.conditions?.find(({ type }) => type === 'ReplicaFailure');
      return failure?.message === undefined ? [] : [[idOfSet(replicaSet), [failure.message]] as const];
    });
    return new Map(entries);
  }

  #workload(id: string): WorkloadState {
    const workload = this.#workloads.get(id) ?? new WorkloadState(id);
    this.#workloads.set(id, workload);
    return workload;
  }

  #update(workload: WorkloadState): void {
    if (this.#startMs !== undefined) this.#note(workload.update(this.#nowMs), scheduledJobId.test(workload.id));
  }

  #note(isChanged: boolean, isScheduled = false): void {
    if (isChanged) this.#changedMs = this.#nowMs;
    if (isChanged && !isScheduled) this.#unscheduledChangeMs = this.#nowMs;
  }
}

/** A CronJob ends the name of each Job with its scheduled time, in minutes since 1970. */
const scheduledJobId = /^job\/.+-\d{8}$/;

const workloadResources: ReadonlySet<string> = new Set([
  'deployments.apps',
  'statefulsets.apps',
  'daemonsets.apps',
  'replicasets.apps',
  'replicationcontrollers',
]);

/** The kinds whose pods Berth's own controllers replace. */
export const podControllers: ReadonlySet<string> = new Set([
  'ReplicaSet',
  'StatefulSet',
  'DaemonSet',
  'ReplicationController',
  'Job',
]);

export function controllerOf({
  metadata,
}: ApiObject): NonNullable<ApiObject['metadata']['ownerReferences']>[number] | undefined {
  return metadata.ownerReferences?.find(({ controller }) => controller === true);
}

function idOfSet(replicaSet: Stored<ReplicaSet>): string {
  const { name, namespace } = replicaSet.metadata;
  const owner = controllerOf(replicaSet);
  return owner?.kind === 'Deployment' ? `deployment/${namespace}/${owner.name}` : `replicaset/${namespace}/${name}`;
}

function setOrDelete<T>(map: Map<string, T>, key: string, value: T | undefined): void {
  if (value === undefined) map.delete(key);
  else map.set(key, value);
}

function outageResults(outages: readonly (readonly [string, Outage])[], nowMs: number): readonly OutageResult[] {
  return outages
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([key, outage]) => {
      const [namespace = '', name = ''] = key.split('/');
      return { namespace, name, ...outage.summary(nowMs) };
    })
    .filter(({ longestMs, openSinceMs }) => longestMs > 0 || openSinceMs !== undefined);
}
