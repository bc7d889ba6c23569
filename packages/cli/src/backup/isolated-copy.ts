// A copy of a namespace has the keys of its source, so it could send mail or charge cards.
import { agentLacks, type CronJob, type Node, noneIfForbidden, type PodSpec, type Service } from '@berth/api';
import {
  type BackupContents,
  type ComparedObject,
  findObject,
  hostDirectoriesOf,
  isHostDirectory,
  jobResultOf,
  kindOf,
  normalHostPath,
  specOf,
} from '@berth/api/backup';
import { type PolicyStatusReport, policyStatusPath } from '@berth/api/network-policy';
import { staticAddressesAnnotation } from '@berth/api/stack';
import { messageOf } from '@berth/world';
import type { ApiClient } from '../client/api-client.ts';
import { itemsOf } from '../volume/volume-access.ts';

const policyName = 'berth-isolated-copy';

const workloadKind = /^(?:CronJob|DaemonSet|Deployment|Job|Pod|ReplicaSet|ReplicationController|StatefulSet)$/;
/** Any other kind may make a controller outside the copy act, or let traffic in or out. */
const containedKind =
  /^(?:ConfigMap|ControllerRevision|HorizontalPodAutoscaler|LimitRange|PersistentVolumeClaim|PodDisruptionBudget|ResourceQuota|Role|RoleBinding|Secret|Service|ServiceAccount)$/;
const builtInVersion = /^(?:(?:apps|autoscaling|batch|policy|rbac\.authorization\.k8s\.io)\/)?v\d+$/;
/** The volumes that reach neither the network nor the node's own files. */
const containedVolume =
  /^(?:name|configMap|downwardAPI|emptyDir|ephemeral|image|persistentVolumeClaim|projected|secret)$/;
const harmlessHostPath = /^\/etc\/(?:localtime|timezone)$/;

const policiesPath = (namespace: string): string =>
  `/apis/networking.k8s.io/v1/namespaces/${encodeURIComponent(namespace)}/networkpolicies`;

/** A repeated restore must not undo the isolation, whether or not it has the flag. */
export async function isIsolatedCopy(client: ApiClient, namespace: string): Promise<boolean> {
  const policies = await itemsOf<ComparedObject>(client, policiesPath(namespace)).catch(noneIfForbidden);
  return policies.some(({ metadata }) => metadata.name === policyName);
}

/** Throws unless one policy would confine every pod of the namespace. `exists` is false for a new namespace. */
export async function checkIsolation(
  client: ApiClient,
  into: string,
  { exists }: { readonly exists: boolean },
): Promise<void> {
  const refusal = (reason: string) => new Error(`nothing was changed, because ${into} cannot be isolated: ${reason}`);
  const { mode } = await client.json<PolicyStatusReport>({ path: policyStatusPath });
  if (mode !== 'enforce')
    throw refusal(`network policies are in the mode ${mode}. Run "berth network set policies=enforce" first`);
  const nodes = await itemsOf<Node>(client, '/api/v1/nodes').catch(noneIfForbidden);
  const outdated = nodes.find((node) => agentLacks(node, 'policies'));
  if (outdated !== undefined)
    throw refusal(
      `the agent of ${outdated.metadata.name} does not enforce network policies. Run "berth upgrade" first`,
    );
  if (!exists) return;
  const policies = await itemsOf<ComparedObject>(client, policiesPath(into));
  const other = policies.find(({ metadata }) => metadata.name !== policyName);
  const remedy = 'Choose a new namespace with --into';
  if (other !== undefined) throw refusal(`its NetworkPolicy ${other.metadata.name} could allow connections. ${remedy}`);
  const pods = await itemsOf(client, `/api/v1/namespaces/${encodeURIComponent(into)}/pods`);
  if (policies.length === 0 && pods.length > 0) throw refusal(`it has pods, which would lose their network. ${remedy}`);
}

/** Nodes start a pod's network only with its policies, so this must succeed before the first workload is written. */
export async function isolate(client: ApiClient, namespace: string): Promise<void> {
  const own = [{ podSelector: {} }];
  const spec = { podSelector: {}, policyTypes: ['Ingress', 'Egress'], ingress: [{ from: own }], egress: [{ to: own }] };
  const body = { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata: { name: policyName }, spec };
  const path = `${policiesPath(namespace)}/${policyName}`;
  try {
    const isNew = (await findObject(client, path)) === undefined;
    await client.json(isNew ? { method: 'POST', path: policiesPath(namespace), body } : { method: 'PUT', path, body });
  } catch (cause) {
    throw new Error(`nothing was restored, because ${namespace} cannot be isolated: ${messageOf(cause)}`, { cause });
  }
}

/** Why an isolated copy cannot have the object. `contents` tell which host directories the copy has for itself. */
export function isolationObstacle(
  object: ComparedObject,
  { objects }: Pick<BackupContents, 'objects'>,
): string | undefined {
  const kind = kindOf(object);
  if (kind === 'NetworkPolicy') return `the policy ${policyName} replaces it`;
  if (!builtInVersion.test(String(object['apiVersion'])) || !(workloadKind.test(kind) || containedKind.test(kind)))
    return 'it could have an effect outside the copy';
  const pod = podSpecOf(object);
  const access = pod && nodeAccess(pod, objects.flatMap(hostDirectoriesOf));
  return access && `no network policy confines its ${access}`;
}

