import type {
  ApiObject,
  Deployment,
  HorizontalPodAutoscaler,
  LabelSelector,
  Pod,
  PodTemplateSpec,
  Service,
  Stored,
} from '@berth/api';
import { wakingAutoscaler } from '@berth/api/basics';
import type { ObjectOf } from '../cluster/kinds.ts';
import { byName } from './fleet.ts';
import { type Condition, type Health, healths, podCondition } from './health.ts';

export type WorkloadKind = 'cronjobs' | 'daemonsets' | 'deployments' | 'jobs' | 'pods' | 'replicasets' | 'statefulsets';

/** The display names of the workload kinds. */
const kindNames: Readonly<Record<WorkloadKind, string>> = {
  deployments: 'Deployment',
  statefulsets: 'StatefulSet',
  daemonsets: 'DaemonSet',
  cronjobs: 'CronJob',
  jobs: 'Job',
  replicasets: 'ReplicaSet',
  pods: 'Pod',
};

const ownerKinds: ReadonlySet<string> = new Set(Object.values(kindNames).filter((name) => name !== 'Pod'));

export interface Replica extends Condition {
  readonly pod: Stored<Pod>;
  readonly name: string;
  readonly isReady: boolean;
}

/** A top-level workload with all its pods. */
export interface Application {
  readonly kind: WorkloadKind;
  /** The display name of the kind, e.g. Deployment. */
  readonly label: string;
  readonly namespace: string;
  readonly name: string;
  readonly health: Health;
  /** Undefined for kinds without a desired replica count. */
  readonly wanted: number | undefined;
  /** It has no replicas until a request wakes it. */
  readonly isSleeping?: boolean;
  readonly replicas: readonly Replica[];
  readonly images: readonly string[];
  readonly object: Stored<ApiObject>;
}

export type Workloads = { readonly [K in WorkloadKind]: readonly ObjectOf<K>[] };

/** Groups pods by their top-level owner. A workload or pod whose controller is of another kind is an application too. */
export function applicationsOf(
  all: Workloads,
  autoscalers: readonly HorizontalPodAutoscaler[] = [],
): readonly Application[] {
  const owners = new Map<string, string>();
  for (const kind of ['replicasets', 'jobs'] as const)
    for (const { metadata } of all[kind]) {
      const owner = ownerOf(metadata);
      if (owner !== undefined) owners.set(metadata.uid, owner);
    }
  const replicas = new Map<string, Replica[]>();
  for (const pod of all.pods) {
    let root = ownerOf(pod.metadata) ?? pod.metadata.uid;
    for (let above = owners.get(root); above !== undefined; above = owners.get(root)) root = above;
    const replica = replicaOf(pod);
    const others = replicas.get(root);
    if (others === undefined) replicas.set(root, [replica]);
    else others.push(replica);
  }
  const applications: Application[] = [];
  for (const kind of Object.keys(kindNames) as WorkloadKind[])
    for (const object of all[kind]) {
      if (ownerOf(object.metadata) !== undefined) continue;
      const own = (replicas.get(object.metadata.uid) ?? []).toSorted((left, right) => byName(left.name, right.name));
      const application = applicationOf(kind, object, own);
      const isSleeping =
        application.wanted === 0 && wakingAutoscaler(kindNames[kind], object, autoscalers) !== undefined;
      applications.push(isSleeping ? { ...application, isSleeping, health: 'good' } : application);
    }
  return applications.toSorted(
    (left, right) => byName(left.namespace, right.namespace) || byName(left.name, right.name),
  );
}

function ownerOf({ ownerReferences = [] }: ApiObject['metadata']): string | undefined {
  return ownerReferences.find(({ controller, kind }) => controller === true && ownerKinds.has(kind))?.uid;
}

const replicaCache = new WeakMap<Stored<Pod>, Replica>();

export function replicaOf(pod: Stored<Pod>): Replica {
  const before = replicaCache.get(pod);
  if (before !== undefined) return before;
  const ready = pod.status?.conditions?.find(({ type }) => type === 'Ready')?.status === 'True';
  const replica = { ...podCondition(pod), pod, name: pod.metadata.name, isReady: ready };
  replicaCache.set(pod, replica);
  return replica;
}

function applicationOf(kind: WorkloadKind, object: Stored<ApiObject>, replicas: readonly Replica[]): Application {
  const { name, namespace = '' } = object.metadata;
  const template = templateOf(kind, object);
  const wanted = wantedBy(kind, object);
  return {
    kind,
    label: kindNames[kind],
    namespace,
    name,
    wanted,
    replicas,
    object,
    health: healthOf(replicas, wanted),
    images: imagesOf(object, template, replicas),
  };
}

/** After an abort or an automatic rollback, no replica runs the template, so the replicas name the images. */
function imagesOf(
  object: Stored<ApiObject>,
  template: Partial<PodTemplateSpec>,
  replicas: readonly Replica[],
): readonly string[] {
  const { status } = object as Partial<Deployment>;
  const isRejected = status?.conditions?.some((each) => each.type === 'RolledBack' && each.status === 'True') === true;
  const specs = isRejected ? replicas.filter(({ isReady }) => isReady).map(({ pod }) => pod.spec) : [template.spec];
  return [...new Set(specs.flatMap((spec) => spec?.containers ?? []).map(({ image = '' }) => image))];
}

