// The only reader and writer of the annotations that record the rollouts of a Deployment, StatefulSet or DaemonSet.
import type { ObjectMeta } from '../meta/v1/object-meta.ts';

const configSeenAnnotation = 'berth.dev/config-seen';
const configSourcesAnnotation = 'berth.dev/config-sources';
const stableSeenAnnotation = 'berth.dev/stable-config-seen';
const stableHashAnnotation = 'berth.dev/stable-config-hash';
const deferredAnnotation = 'berth.dev/deferred';
export const sleepingAnnotation = 'berth.dev/sleeping';
export const restoreRevisionsAnnotation = 'berth.dev/restore-revisions';

export type Annotated = { readonly metadata: ObjectMeta };
/** As in a merge patch, `null` removes an annotation. */
export type AnnotationPatch = Readonly<Record<string, string | null>>;

export interface WorkloadMarks {
  /** Hashes of the followed configuration that was last seen, and of the names of its objects. */
  readonly configSeen: string | undefined;
  readonly configSources: string | undefined;
  /** While the template is rejected: what the stable revision has last seen, and the hash with which it restarts. */
  readonly stableSeen: string | undefined;
  readonly stableHash: string | undefined;
  /** The changes that a deploy of its stack makes only after it has seen the rollout succeed, separated by commas. */
  readonly deferred: string | undefined;
  /** Its autoscaler has scaled it to zero, and not a user. */
  readonly isSleeping: boolean;
  /** A restore has yet to write its revisions, so nothing says which of them serves. */
  readonly isRestoring: boolean;
}

export function workloadMarksOf({ metadata: { annotations } }: Annotated): WorkloadMarks {
  return {
    configSeen: annotations?.[configSeenAnnotation],
    configSources: annotations?.[configSourcesAnnotation],
    stableSeen: annotations?.[stableSeenAnnotation],
    stableHash: annotations?.[stableHashAnnotation],
    deferred: annotations?.[deferredAnnotation],
    isSleeping: annotations?.[sleepingAnnotation] !== undefined,
    isRestoring: annotations?.[restoreRevisionsAnnotation] !== undefined,
  };
}

/** The annotations that store these marks. A mark that is given as undefined is removed, and one that is omitted stays. */
export function workloadMarksPatch(marks: Partial<WorkloadMarks>): AnnotationPatch {
  return {
    ...('configSeen' in marks && { [configSeenAnnotation]: marks.configSeen ?? null }),
    ...('configSources' in marks && { [configSourcesAnnotation]: marks.configSources ?? null }),
    ...('stableSeen' in marks && { [stableSeenAnnotation]: marks.stableSeen ?? null }),
    ...('stableHash' in marks && { [stableHashAnnotation]: marks.stableHash ?? null }),
    ...('deferred' in marks && { [deferredAnnotation]: marks.deferred || null }),
    ...('isSleeping' in marks && { [sleepingAnnotation]: marks.isSleeping ? 'true' : null }),
    ...('isRestoring' in marks && { [restoreRevisionsAnnotation]: marks.isRestoring ? 'true' : null }),
  };
}

/** Returns the same object if it has these marks already. */
export function withWorkloadMarks<T extends Annotated>(workload: T, marks: Partial<WorkloadMarks>): T {
  return withAnnotationPatch(workload, workloadMarksPatch(marks));
}

export function withAnnotationPatch<T extends Annotated>(object: T, patch: AnnotationPatch): T {
  const before = object.metadata.annotations;
  if (Object.entries(patch).every(([key, text]) => (before?.[key] ?? null) === text)) return object;
  const entries = Object.entries({ ...before, ...patch }).filter(([, text]) => text !== null);
  return { ...object, metadata: { ...object.metadata, annotations: Object.fromEntries(entries) } };
}

/** `routes`: its requests get another backend or rewriting. */
export function hasDeferred(workload: Annotated, change: 'routes'): boolean {
  return workloadMarksOf(workload).deferred?.split(',').includes(change) === true;
}
