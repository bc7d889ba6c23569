import {
  type ApiObject,
  type DaemonSet,
  type Deployment,
  isFinalPhase,
  type Job,
  type Kind,
  networkSettingsKey,
  newClusterNetworkSettings,
  type Pod,
  type PodTemplateSpec,
  resources,
  type Service,
  type Stored,
} from '@berth/api';
import { selectsWorkload, type WakeableWorkload } from '@berth/api/autoscaling';
import { parseTime, wakingAutoscaler } from '@berth/api/basics';
import { revisionTemplate, servingRevisions, type WorkloadRevision } from '@berth/api/rollout';
import type { KindCache } from '@berth/registry';
import { controllerOf } from '@berth/scenario';
import type { Fork } from '../fork/fork.ts';
import { type PodConfig, podConfig } from '../model/pod-config.ts';
import { indexOf, type ObjectView } from '../model/route-stand-ins.ts';
import type { Withheld } from '../state/withheld.ts';

/** An object that has or creates pods, and that no such object controls. */
export interface Workload {
  /** Such as `deployment/shop/web`. */
  readonly id: string;
  readonly namespace: string;
  readonly object: Stored<ApiObject>;
  /** A pod before admission: that of the revision that the plan has created, or else that of the stable one. */
  readonly template: Pod;
  /** The same workload with the template of each other revision that serves, or is about to. */
  readonly otherRevisions: readonly Workload[];
  /** Those that have not finished and are not terminating. */
  readonly pods: readonly Stored<Pod>[];
  /** It creates no pod until a user changes it. */
  readonly isIdle: boolean;
  /** It has no replicas until a request wakes it. The checks judge it as if it ran. */
  readonly isAsleep: boolean;
  readonly config: PodConfig;
}

interface WorkloadSpec {
  readonly replicas?: number;
  readonly suspend?: boolean;
  readonly template?: PodTemplateSpec;
  readonly jobTemplate?: { readonly spec?: { readonly template?: PodTemplateSpec } };
  readonly volumeClaimTemplates?: readonly ApiObject[];
}

const { cronJobs, daemonSets, deployments, jobs, pods, replicaSets, replicationControllers, statefulSets } = resources;
const { configMaps } = resources;
const [settingsNamespace = '', settingsName = ''] = networkSettingsKey.split('/');
/** If the network settings are withheld, those of a new cluster are assumed. */
const settingsPlace = { namespace: settingsNamespace, name: settingsName };
/** Owners come before what they control. */
const workloadKinds = [
  deployments,
  statefulSets,
  daemonSets,
  cronJobs,
  replicationControllers,
  replicaSets,
  jobs,
  pods,
];

/** The objects of a fork at one moment. Taking it copies no object, and indexes are built on first use. */
export class ClusterState implements ObjectView {
  readonly of: ObjectView['of'];
  readonly withheld: Withheld;
  readonly domain: string;
  readonly #sourceMs: number;
  #workloads: { readonly byId: Map<string, Workload>; readonly byUid: Map<string, Workload> } | undefined;
  #sleeping: readonly Workload[] | undefined;

  constructor({ core: { cache, settings }, state }: Fork) {
    const lists = new Map(
      cache
        .counts()
        .keys()
        .map((resource) => [resource, cache.of(resource).list()] as const),
    );
    if (state.withheld.has(configMaps.resource, settingsPlace.namespace)) {
      const assumed = { apiVersion: 'v1', kind: 'ConfigMap', metadata: settingsPlace, data: newClusterNetworkSettings };
      lists.set(configMaps.resource, [...cache.of(configMaps).list(), assumed as ApiObject as Stored<ApiObject>]);
    }
    const indexes = new Map<string, KindCache<ApiObject>>();
    this.withheld = state.withheld;
    this.#sourceMs = state.header.wallMs;
    this.domain = settings.clusterDomain;
    this.of = ((kind: Kind | string) => {
      const resource = typeof kind === 'string' ? kind : kind.resource;
      const index = indexes.get(resource) ?? indexOf(resource, lists.get(resource) ?? []);
      indexes.set(resource, index);
      return index;
    }) as ObjectView['of'];
  }

  /** By ID. */
  get workloads(): ReadonlyMap<string, Workload> {
    this.#workloads ??= this.#findWorkloads();
    return this.#workloads.byId;
  }

  /** Each workload once for each revision that serves. */
  get revisions(): readonly Workload[] {
    return [...this.workloads.values()].flatMap((workload) => [workload, ...workload.otherRevisions]);
  }

  get sleeping(): readonly Workload[] {
    this.#sleeping ??= [...this.workloads.values()].filter(({ isAsleep }) => isAsleep);
    return this.#sleeping;
  }

  /** The sleeping workloads whose pods a Service will select. */
  sleepingBehind(service: Service): readonly Workload[] {
    return this.sleeping.filter(
      ({ namespace, object }) =>
        namespace === service.metadata.namespace && selectsWorkload(service, object as Stored<WakeableWorkload>),
    );
  }

  workloadOf({ metadata }: Stored<Pod>): Workload | undefined {
    this.#workloads ??= this.#findWorkloads();
    return this.#workloads.byUid.get(metadata.uid);
  }

  /** The workloads whose pods a Service selects. */
  workloadsBehind(service: Service | undefined): readonly Workload[] {
    const { selector = {} } = service?.spec ?? {};
    const selected =
      Object.keys(selector).length === 0 ? [] : this.of(pods).labelled(service?.metadata.namespace ?? '', selector);
    const sleeping = service === undefined ? [] : this.sleepingBehind(service);
    return [...new Set([...selected.flatMap((pod) => this.workloadOf(pod) ?? []), ...sleeping])];
  }

