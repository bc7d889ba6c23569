import type { ControllerRevision } from '../apps/v1/controller-revision.ts';
import type { ReplicaSet } from '../apps/v1/replica-set.ts';
import type { PodTemplateSpec } from '../core/v1/pod-template.ts';
import type { ObjectMeta } from '../meta/v1/object-meta.ts';
import { sameValue } from '../schema/semantic-equality.ts';
import type { Annotated } from './workload-marks.ts';

/** One pod template of a workload, with the results of its rollout. */
export type WorkloadRevision = ReplicaSet | ControllerRevision;

/** A Deployment, StatefulSet or DaemonSet. */
export interface RevisionedWorkload {
  readonly metadata: ObjectMeta;
  readonly spec: { readonly template: PodTemplateSpec; readonly updateStrategy?: { readonly type?: string } };
}

/** On the pod template, where a new value creates a new revision. */
export const configHashAnnotation = 'berth.dev/config-hash';
export const revisionAnnotation = 'deployment.kubernetes.io/revision';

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
