import type { CronJob } from '../batch/v1/cron-job.ts';
import type { PodSpec } from '../core/v1/pod-spec.ts';
import type { PodTemplateSpec } from '../core/v1/pod-template.ts';
import type { Service } from '../core/v1/service.ts';
import { type ComparedObject, kindOf, specOf } from './restorable-object.ts';
import { allContainers, isTimeZoneFile } from './seal-obstacles.ts';

const workloadKind = /^(?:CronJob|DaemonSet|Deployment|Job|Pod|ReplicaSet|ReplicationController|StatefulSet)$/;
const passiveKind =
  /^(?:ConfigMap|ControllerRevision|HorizontalPodAutoscaler|LimitRange|PersistentVolumeClaim|PodDisruptionBudget|ResourceQuota|Role|RoleBinding|Secret|Service|ServiceAccount)$/;
const builtInVersion = /^(?:(?:apps|autoscaling|batch|policy|rbac\.authorization\.k8s\.io)\/)?v\d+$/;

export function isWorkloadKind(kind: string): boolean {
  return workloadKind.test(kind);
}

/** Whether a copy may have objects of this kind. Any other may make a controller act outside it, or let traffic in. */
export function isContainedKind({ apiVersion, kind }: Readonly<Record<string, unknown>>): boolean {
  return builtInVersion.test(String(apiVersion)) && (workloadKind.test(String(kind)) || passiveKind.test(String(kind)));
}

/**
 * The object for a sealed namespace. It suspends a schedule, gives up the ports and addresses that the source has on
 * the nodes, and only reads the node's time zone.
 */
export function withinSeal(original: ComparedObject): ComparedObject {
  if (kindOf(original) === 'Service') return internalService(original);
  if (podTemplateIn(original)?.spec === undefined) return original;
  const object = structuredClone(original);
  const pod = podTemplateIn(object)?.spec as PodSpec;
  const timeZones = pod.volumes?.filter(({ hostPath }) => isTimeZoneFile(hostPath?.path)) ?? [];
  for (const { ports = [], volumeMounts = [] } of allContainers(pod)) {
    for (const port of ports) for (const field of ['hostIP', 'hostPort']) Reflect.deleteProperty(port, field);
    for (const mount of volumeMounts)
      if (timeZones.some(({ name }) => name === mount.name)) Object.assign(mount, { readOnly: true });
  }
  return kindOf(object) === 'CronJob' ? { ...object, spec: { ...specOf(object), suspend: true } } : object;
}

function internalService(object: ComparedObject): ComparedObject {
  const { spec } = object as unknown as Service;
  const isExternal = /^(?:allocateLoadBalancer|externalIPs|externalTraffic|healthCheckNodePort|loadBalancer)/;
  const internal = {
    ...Object.fromEntries(Object.entries(spec).filter(([field]) => !isExternal.test(field))),
    type: spec.type === 'ExternalName' ? spec.type : 'ClusterIP',
    ports: spec.ports?.map(({ nodePort: _nodePort, ...port }) => port),
  };
  return { ...object, spec: internal };
}

/** A pod itself, or the template of a workload or of its revision. */
export function podTemplateIn(object: ComparedObject): PodTemplateSpec | undefined {
  const kind = kindOf(object);
  if (kind === 'Pod') return object as PodTemplateSpec;
  if (kind !== 'ControllerRevision' && !workloadKind.test(kind)) return undefined;
  const owner = kind === 'ControllerRevision' ? ((object['data'] ?? {}) as ComparedObject) : object;
  const { jobTemplate, template } = specOf(owner) as Partial<CronJob['spec'] & NonNullable<JobSpec>>;
  return jobTemplate?.spec?.template ?? template;
}

type JobSpec = CronJob['spec']['jobTemplate']['spec'];
