import { type ApiObject, type LabelSelector, labelSelectorTerms, matchesLabels } from '@berth/api';
import { isCustomResource } from '@berth/api/backup';
import { middlewareObjectName } from '@berth/api/ingress';
import { marksOf } from '@berth/api/rollout';
import { podOf, qualifiedKind, referencesOf, valuesAt } from './object-references.ts';
import type { Target } from './resources.ts';

/** A member of a stack or an ApplySet that its files no longer have. */
export interface PruneCandidate {
  readonly target: Target;
  readonly object: ApiObject;
}

/** `release`: it is never pruned, so it leaves an ApplySet. `postpone`: it is pruned after a successful rollout. */
type Retention = { readonly action: 'release' | 'keep' | 'postpone'; readonly reason: string };

export type Surplus = PruneCandidate & { readonly uid: string } & ({ readonly action: 'prune' } | Retention);

/** Of the workloads in the files. `unknown` also stands for a rollout that continues. */
export type RolloutOutcome = 'succeeded' | 'failed' | 'unknown';

export interface PruneFacts {
  readonly rollout: RolloutOutcome;
  /** The objects around the candidates that can use them or hold data, and the owners of that data. */
  readonly others: readonly ApiObject[];
  readonly unreadable: readonly Unreadable[];
}

/** What the user may not read. Without a namespace, in the cluster as a whole. */
export type Unreadable = Omit<Target, 'name'> & { readonly isDataOwner: boolean };

/** Deleting an object of these kinds deletes data. */
export const dataKinds: ReadonlySet<string> = new Set([
  'Namespace',
  'PersistentVolumeClaim',
  'PersistentVolume',
  'CustomResourceDefinition',
  'VolumeSnapshot',
  'VolumeSnapshotContent',
  'Backup',
  'BackupTarget',
]);

export const routeKind: RegExp = /^(?:Ingress|(?:HTTP|GRPC|TLS|TCP)Route)$/;
export const middlewareKind: RegExp = /^(?:RouteMiddleware|Middleware\.traefik\..*)$/;
export const podGuardKind: RegExp = /^(?:NetworkPolicy|PodDisruptionBudget)$/;
export const configKind: RegExp = /^(?:ConfigMap|Secret|ServiceAccount)$/;

/** By kind, the workloads whose earlier templates it holds. The present templates are in the workloads themselves. */
const workloadsOf: Readonly<Record<string, RegExp>> = {
  ReplicaSet: /^Deployment$/,
  ControllerRevision: /^(?:Stateful|Daemon)Set$/,
  Job: /^CronJob$/,
  Pod: /^ReplicationController$/,
};

/** Flux also accepts its key as a label. */
const doNotPrune: Readonly<Record<string, RegExp>> = {
  'helm.sh/resource-policy': /^\s*keep\s*$/i,
  'kustomize.toolkit.fluxcd.io/prune': /^disabled$/i,
  'argocd.argoproj.io/sync-options': /(?:^|,)\s*Prune=(?:false|confirm)\s*(?:,|$)/,
};

