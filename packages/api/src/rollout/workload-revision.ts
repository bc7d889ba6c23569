import type { ControllerRevision } from '../apps/v1/controller-revision.ts';
import type { ReplicaSet } from '../apps/v1/replica-set.ts';
import type { PodTemplateSpec } from '../core/v1/pod-template.ts';
import type { ObjectMeta } from '../meta/v1/object-meta.ts';
import { sameValue } from '../schema/semantic-equality.ts';
import { canaryStateOf, provenAnnotation, rolledBackAnnotation } from './canary-state.ts';

/** One pod template of a workload, with the results of its rollout. */
export type WorkloadRevision = ReplicaSet | ControllerRevision;

/** A Deployment, StatefulSet or DaemonSet. */
export interface RevisionedWorkload {
  readonly metadata: ObjectMeta;
  readonly spec: { readonly template: PodTemplateSpec; readonly updateStrategy?: { readonly type?: string } };
}

/** On the pod template, where a new value creates a new revision. */
export const configHashAnnotation = 'berth.dev/config-hash';
/** On the workload: hashes of the configuration that was last seen, and of the names of its objects. */
export const configSeenAnnotation = 'berth.dev/config-seen';
export const configSourcesAnnotation = 'berth.dev/config-sources';
/** On a workload whose template is rejected: the same as the first two, for its stable revision. */
export const stableHashAnnotation = 'berth.dev/stable-config-hash';
export const stableSeenAnnotation = 'berth.dev/stable-config-seen';

export const revisionAnnotation = 'deployment.kubernetes.io/revision';

type Annotated = { readonly metadata: ObjectMeta };

/** On a workload of a stack: the changes that a deploy makes only after it has seen the rollout succeed. */
export const deferredAnnotation = 'berth.dev/deferred';

/** `routes`: its requests get another backend or rewriting. */
export function hasDeferred({ metadata }: Annotated, change: 'routes'): boolean {
  return metadata.annotations?.[deferredAnnotation]?.split(',').includes(change) === true;
}

export function followsConfig({ metadata }: Annotated): boolean {
  return metadata.annotations?.['berth.dev/follow-config'] === 'true';
}

/** Returns 0 if there is no number. Kubernetes uses 64 bits, and migrated objects may have high numbers. */
export function revisionNumber(revision: Annotated): bigint {
  const text = String('revision' in revision ? revision.revision : revision.metadata.annotations?.[revisionAnnotation]);
  return /^[0-9]{1,19}$/.test(text) ? BigInt(text) : 0n;
}

/** The template as the workload had it. */
export function revisionTemplate(revision: WorkloadRevision): PodTemplateSpec {
  type Holder = { readonly spec?: { readonly template?: PodTemplateSpec & { readonly $patch?: string } } } | undefined;
  const { $patch: _patch, ...template } =
    (('data' in revision ? revision.data : revision) as Holder)?.spec?.template ?? {};
  if ('data' in revision) return template;
  const { 'pod-template-hash': _hash, ...labels } = template.metadata?.labels ?? {};
  return { ...template, metadata: { ...template.metadata, labels } };
}

/** What the pods of a ControllerRevision have as their label `controller-revision-hash`. */
export function revisionLabelOf({ metadata: { labels = {}, name = '' } }: Annotated): string {
  return 'controller.kubernetes.io/hash' in labels ? name : (labels['controller-revision-hash'] ?? name);
}

/** `ignored` lists annotations that may differ. */
export function sameTemplate(left: PodTemplateSpec, right: PodTemplateSpec, ignored: readonly string[] = []): boolean {
  const comparable = ({ metadata, spec }: PodTemplateSpec): unknown => ({
    spec: { ...spec, containers: spec?.containers?.map((container) => ({ resources: {}, ...container })) },
    metadata: {
      ...metadata,
      creationTimestamp: undefined,
      labels: { ...metadata?.labels, 'pod-template-hash': undefined },
      annotations: { ...metadata?.annotations, ...Object.fromEntries(ignored.map((key) => [key, undefined])) },
    },
  });
  return sameValue(comparable(left), comparable(right));
}

export function withConfigHash(template: PodTemplateSpec, hash: string): PodTemplateSpec {
  const annotations = { ...template.metadata?.annotations, [configHashAnnotation]: hash };
  return { ...template, metadata: { ...template.metadata, annotations } };
}

/** Whether the revision was rolled out completely. Release 0.2.0 could set the mark before the last canary step. */
export function isProven(revision: Annotated | undefined): boolean {
  const isMarked = revision?.metadata.annotations?.[provenAnnotation] !== undefined;
  return isMarked && (canaryStateOf(revision)?.phase ?? 'done') === 'done';
}

/** Whether no other revision has completed since. Release 0.2.0 supersedes no mark, so this can hold for several. */
export function isLastProven(revision: Annotated | undefined): boolean {
  return isProven(revision) && revision?.metadata.annotations?.[provenAnnotation] !== 'superseded';
}

/** The mark that a revision should have once `last` is recorded as the last one to complete. */
export function proofBeside(revision: Annotated, last: Annotated | undefined): Readonly<Record<string, string>> {
  const mark = revision.metadata.annotations?.[provenAnnotation];
  return mark === undefined
    ? {}
    : { [provenAnnotation]: last === undefined || last === revision ? mark : 'superseded' };
}

/** Why the revision was rejected, as `SIGNAL: why`. */
export function verdictOf(revision: Annotated | undefined): string | undefined {
  return revision?.metadata.annotations?.[rolledBackAnnotation];
}

export function isAborted(revision: Annotated | undefined): boolean {
  return verdictOf(revision)?.startsWith('Aborted') === true;
}
