// The copies that revisions keep of deleted ConfigMaps, Secrets and ServiceAccounts, so that a rollback can start.
import { podTemplateHash } from '../apps/pod-template-hash.ts';
import type { Pod } from '../core/v1/pod.ts';
import { podReferences } from '../core/v1/pod-references.ts';
import type { ObjectMeta } from '../meta/v1/object-meta.ts';
import { revisionTemplate, type WorkloadRevision } from './workload-revision.ts';

/** The name of the deleted object. */
export const retainedCopyAnnotation = 'berth.dev/copy-of';
/** The names of the revisions. Unlike the owner references, they are valid at every step of a restore. */
const retainedForAnnotation = 'berth.dev/retained-for';

interface Described {
  readonly metadata: ObjectMeta;
}

export function retainedName(original: string): string {
  return `${original.slice(0, 200).replace(/\.$/, '')}-retained-${podTemplateHash(original)}`;
}

/** The name of the object that this one stands for. Undefined if it is no retained copy. */
export function originalName({ metadata }: Described): string | undefined {
  const name = metadata.annotations?.[retainedCopyAnnotation];
  return name !== undefined && metadata.name === retainedName(name) ? name : undefined;
}

export function retainingRevisions({ metadata }: Described): readonly string[] {
  return metadata.annotations?.[retainedForAnnotation]?.split(',') ?? [];
}

export function retainedFor(metadata: ObjectMeta, revisions: readonly WorkloadRevision[]): ObjectMeta {
  const ownerReferences = revisions.map(({ kind = '', metadata: { name = '', uid = '' } }) => ({
    apiVersion: 'apps/v1',
    kind,
    name,
    uid,
  }));
  const names = ownerReferences.map(({ name }) => name).join();
  return { ...metadata, annotations: { ...metadata.annotations, [retainedForAnnotation]: names }, ownerReferences };
}

/** Optional references do not count, because deleting their object is a way to change the configuration. */
export function requiredConfig(
  revision: WorkloadRevision,
): readonly { readonly kind: string; readonly name?: string }[] {
  const { spec = { containers: [] } } = revisionTemplate(revision);
  const pullSecrets = (spec.imagePullSecrets ?? []).map((secret) => ({ ...secret, kind: 'Secret' }));
  const required = podReferences({ metadata: {}, spec } as Pod, { withOptional: false });
  return [...required.filter(({ kind }) => /^(?:ConfigMap|Secret|ServiceAccount)$/.test(kind)), ...pullSecrets];
}

export function revisionNeeds(revision: WorkloadRevision, kind: string, name: string): boolean {
  return requiredConfig(revision).some((each) => each.kind === kind && each.name === name);
}

export function isRetainedFor(copy: Described, { metadata }: Described): boolean {
  const owner = metadata.ownerReferences?.find(({ controller }) => controller);
  const hash = metadata.labels?.['controller-revision-hash'];
  const revision = { ReplicaSet: owner?.name, StatefulSet: hash, DaemonSet: `${owner?.name}-${hash}` }[
    owner?.kind ?? ''
  ];
  return retainingRevisions(copy).some((name) => name === revision);
}

/** The object that these pods get under a name: the original or, while it is missing, the copy of their revision. */
export function resolveConfig<T extends Described>(
  name: string,
  find: (name: string) => T | undefined,
  pods: () => readonly Described[],
): T | undefined {
  const original = find(name);
  if (original !== undefined) return original;
  const copy = find(retainedName(name));
  return copy !== undefined && pods().some((pod) => isRetainedFor(copy, pod)) ? copy : undefined;
}