/** Decides for each candidate whether it is deleted. What is kept also keeps what it needs. */
export function decidePruning(candidates: readonly PruneCandidate[], facts: PruneFacts): readonly Surplus[] {
  const all = [...facts.others, ...candidates.map(({ object }) => object)];
  const byUid = new Map(all.map((object) => [object.metadata.uid, object]));
  const owners = new Map(all.map((object) => [object, withOwners(object, byUid)]));
  const data = all.filter(holdsData);
  const kept = new Map<ApiObject, Retention>();
  for (const { object, target } of candidates) {
    const owned = data.find((each) => owners.get(each)?.includes(object));
    const retention = ownRetention(object, owned) ?? uncheckedRetention({ object, target }, facts);
    if (retention !== undefined) kept.set(object, retention);
  }
  const keepNeeded = (action: Retention['action']): void => {
    const deleted = new Set(candidates.map(({ object }) => object).filter((object) => !kept.has(object)));
    const remaining = all.filter((object) => !owners.get(object)?.some((each) => deleted.has(each)));
    const users = remaining.filter((each) => !/Succeeded|Failed/.test(valuesAt(each, 'status.phase').join()));
    const used = new Map(users.toReversed().flatMap((user) => namesUsedBy(user).map((name) => [name, user])));
    const count = kept.size;
    for (const object of deleted) {
      const user = namesOf(object).flatMap((name) => used.get(name) ?? [])[0] ?? beneficiary(object, [...kept.keys()]);
      const reason = user === undefined ? protection(object, users) : `${titleOf(user)} uses it`;
      if (reason !== undefined) kept.set(object, { action, reason });
    }
    if (kept.size > count) keepNeeded(action);
  };
  keepNeeded('keep');
  const isOpen = facts.rollout === 'unknown' && all.some(mayServe);
  // No field says which Services a program calls, but a pod names all of its configuration.
  for (const { object } of candidates)
    if (
      !kept.has(object) &&
      (facts.rollout === 'failed' || (isOpen && !/^(?:ConfigMap|Secret)$/.test(qualifiedKind(object))))
    )
      kept.set(object, { action: 'postpone', reason: 'the rollout has not succeeded yet' });
  keepNeeded('postpone');
  return candidates.map((each) => ({
    ...each,
    uid: each.object.metadata.uid ?? '',
    ...(kept.get(each.object) ?? { action: 'prune' }),
  }));
}

/** The claim of an ephemeral volume is meant to be deleted with its pod. */
export function holdsData(object: ApiObject): boolean {
  const { name = '', ownerReferences = [] } = object.metadata;
  const isEphemeral = ownerReferences.some((owner) => owner.kind === 'Pod' && name.startsWith(`${owner.name}-`));
  return dataKinds.has(qualifiedKind(object)) && !isEphemeral;
}

function withOwners(object: ApiObject, byUid: ReadonlyMap<unknown, ApiObject>): readonly ApiObject[] {
  const chain = new Set([object]);
  for (const { metadata } of chain)
    for (const { uid } of metadata.ownerReferences ?? []) chain.add(byUid.get(uid) ?? object);
  return [...chain];
}

function ownRetention(object: ApiObject, ownedData: ApiObject | undefined): Retention | undefined {
  const { annotations, labels, ownerReferences: [owner] = [] } = object.metadata;
  if (owner !== undefined) return { action: 'keep', reason: `it belongs to ${owner.kind} ${owner.name}` };
  const release = annotations?.['meta.helm.sh/release-name'];
  if (release !== undefined) return { action: 'keep', reason: `it belongs to the Helm release ${release}` };
  if (holdsData(object)) return { action: 'release', reason: 'it can hold data' };
  if (valuesAt(object, 'spec.persistentVolumeClaimRetentionPolicy.whenDeleted').includes('Delete'))
    return { action: 'release', reason: 'its claims would be deleted with it' };
  if (ownedData !== undefined) return { action: 'keep', reason: `${titleOf(ownedData)} would be deleted with it` };
  const marks = { ...labels, ...annotations };
  const [key] = Object.entries(doNotPrune).find(([name, pattern]) => pattern.test(marks[name] ?? '')) ?? [];
  return key === undefined ? undefined : { action: 'keep', reason: `it has ${key}: ${marks[key]}` };
}

/** A role seldom covers every kind, so only those count through which an object of this kind is usually needed. */
function uncheckedRetention(
  { object, target }: PruneCandidate,
  { others, unreadable }: PruneFacts,
): Retention | undefined {
  const own = qualifiedKind(object);
  const matters = ({ isDataOwner, resource: { kind } }: Unreadable): boolean => {
    if (middlewareKind.test(own)) return kind === 'Ingress';
    if (isCustomResource(object)) return isDataOwner || dataKinds.has(kind);
    const hasWorkload = others.some((each) => workloadsOf[kind]?.test(qualifiedKind(each)));
    return hasWorkload && (configKind.test(own) || podGuardKind.test(own));
  };
  const { resource } = unreadable.find((each) => each.namespace === target.namespace && matters(each)) ?? {};
  return resource && { action: 'keep', reason: `you may not read ${resource.plural}, which can depend on it` };
}

