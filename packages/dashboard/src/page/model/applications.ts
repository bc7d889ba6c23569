import type { ApiObject, Pod, PodTemplateSpec, Service, Stored } from '@berth/api';
import type { Shown } from '../cluster/kinds.ts';
import { byName } from './fleet.ts';
import { type Condition, type Health, healths, podCondition } from './health.ts';

export type MakerKind = 'cronjobs' | 'daemonsets' | 'deployments' | 'jobs' | 'pods' | 'replicasets' | 'statefulsets';

/** The display names of the workload kinds. */
const makers: Readonly<Record<MakerKind, string>> = {
  deployments: 'Deployment',
  statefulsets: 'StatefulSet',
  daemonsets: 'DaemonSet',
  cronjobs: 'CronJob',
  jobs: 'Job',
  replicasets: 'ReplicaSet',
  pods: 'Pod',
};

export interface Copy extends Condition {
  readonly pod: Stored<Pod>;
  readonly name: string;
  readonly isReady: boolean;
}

/** A top-level workload with all its pods. */
export interface Application {
  readonly kind: MakerKind;
  /** The display name of the kind, e.g. Deployment. */
  readonly word: string;
  readonly namespace: string;
  readonly name: string;
  readonly health: Health;
  /** Undefined for kinds without a desired replica count. */
  readonly wanted: number | undefined;
  readonly copies: readonly Copy[];
  readonly images: readonly string[];
  readonly services: readonly Stored<Service>[];
  readonly object: Stored<ApiObject>;
}

export type Makers = { readonly [K in MakerKind]: readonly Shown<K>[] };

/** Groups pods by their top-level owner. Pods and ReplicaSets are applications only if they have no controller. */
export function applicationsOf(all: Makers, services: readonly Stored<Service>[]): readonly Application[] {
  const owners = new Map<string, string>();
  for (const kind of ['replicasets', 'jobs'] as const)
    for (const { metadata } of all[kind]) {
      const owner = ownerOf(metadata);
      if (owner !== undefined) owners.set(metadata.uid, owner);
    }
  const copies = new Map<string, Copy[]>();
  for (const pod of all.pods) {
    let root = ownerOf(pod.metadata) ?? pod.metadata.uid;
    for (let above = owners.get(root); above !== undefined; above = owners.get(root)) root = above;
    const copy = copyOf(pod);
    const others = copies.get(root);
    if (others === undefined) copies.set(root, [copy]);
    else others.push(copy);
  }
  const applications: Application[] = [];
  for (const kind of Object.keys(makers) as MakerKind[])
    for (const object of all[kind]) {
      if (ownerOf(object.metadata) !== undefined) continue;
      const own = (copies.get(object.metadata.uid) ?? []).toSorted((left, right) => byName(left.name, right.name));
      applications.push(applicationOf(kind, object, own, services));
    }
  return applications.toSorted(
    (left, right) => byName(left.namespace, right.namespace) || byName(left.name, right.name),
  );
}

function ownerOf({ ownerReferences = [] }: ApiObject['metadata']): string | undefined {
  return ownerReferences.find(({ controller }) => controller === true)?.uid;
}

const knownCopies = new WeakMap<Stored<Pod>, Copy>();

export function copyOf(pod: Stored<Pod>): Copy {
  const before = knownCopies.get(pod);
  if (before !== undefined) return before;
  const ready = pod.status?.conditions?.find(({ type }) => type === 'Ready')?.status === 'True';
  const copy = { ...podCondition(pod), pod, name: pod.metadata.name, isReady: ready };
  knownCopies.set(pod, copy);
  return copy;
}

function applicationOf(
  kind: MakerKind,
  object: Stored<ApiObject>,
  copies: readonly Copy[],
  services: readonly Stored<Service>[],
): Application {
  const { name, namespace = '' } = object.metadata;
  const template = templateOf(kind, object);
  const wanted = wantedBy(kind, object);
  return {
    kind,
    word: makers[kind],
    namespace,
    name,
    wanted,
    copies,
    object,
    health: healthOf(copies, wanted),
    images: [...new Set((template.spec?.containers ?? []).map(({ image = '' }) => image))],
    services: services.filter((service) => isFor(service, namespace, template.metadata?.labels ?? {})),
  };
}

/** The spec fields that the page reads from any workload kind. */
interface MakerSpec {
  readonly replicas?: number;
  readonly template?: PodTemplateSpec;
  readonly jobTemplate?: { readonly spec?: { readonly template?: PodTemplateSpec } };
}

interface Maker extends Stored<ApiObject> {
  readonly spec?: MakerSpec;
  readonly status?: { readonly desiredNumberScheduled?: number };
}

function templateOf(kind: MakerKind, object: Maker): Partial<PodTemplateSpec> {
  if (kind === 'pods') return object as Stored<Pod>;
  return object.spec?.template ?? object.spec?.jobTemplate?.spec?.template ?? {};
}

function wantedBy(kind: MakerKind, { spec, status }: Maker): number | undefined {
  if (kind === 'daemonsets') return status?.desiredNumberScheduled;
  return kind === 'deployments' || kind === 'statefulsets' || kind === 'replicasets'
    ? (spec?.replicas ?? 1)
    : undefined;
}

/** The health of the worst replica. An application with missing replicas is progressing. */
function healthOf(copies: readonly Copy[], wanted: number | undefined): Health {
  const found = healths.find((health) => copies.some((copy) => copy.health === health));
  const isShort = wanted !== undefined && copies.filter(({ isReady }) => isReady).length < wanted;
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

/** `3 of 4 ready`, or `done`. Workloads without a desired replica count show their pod count. */
export function readyText({ copies, wanted }: Pick<Application, 'copies' | 'wanted'>): string {
  const ready = copies.filter(({ isReady }) => isReady).length;
  if (ready > 0 && copies.every(({ health }) => health === 'ended')) return 'done';
  if (wanted !== undefined) return `${ready} of ${wanted} ready`;
  return copies.length === 1 ? (copies[0]?.word ?? '') : `${copies.length} pods`;
}
