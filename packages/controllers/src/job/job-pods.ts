import {
  type Container,
  type Job,
  type JobCondition,
  type Pod,
  type PodSpec,
  resources,
  type Stored,
} from '@berth/api';
import type { AnyObject, NewObject, Write } from '../controller.ts';
import { objectKey } from '../object-key.ts';
import { controllerReference, withFinalizers } from '../ownership.ts';

/** Stays on each pod of a Job until it is counted, so that a deleted pod is not missed. */
const trackingFinalizer = 'batch.kubernetes.io/job-tracking';

const indexAnnotation = 'batch.kubernetes.io/job-completion-index';
const failuresAnnotation = 'batch.kubernetes.io/job-index-failure-count';

export function isIndexed({ spec }: Job): boolean {
  return spec.completionMode === 'Indexed';
}

/** The `Complete` or `Failed` condition. Undefined while the Job is running. */
export function finishedCondition({ status }: Job): JobCondition | undefined {
  return status?.conditions?.find(
    ({ status: is, type }) => is === 'True' && (type === 'Complete' || type === 'Failed'),
  );
}

/** The pod's completion index, if it has one. */
export function indexOf({ metadata }: Stored<Pod>): number | undefined {
  const index = Number(metadata.annotations?.[indexAnnotation] ?? Number.NaN);
  return Number.isSafeInteger(index) ? index : undefined;
}

/** Whether the index is out of range after an indexed Job was scaled down. Such an index is ignored. */
export function isIndexOutOfRange(job: Job, index: number | undefined): boolean {
  return isIndexed(job) && index !== undefined && index >= (job.spec.completions ?? 0);
}

/** How many pods of the same index failed before this one. */
export function earlierFailures({ metadata }: Stored<Pod>): number {
  return Number(metadata.annotations?.[failuresAnnotation] ?? 0);
}

export function isTracked({ metadata }: AnyObject): boolean {
  return metadata.finalizers?.includes(trackingFinalizer) === true;
}

export function untracked(pod: Stored<Pod>): Write {
  const finalizers = (pod.metadata.finalizers ?? []).filter((finalizer) => finalizer !== trackingFinalizer);
  return { kind: 'update', resource: resources.pods.resource, object: withFinalizers(pod, finalizers) };
}

export function creation(job: Stored<Job>, index: number | undefined, failures: number): Write {
  const { metadata: template = {}, spec } = job.spec.template;
  const { name, namespace = '' } = job.metadata;
  const numbered = index === undefined ? {} : { [indexAnnotation]: String(index) };
  const counted =
    index === undefined || job.spec.backoffLimitPerIndex === undefined
      ? {}
      : { [failuresAnnotation]: String(failures) };
  const annotations = { ...template.annotations, ...numbered, ...counted };
  const pod: NewObject & { readonly spec: PodSpec | undefined } = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      generateName: index === undefined ? `${name}-` : `${name}-${index}-`,
      namespace,
      labels: { ...template.labels, ...numbered },
      ...(Object.keys(annotations).length === 0 ? {} : { annotations }),
      finalizers: [...(template.finalizers ?? []), trackingFinalizer],
      ownerReferences: [controllerReference(job)],
    },
    spec: index === undefined || spec === undefined ? spec : withIndex(spec, `${name}-${index}`),
  };
  return {
    kind: 'create',
    resource: resources.pods.resource,
    object: pod,
    event: { about: job, type: 'Normal', reason: 'SuccessfulCreate', message: 'Created pod: {name}' },
  };
}

/** Sets JOB_COMPLETION_INDEX in the containers, and gives each pod its own host name. */
function withIndex(spec: PodSpec, hostname: string): PodSpec {
  const variable = {
    name: 'JOB_COMPLETION_INDEX',
    valueFrom: { fieldRef: { apiVersion: 'v1', fieldPath: `metadata.labels['${indexAnnotation}']` } },
  };
  const withVariable = (container: Container): Container =>
    container.env?.some(({ name }) => name === variable.name) === true
      ? container
      : { ...container, env: [...(container.env ?? []), variable] };
  return {
    hostname,
    ...spec,
    containers: spec.containers.map(withVariable),
    ...(spec.initContainers === undefined ? {} : { initContainers: spec.initContainers.map(withVariable) }),
  };
}

export function deletion(job: Stored<Job>, pod: Stored<Pod>): Write {
  const { name, uid } = pod.metadata;
  return {
    kind: 'delete',
    resource: resources.pods.resource,
    key: objectKey(pod),
    uid,
    event: { about: job, type: 'Normal', reason: 'SuccessfulDelete', message: `Deleted pod: ${name}` },
  };
}