/** It runs, can be woken, or is a revision that has worked. */
function mayServe(object: ApiObject): boolean {
  return (
    valuesAt(object, 'status.phase').includes('Running') ||
    ['status.readyReplicas', 'status.numberReady'].some((path) => valuesAt(object, path).some(Boolean)) ||
    valuesAt(object, 'spec.minReplicas').includes(0) ||
    marksOf(object).proof !== undefined
  );
}

/** The forms in which `namesUsedBy` can name an object. */
function namesOf(object: ApiObject): readonly string[] {
  const { name = '', namespace = '' } = object.metadata;
  if (!middlewareKind.test(qualifiedKind(object))) return [`${qualifiedKind(object)}/${namespace}/${name}`];
  // Another namespace may share it. Other stacks know `NAME.STACK.docker` as `NAME.docker`.
  return [name, `${namespace}-${name}`, name.replace(/\.[^.]+(?=\.docker$)/, '')];
}

export function middlewaresOf(object: ApiObject): readonly string[] {
  return [
    ...(object.metadata.annotations?.['traefik.ingress.kubernetes.io/router.middlewares']?.split(',') ?? []),
    ...valuesAt(object, 'spec.chain.middlewares.name'),
    ...valuesAt(object, 'spec.rules.filters.extensionRef.name'),
  ].map((name) => middlewareObjectName(String(name).trim()));
}

/** A reference does not say whether its kind has namespaces, so both forms are returned. */
export function namesUsedBy(user: ApiObject): readonly string[] {
  const served = servedBy(user);
  const names = referencesOf(user).flatMap(({ kind, name, namespace = user.metadata.namespace }) => [
    `${kind}/${namespace}/${name}`,
    `${kind}//${name}`,
  ]);
  return [...names.filter((name) => !served.includes(name)), ...middlewaresOf(user)];
}

/** A binding, an autoscaler and Endpoints name the object that needs them, and not the reverse. */
function servedBy(object: ApiObject): readonly string[] {
  if (!/^(?:(?:Cluster)?RoleBinding|HorizontalPodAutoscaler|Endpoints)$/.test(qualifiedKind(object))) return [];
  return referencesOf(object)
    .filter(({ kind }) => !kind.endsWith('Role'))
    .map(({ kind, name, namespace = object.metadata.namespace }) => `${kind}/${namespace}/${name}`);
}

/** Only kept objects count: removing the binding of an account that stays in the files revokes its rights. */
function beneficiary(object: ApiObject, kept: readonly ApiObject[]): ApiObject | undefined {
  const served = servedBy(object);
  return kept.find((each) => served.includes(namesOf(each).join()));
}

/** A policy or budget is needed by a pod for which no other one takes its place. */
function protection(guard: ApiObject, remaining: readonly ApiObject[]): string | undefined {
  const neighbors = remaining.filter(({ metadata }) => metadata.namespace === guard.metadata.namespace);
  const exposed = neighbors.find((each) =>
    effectsOn(each, guard).some((effect) => !neighbors.some((other) => effectsOn(each, other).includes(effect))),
  );
  return exposed && `it protects ${titleOf(exposed)}`;
}

function effectsOn(object: ApiObject, guard: ApiObject): readonly unknown[] {
  const pod = podGuardKind.test(qualifiedKind(guard)) ? podOf(object) : undefined;
  if (pod === undefined) return [];
  const isPolicy = guard.kind === 'NetworkPolicy';
  const [selector] = isPolicy ? [...valuesAt(guard, 'spec.podSelector'), {}] : valuesAt(guard, 'spec.selector');
  if (!matchesLabels(labelSelectorTerms(selector as LabelSelector | undefined), pod.metadata.labels)) return [];
  const types = isPolicy ? valuesAt(guard, 'spec.policyTypes') : ['Eviction'];
  // In a dry run, the policies of the files have no defaults yet.
  return types.length > 0 ? types : ['Ingress', ...valuesAt(guard, 'spec.egress').map(() => 'Egress')];
}

function titleOf({ kind, metadata }: ApiObject): string {
  return `${kind} ${metadata.name}`;
}