function nodeAccess(pod: PodSpec, ownDirectories: readonly string[]): string | undefined {
  const shared = (['hostNetwork', 'hostPID', 'hostIPC'] as const).find((field) => pod[field] === true);
  if (shared !== undefined) return shared;
  if (containersOf(pod).some(({ securityContext }) => securityContext?.privileged)) return 'privileged container';
  const isOwn = (path: string): boolean =>
    harmlessHostPath.test(path) || ownDirectories.some((own) => `${normalHostPath(path)}/`.startsWith(`${own}/`));
  const mounts = containersOf(pod).flatMap(({ volumeMounts = [] }) => volumeMounts);
  for (const { hostPath, ...volume } of pod.volumes ?? []) {
    const isWritten = mounts.some(({ name, readOnly }) => name === volume.name && readOnly !== true);
    // A read-only mount does not prevent a connection to a socket.
    const isOnlyRead = !isWritten && isHostDirectory(hostPath?.path) && !/Socket|Device/.test(hostPath.type ?? '');
    if (hostPath !== undefined && !isOnlyRead && !isOwn(hostPath.path))
      return `mount of the host path ${hostPath.path}`;
    if (Object.keys(volume).some((key) => !containedVolume.test(key))) return `volume ${volume.name}`;
  }
  return undefined;
}

/** Suspends a schedule, and gives up the ports and addresses that the source has on the nodes. */
export function isolatedObject(original: ComparedObject): ComparedObject {
  if (kindOf(original) === 'Service') return internalService(original);
  if (podSpecOf(original) === undefined) return original;
  const object = structuredClone(original);
  for (const port of containersOf(podSpecOf(object)).flatMap(({ ports = [] }) => ports))
    for (const field of ['hostIP', 'hostPort']) Reflect.deleteProperty(port, field);
  return kindOf(object) === 'CronJob' ? { ...object, spec: { ...specOf(object), suspend: true } } : object;
}

function internalService(object: ComparedObject): ComparedObject {
  const { metadata, spec } = object as unknown as Service;
  const { [staticAddressesAnnotation]: _addresses, ...annotations } = metadata.annotations ?? {};
  const isExternal = /^(?:allocateLoadBalancer|externalIPs|externalTraffic|healthCheckNodePort|loadBalancer)/;
  const internal = {
    ...Object.fromEntries(Object.entries(spec).filter(([field]) => !isExternal.test(field))),
    type: spec.type === 'ExternalName' ? spec.type : 'ClusterIP',
    ports: spec.ports?.map(({ nodePort: _nodePort, ...port }) => port),
  };
  return { ...object, metadata: { ...object.metadata, annotations }, spec: internal };
}

function podSpecOf(object: ComparedObject): PodSpec | undefined {
  const kind = kindOf(object);
  if (kind === 'Pod') return specOf(object) as unknown as PodSpec;
  if (kind !== 'ControllerRevision' && !workloadKind.test(kind)) return undefined;
  const owner = kind === 'ControllerRevision' ? ((object['data'] ?? {}) as ComparedObject) : object;
  const { jobTemplate, template } = specOf(owner) as Partial<CronJob['spec'] & NonNullable<JobSpec>>;
  return (jobTemplate?.spec?.template ?? template)?.spec;
}

type JobSpec = CronJob['spec']['jobTemplate']['spec'];

function containersOf(pod: PodSpec | undefined): PodSpec['containers'] {
  return [...(pod?.initContainers ?? []), ...(pod?.containers ?? [])];
}

interface Copy {
  readonly source: string;
  readonly into: string;
  readonly isIsolated: boolean;
}

/** What the user confirms for a copy: which of the written objects run, and what they can reach. */
export function copyLines(written: readonly ComparedObject[], { into, isIsolated, source }: Copy): readonly string[] {
  const workloads = written.flatMap((object) => {
    const activity = activityOf(object);
    return activity === undefined ? [] : `  ${kindOf(object).toLowerCase()}/${object.metadata.name} ${activity}`;
  });
  const list = workloads.length === 0 ? [] : [`Workloads of the copy ${into}:`, ...workloads];
  if (isIsolated)
    return [...list, `The pods of ${into} can connect only to each other. They can still look up DNS names.`];
  const warning = `Warning: these workloads have the settings and keys of ${source}, and can reach what it reaches, so they could send mail or charge cards. --isolate suspends their schedules and lets no connection leave the copy`;
  return workloads.length === 0 ? [] : [...list, warning];
}

function activityOf(object: ComparedObject): string | undefined {
  const kind = kindOf(object);
  if (!workloadKind.test(kind) || jobResultOf(object) !== undefined) return undefined;
  const { parallelism, replicas = parallelism ?? 1, schedule, suspend } = specOf(object);
  if (suspend === true) return 'will be suspended';
  if (kind === 'CronJob') return `will run on the schedule ${JSON.stringify(schedule)}`;
  if (kind === 'DaemonSet') return 'will run on its nodes';
  return replicas === 0 ? 'will have no pods' : `will run ${replicas} ${replicas === 1 ? 'pod' : 'pods'}`;
}
