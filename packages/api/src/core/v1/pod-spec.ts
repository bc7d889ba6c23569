import { required } from '../../schema/field.ts';
import { flag, int32, int64, list, nested, quantityMap, text, textMap } from '../../schema/field-builder.ts';
import { atomicList, mergedBy, notSupported } from '../../schema/field-options.ts';
import type { Int64 } from '../../schema/int64.ts';
import { type Message, message } from '../../schema/message.ts';
import { dnsLabel, dnsSubdomain, qualifiedName } from '../../schema/text-formats.ts';
import { type Container, container } from './container.ts';
import { type ResourceRequirements, resourceRequirements } from './container-resources.ts';
import { type EphemeralContainer, ephemeralContainer } from './ephemeral-container.ts';
import { type LocalObjectReference, localObjectReference } from './object-reference.ts';
import { type Affinity, affinity } from './pod-affinity.ts';
import { fillPodSpec } from './pod-defaults.ts';
import { type HostAlias, hostAlias, type PodDNSConfig, podDNSConfig } from './pod-dns.ts';
import { checkPodSpec } from './pod-spec-validation.ts';
import { warnOfPodSpec } from './pod-warnings.ts';
import { type PodSecurityContext, podSecurityContext } from './security-context.ts';
import { type Toleration, toleration } from './taint.ts';
import { type TopologySpreadConstraint, topologySpreadConstraint } from './topology-spread.ts';
import { type Volume, volume } from './volume.ts';

export interface PodReadinessGate {
  readonly conditionType: string;
}

const podReadinessGate: Message<PodReadinessGate> = message({
  name: 'core.v1.PodReadinessGate',
  description: 'A condition that must be true before the pod counts as ready.',
  fields: {
    conditionType: required(text(1, 'Type of the condition.', { format: qualifiedName })),
  },
});

export interface PodSchedulingGate {
  readonly name: string;
}

const podSchedulingGate: Message<PodSchedulingGate> = message({
  name: 'core.v1.PodSchedulingGate',
  description: 'A gate that blocks the scheduling of a pod until it is removed.',
  fields: {
    name: required(text(1, 'The name of the gate.', { format: qualifiedName })),
  },
});

export interface PodOS {
  readonly name: string;
}

const podOS: Message<PodOS> = message({
  name: 'core.v1.PodOS',
  description: 'The operating system of a pod.',
  fields: {
    name: required(text(1, 'The name of the operating system.', { values: ['linux', 'windows'] })),
  },
});

export interface PodResourceClaim {
  readonly name: string;
  readonly resourceClaimName?: string;
  readonly resourceClaimTemplateName?: string;
}

const podResourceClaim: Message<PodResourceClaim> = message({
  name: 'core.v1.PodResourceClaim',
  description: 'A reference to a ResourceClaim for devices.',
  fields: {
    name: required(text(1, 'The name of the claim within the pod.', { format: dnsLabel })),
    resourceClaimName: text(3, 'The name of an existing ResourceClaim.', { keepZero: true }),
    resourceClaimTemplateName: text(4, 'The name of the ResourceClaimTemplate from which a claim is created.', {
      keepZero: true,
    }),
  },
});

interface PodSchedulingGroup {
  readonly podGroupName: string;
}

const podSchedulingGroup: Message<PodSchedulingGroup> = message({
  name: 'core.v1.PodSchedulingGroup',
  description: 'Names the group of a pod.',
  fields: { podGroupName: required(text(1, "A PodGroup in the pod's namespace.", { format: dnsSubdomain })) },
});

export interface PodSpec {
  readonly volumes?: readonly Volume[];
  readonly containers: readonly Container[];
  readonly restartPolicy?: string;
  readonly terminationGracePeriodSeconds?: Int64;
  readonly activeDeadlineSeconds?: number;
  readonly dnsPolicy?: string;
  readonly nodeSelector?: Readonly<Record<string, string>>;
  readonly serviceAccountName?: string;
  readonly serviceAccount?: string;
  readonly nodeName?: string;
  readonly hostNetwork?: boolean;
  readonly hostPID?: boolean;
  readonly hostIPC?: boolean;
  readonly securityContext?: PodSecurityContext;
  readonly imagePullSecrets?: readonly LocalObjectReference[];
  readonly hostname?: string;
  readonly subdomain?: string;
  readonly affinity?: Affinity;
  readonly schedulerName?: string;
  readonly initContainers?: readonly Container[];
  readonly automountServiceAccountToken?: boolean;
  readonly tolerations?: readonly Toleration[];
  readonly hostAliases?: readonly HostAlias[];
  readonly priorityClassName?: string;
  readonly priority?: number;
  readonly dnsConfig?: PodDNSConfig;
  readonly shareProcessNamespace?: boolean;
  readonly readinessGates?: readonly PodReadinessGate[];
  readonly runtimeClassName?: string;
  readonly enableServiceLinks?: boolean;
  readonly preemptionPolicy?: string;
  readonly overhead?: Readonly<Record<string, string>>;
  readonly topologySpreadConstraints?: readonly TopologySpreadConstraint[];
  readonly ephemeralContainers?: readonly EphemeralContainer[];
  readonly setHostnameAsFQDN?: boolean;
  readonly hostnameOverride?: string;
  readonly schedulingGroup?: PodSchedulingGroup;
  readonly os?: PodOS;
  readonly hostUsers?: boolean;
  readonly schedulingGates?: readonly PodSchedulingGate[];
  readonly resourceClaims?: readonly PodResourceClaim[];
  readonly resources?: ResourceRequirements;
}