  #findWorkloads() {
    const byId = new Map<string, Workload>();
    const byUid = new Map<string, Workload & { readonly pods: Stored<Pod>[] }>();
    const autoscaled = new Set(
      this.of(resources.horizontalPodAutoscalers)
        .list()
        .filter(({ spec }) => spec.minReplicas === 0)
        .map(({ metadata, spec: { scaleTargetRef: target } }) => idOf(target.kind, { ...metadata, name: target.name })),
    );
    for (const kind of workloadKinds as readonly Kind[])
      for (const object of this.of(kind).list()) {
        if (object.metadata.deletionTimestamp !== undefined) continue;
        const owner = byUid.get(controllerOf(object)?.uid ?? '');
        const workload = owner ?? this.#workloadOf(object, autoscaled, this.#servingTemplates(object));
        byUid.set(object.metadata.uid, workload);
        if (owner === undefined) byId.set(workload.id, workload);
        const pod = object.kind === 'Pod' ? (object as Stored<Pod>) : undefined;
        if (pod !== undefined && !isFinalPhase(pod.status?.phase)) workload.pods.push(pod);
      }
    return { byId, byUid };
  }

  /** Empty if the spec says what runs, which it does not during a rollout and after a rollback. */
  #servingTemplates(object: Stored<ApiObject>): readonly PodTemplateSpec[] {
    const { uid } = object.metadata;
    const owned: readonly WorkloadRevision[] = [
      ...this.of(replicaSets).ownedBy(uid),
      ...this.of(resources.controllerRevisions).ownedBy(uid),
    ];
    if (owned.length < 2) return [];
    const { candidate, current, stable } = servingRevisions(
      object as Stored<Deployment>,
      owned,
      this.of(pods).ownedBy(uid),
    );
    if (stable === current) return [];
    const isPlanned =
      (parseTime(current?.metadata.creationTimestamp ?? '') ?? Number.POSITIVE_INFINITY) > this.#sourceMs;
    const serving = (isPlanned ? [stable] : [stable, candidate]).flatMap((each) =>
      each ? revisionTemplate(each) : [],
    );
    return isPlanned ? [specOf(object).template ?? {}, ...serving] : serving;
  }

  #workloadOf(
    object: Stored<ApiObject>,
    autoscaled: ReadonlySet<string>,
    [first, ...others]: readonly PodTemplateSpec[],
    own: Stored<Pod>[] = [],
  ): Workload & { readonly pods: Stored<Pod>[] } {
    const id = idOf(object.kind, object.metadata);
    const template = templateOf(object, first);
    const objects = { cache: this, withheld: this.withheld };
    let config: PodConfig | undefined;
    return {
      ...{ id, object, template, namespace: object.metadata.namespace ?? '', pods: own },
      otherRevisions: others.map((other) => this.#workloadOf(object, autoscaled, [other], own)),
      isIdle: isIdle(object) && !autoscaled.has(id),
      isAsleep:
        specOf(object).replicas === 0 &&
        wakingAutoscaler(
          object.kind,
          object,
          this.of(resources.horizontalPodAutoscalers).list(object.metadata.namespace),
        ) !== undefined,
      get config() {
        config ??= podConfig(template, objects);
        return config;
      },
    };
  }
}

/** Whether its program is known to work with its template. */
export function hasRun({ isAsleep, pods }: Workload): boolean {
  return isAsleep || pods.length > 0;
}

/** As reports name objects: `deployment/shop/web`. */
export function idOf(
  kind: string,
  { name, namespace }: { readonly name?: string; readonly namespace?: string },
): string {
  return [kind.toLowerCase(), namespace ?? [], name].flat().join('/');
}

function templateOf(object: Stored<ApiObject>, serving: PodTemplateSpec | undefined): Pod {
  if (object.kind === 'Pod') return object as Stored<Pod>;
  const { name, namespace = '', uid } = object.metadata;
  const { jobTemplate, template: newest, volumeClaimTemplates = [] } = specOf(object);
  const template = serving ?? newest ?? jobTemplate?.spec?.template;
  const { annotations = {}, labels = {} } = template?.metadata ?? {};
  const claimed = volumeClaimTemplates.map(({ metadata: { name: volume = '' } }) => ({
    name: volume,
    persistentVolumeClaim: { claimName: `${volume}-${name}-0` },
  }));
  const own = template?.spec?.volumes?.filter((volume) => !claimed.some((each) => each.name === volume.name)) ?? [];
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, namespace, uid, annotations, labels },
    spec: { containers: [], ...template?.spec, volumes: [...own, ...claimed] },
  };
}

export function specOf(object: ApiObject): WorkloadSpec {
  return (object as { readonly spec?: WorkloadSpec }).spec ?? {};
}

function isIdle(object: Stored<ApiObject>): boolean {
  const { replicas, suspend } = specOf(object);
  if (object.kind === 'Pod') return isFinalPhase((object as Stored<Pod>).status?.phase);
  const { conditions = [] } = (object as Stored<Job | DaemonSet>).status ?? {};
  const isFinished = conditions.some(({ status, type }) => status === 'True' && ['Complete', 'Failed'].includes(type));
  return replicas === 0 || suspend === true || isFinished;
}