/** The spec fields that the page reads from any workload kind. */
interface WorkloadSpec {
  readonly replicas?: number;
  readonly selector?: LabelSelector;
  readonly template?: PodTemplateSpec;
  readonly jobTemplate?: { readonly spec?: { readonly template?: PodTemplateSpec } };
}

interface Workload extends Stored<ApiObject> {
  readonly spec?: WorkloadSpec;
  readonly status?: { readonly desiredNumberScheduled?: number };
}

function templateOf(kind: WorkloadKind, object: Workload): Partial<PodTemplateSpec> {
  if (kind === 'pods') return object as Stored<Pod>;
  return object.spec?.template ?? object.spec?.jobTemplate?.spec?.template ?? {};
}

function wantedBy(kind: WorkloadKind, { spec, status }: Workload): number | undefined {
  if (kind === 'daemonsets') return status?.desiredNumberScheduled;
  return kind === 'deployments' || kind === 'statefulsets' || kind === 'replicasets'
    ? (spec?.replicas ?? 1)
    : undefined;
}

/** The health of the worst replica. An application with missing replicas is progressing. */
function healthOf(replicas: readonly Replica[], wanted: number | undefined): Health {
  const found = healths.find((health) => replicas.some((replica) => replica.health === health));
  const isShort = wanted !== undefined && replicas.filter(({ isReady }) => isReady).length < wanted;
  if (found === undefined) return isShort ? 'waiting' : 'ended';
  return isShort && found === 'good' ? 'waiting' : found;
}

function isFor(
  { metadata, spec }: Stored<Service>,
  namespace: string,
  labels: Readonly<Record<string, string>>,
): boolean {
  const wanted = Object.entries(spec.selector ?? {});
  return metadata.namespace === namespace && wanted.length > 0 && wanted.every(([key, value]) => labels[key] === value);
}

/** The Services that select the application's pods. */
export function servicesOf(
  { kind, namespace, object, replicas }: Application,
  all: readonly Stored<Service>[],
): readonly Stored<Service>[] {
  const labelSets = [templateOf(kind, object), ...replicas.map(({ pod }) => pod)].map(
    ({ metadata }) => metadata?.labels ?? {},
  );
  return all.filter((service) => labelSets.some((labels) => isFor(service, namespace, labels)));
}

/** Selects the application's pods, and perhaps others. */
export function podSelectionOf({ kind, name, object }: Application): {
  readonly labelSelector?: string;
  readonly fieldSelector?: string;
} {
  if (kind === 'pods') return { fieldSelector: `metadata.name=${name}` };
  if (kind === 'cronjobs') return { labelSelector: 'job-name' };
  const labels = Object.entries((object as Workload).spec?.selector?.matchLabels ?? {});
  return { labelSelector: labels.map(([key, value]) => `${key}=${value}`).join(',') };
}

/** Replaces the summaries of an application's pods with the whole pods, as far as they have loaded. Unhealthy replicas come first. */
export function withWholePods(application: Application, pods: readonly Stored<Pod>[]): Application {
  const byUid = new Map(pods.map((pod) => [pod.metadata.uid, pod]));
  const rank = ({ health }: Replica): number => healths.indexOf(health);
  const replicas = application.replicas
    .map(({ pod }) => replicaOf(byUid.get(pod.metadata.uid) ?? pod))
    .toSorted((left, right) => rank(left) - rank(right));
  return { ...application, replicas, object: byUid.get(application.object.metadata.uid) ?? application.object };
}

/** The names of the claims that the application's pods or its template mount. */
export function claimNamesOf({ kind, object, replicas }: Application): readonly string[] {
  const named = (templateOf(kind, object).spec?.volumes ?? []).map((volume) => volume.persistentVolumeClaim?.claimName);
  const mounted = replicas.flatMap(({ name, pod }) =>
    (pod.spec.volumes ?? []).map((volume) =>
      volume.ephemeral === undefined ? volume.persistentVolumeClaim?.claimName : `${name}-${volume.name}`,
    ),
  );
  return [...new Set([...named, ...mounted])].filter((name) => name !== undefined).toSorted(byName);
}

/** `3 of 4 ready`, or `done`. Workloads without a desired replica count show their pod count. */
export function readyText({
  isSleeping,
  replicas,
  wanted,
}: Pick<Application, 'isSleeping' | 'replicas' | 'wanted'>): string {
  if (isSleeping === true) return 'Sleeping';
  const ready = replicas.filter(({ isReady }) => isReady).length;
  if (ready > 0 && replicas.every(({ health }) => health === 'ended')) return 'done';
  if (wanted !== undefined) return `${ready} of ${wanted} ready`;
  return replicas.length === 1 ? (replicas[0]?.label ?? '') : `${replicas.length} pods`;
}