export const podSpec: Message<PodSpec> = message({
  name: 'core.v1.PodSpec',
  description: 'The desired state of a pod.',
  fields: {
    volumes: list(1, 'The volumes that containers can mount.', volume, {
      ...mergedBy('name'),
      patchStrategy: 'merge,retainKeys',
      unique: 'name',
    }),
    containers: required(list(2, 'The containers of the pod. At least one is required.', container, mergedBy('name'))),
    restartPolicy: text(3, 'Whether containers are restarted after they exit.', {
      default: 'Always',
      values: ['Always', 'OnFailure', 'Never'],
    }),
    terminationGracePeriodSeconds: int64(4, 'Seconds between the stop signal and SIGKILL.', {
      keepZero: true,
      default: 30,
    }),
    activeDeadlineSeconds: int64(
      5,
      'Seconds after its start at which a pod that is still running is stopped and fails.',
      {
        keepZero: true,
        min: 1,
        max: 2147483647,
      },
    ),
    dnsPolicy: text(6, 'The DNS policy of the pod.', {
      default: 'ClusterFirst',
      values: ['ClusterFirstWithHostNet', 'ClusterFirst', 'Default', 'None'],
    }),
    nodeSelector: textMap(7, 'Labels that the node must have.', { atomic: true }),
    serviceAccountName: text(8, 'The ServiceAccount that the pod runs as.', { format: dnsSubdomain }),
    serviceAccount: text(9, 'Deprecated alias of serviceAccountName.'),
    nodeName: text(10, 'The node that runs the pod. Set by the scheduler, or manually to bypass it.', {
      format: dnsSubdomain,
    }),
    hostNetwork: flag(11, "Whether the pod uses the node's network namespace."),
    hostPID: flag(12, "Whether the pod uses the node's PID namespace."),
    hostIPC: flag(13, "Whether the pod uses the node's IPC namespace."),
    securityContext: nested(14, 'Security settings for all containers.', podSecurityContext, { default: {} }),
    imagePullSecrets: list(15, 'Secrets with credentials for pulling images.', localObjectReference, mergedBy('name')),
    hostname: text(16, 'The host name of the pod. Defaults to its name.', { format: dnsLabel }),
    subdomain: text(
      17,
      'With a headless service of this name, the pod gets the DNS name hostname.subdomain.namespace.svc.DOMAIN.',
      { format: dnsLabel },
    ),
    affinity: nested(18, 'Node affinity, pod affinity and pod anti-affinity rules.', affinity),
    schedulerName: text(19, 'The scheduler that schedules the pod.', { default: 'default-scheduler' }),
    initContainers: list(
      20,
      'Containers that run to completion, in order, before the other containers start.',
      container,
      mergedBy('name'),
    ),
    automountServiceAccountToken: flag(21, 'Whether a token of the service account is mounted.', { keepZero: true }),
    tolerations: list(22, 'The node taints that the pod tolerates.', toleration, atomicList),
    hostAliases: list(23, "Additional entries for the pod's /etc/hosts.", hostAlias, mergedBy('ip')),
    priorityClassName: text(24, 'The PriorityClass of the pod.', { format: dnsSubdomain }),
    priority: int32(25, 'Pods with a higher priority are scheduled first and can preempt others. Set by the server.', {
      keepZero: true,
    }),
    dnsConfig: nested(26, 'DNS settings in addition to those from dnsPolicy.', podDNSConfig),
    shareProcessNamespace: flag(27, 'Whether the containers share one PID namespace.', { keepZero: true }),
    readinessGates: list(
      28,
      'Additional conditions that must be true for the pod to be ready.',
      podReadinessGate,
      atomicList,
    ),
    runtimeClassName: text(29, 'The RuntimeClass that selects the container runtime.', {
      keepZero: true,
      format: dnsSubdomain,
    }),
    enableServiceLinks: flag(30, 'Whether containers get environment variables that describe services.', {
      keepZero: true,
    }),
    preemptionPolicy: text(31, 'Whether the pod can preempt pods with a lower priority.', {
      keepZero: true,
      values: ['Never', 'PreemptLowerPriority'],
    }),
    overhead: quantityMap(32, 'Resources that the pod uses in addition to its containers. Set from its RuntimeClass.'),
    topologySpreadConstraints: list(33, 'How pods are spread across topology domains.', topologySpreadConstraint, {
      listType: 'map',
      mapKeys: ['topologyKey', 'whenUnsatisfiable'],
      patchStrategy: 'merge',
      mergeKey: 'topologyKey',
    }),
    ephemeralContainers: list(34, 'Containers added for debugging.', ephemeralContainer, mergedBy('name')),
    setHostnameAsFQDN: flag(35, 'Whether the host name is the fully qualified domain name.', {
      keepZero: true,
    }),
    os: nested(36, 'The operating system that the pod needs.', podOS),
    hostUsers: flag(37, 'If false, the pod runs in its own user namespace.', { keepZero: true }),
    schedulingGates: list(38, 'The pod is not scheduled until all gates are removed.', podSchedulingGate, {
      ...mergedBy('name'),
      unique: 'name',
    }),
    resourceClaims: list(39, 'The ResourceClaims that the pod needs.', podResourceClaim, {
      ...mergedBy('name'),
      patchStrategy: 'merge,retainKeys',
      unsupported: notSupported('resource claims'),
    }),
    resources: nested(40, 'Pod-level requests and limits, shared by all containers.', resourceRequirements),
    hostnameOverride: text(
      41,
      'The host name that the pod sees, in place of hostname and subdomain. It gets no DNS record.',
      { keepZero: true },
    ),
    schedulingGroup: nested(43, 'The group with which the pod is scheduled.', podSchedulingGroup),
  },
  fill: fillPodSpec,
  check: checkPodSpec,
  warn: warnOfPodSpec,
});
