import {
  hasDigest,
  hostnameLabel,
  missingDirectoriesAnnotation,
  missingDirectoriesValue,
  type Node,
  type NodeCondition,
  type NodeStatus,
  type NodeSystemInfo,
  type Taint,
} from '@berth/api';
import { agentWorkReasons } from '@berth/api/health';
import { statusImagesMax } from '@berth/api/images';
import type { ImageRecord } from '../engine/engine.ts';
import type { ResourceList } from './node-resources.ts';

export interface NodeFacts {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
  readonly providerId?: string | undefined;
  readonly taints: readonly Taint[];
  /** The most important address first. */
  readonly addresses: readonly string[];
  readonly capacity: ResourceList;
  readonly allocatable: ResourceList;
  readonly system: NodeSystemInfo;
  /** The engine's runtimes, which a RuntimeClass can name as its handler. */
  readonly runtimes: readonly string[];
  readonly recursiveReadOnlyRuntimes?: readonly string[];
}

/** A condition with the status True. Its message says what to do. */
export interface NodeProblem {
  readonly reason: string;
  readonly message: string;
  /** For the reason `DirectoryMissing`. */
  readonly directories?: readonly string[];
}

/** The reason and message of each condition while there is no problem. */
const healthyConditions = {
  MemoryPressure: { reason: 'HasSufficientMemory', message: 'the node has sufficient memory available' },
  DiskPressure: { reason: 'HasNoDiskPressure', message: 'the node has sufficient disk space available' },
  PIDPressure: { reason: 'HasSufficientPID', message: 'the node has sufficient process ids available' },
  FileSystemUnresponsive: { reason: 'FileSystemsAnswer', message: 'no file call has timed out recently' },
  VolumesUnavailable: {
    reason: 'VolumesPresent',
    message: 'no directory of a persistent volume is known to be missing',
  },
  OrphanedVolumes: { reason: 'NoOrphanedVolumes', message: 'no directory without a PersistentVolume is known' },
  CgroupControllersMissing: {
    reason: 'HasCgroupControllers',
    message: 'the container engine supports requests and limits',
  },
  NetworkUnavailable: {
    reason: agentWorkReasons.healthy as string,
    message: "no work on the node's network keeps failing",
  },
  AgentDegraded: { reason: agentWorkReasons.healthy as string, message: 'no other work of the agent keeps failing' },
} as const;

export type NodeProblems = { readonly [Type in keyof typeof healthyConditions]?: NodeProblem | undefined };

/** The facts that follow the engine and the devices. */
export type ChangingFacts = Pick<
  NodeFacts,
  'capacity' | 'allocatable' | 'system' | 'runtimes' | 'recursiveReadOnlyRuntimes'
>;

/** The parts of the node status that change at run time. */
export interface NodeHealth {
  readonly engineResponds: boolean;
  readonly isShuttingDown?: boolean;
  /** This process has not applied the network rules yet. */
  readonly isNetworkPending?: boolean;
  readonly problems: NodeProblems;
  readonly images: readonly ImageRecord[];
  /** These replace the facts from the agent's start. */
  readonly facts?: ChangingFacts | undefined;
  /** Absent while the agent does not listen there. */
  readonly kubeletPort?: number;
  /** Only while an interface has it, because statuses and public DNS send clients there. */
  readonly ipv6Address?: string | undefined;
  /** Describes the volume file system. */
  readonly fileSystem?: string | undefined;
}

/** The Node object as the agent describes it in its hello. */
export function describedNode(facts: NodeFacts, health: NodeHealth): Node {
  const missing = missingDirectoriesOf(health);
  const annotations = missing ? { ...facts.annotations, [missingDirectoriesAnnotation]: missing } : facts.annotations;
  return {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name: facts.name, labels: facts.labels, ...(annotations && { annotations }) },
    spec: {
      ...(facts.providerId !== undefined && { providerID: facts.providerId }),
      ...(facts.taints.length > 0 && { taints: facts.taints }),
    },
    status: nodeStatus(facts, health),
  };
}

/** The value of the annotation `berth.dev/missing-directories`. */
export function missingDirectoriesOf({ problems }: NodeHealth): string | undefined {
  const { directories } = problems.VolumesUnavailable ?? {};
  return directories && missingDirectoriesValue(directories);
}

export function nodeStatus(atStart: NodeFacts, health: NodeHealth): NodeStatus {
  const facts = { ...atStart, ...health.facts };
  return {
    capacity: facts.capacity,
    allocatable: facts.allocatable,
    addresses: [
      ...facts.addresses.concat(health.ipv6Address ?? []).map((address) => ({ type: 'InternalIP', address })),
      { type: 'Hostname', address: facts.labels[hostnameLabel] ?? facts.name },
    ],
    daemonEndpoints: { kubeletEndpoint: { Port: health.kubeletPort ?? 0 } },
    nodeInfo: facts.system,
    runtimeHandlers: facts.runtimes.map((name) => ({
      name,
      ...(facts.recursiveReadOnlyRuntimes?.includes(name) && { features: { recursiveReadOnlyMounts: true } }),
    })),
    features: { supplementalGroupsPolicy: true },
    declaredFeatures: [
      'InPlacePodLevelResourcesVerticalScaling',
      'InPlacePodVerticalScalingInitContainers',
      'RestartAllContainersOnContainerExits',
    ],
    images: health.images
      // The servers take a digest as the sign that a registry has the image.
      .map(({ isLocal, names, sizeBytes }) => ({
        names: isLocal ? names.filter((name) => !hasDigest(name)) : names,
        sizeBytes,
      }))
      .filter(({ names }) => names.length > 0)
      .toSorted((a, b) => b.sizeBytes - a.sizeBytes || byName(a.names[0] ?? '', b.names[0] ?? ''))
      .slice(0, statusImagesMax),
    conditions: nodeConditions(health),
  };
}

/** The engine lists images of equal size in any order; a status must not change for that. */
function byName(a: string, b: string): number {
  return a < b ? -1 : Number(a > b);
}

/** The servers set Ready while the session is up. The agent reports it only when the node cannot run pods. */
function nodeConditions({
  engineResponds,
  fileSystem,
  isNetworkPending,
  isShuttingDown,
  problems,
}: NodeHealth): readonly NodeCondition[] {
  const conditions = Object.entries(healthyConditions).flatMap(([type, healthy]): NodeCondition[] => {
    const problem = problems[type as keyof NodeProblems];
    // The servers keep an omitted condition, so a restart does not remove the taint.
    if (type === 'NetworkUnavailable' && isNetworkPending && problem === undefined) return [];
    const { message, reason } = problem ?? healthy;
    const note = type === 'VolumesUnavailable' && !problem && fileSystem ? `. The volumes are on ${fileSystem}` : '';
    return [{ type, status: problem === undefined ? 'False' : 'True', reason, message: message + note }];
  });
  if (isShuttingDown === true)
    return [
      ...conditions,
      { type: 'Ready', status: 'False', reason: 'NodeShutdown', message: 'node is shutting down' },
    ];
  if (engineResponds) return conditions;
  const message = 'the container engine is not responding';
  return [...conditions, { type: 'Ready', status: 'False', reason: 'EngineUnreachable', message }];
}
