import {
  formatTime,
  type Node,
  type NodeMetrics,
  nodeMetrics,
  type ObjectMeta,
  type Pod,
  type PodMetrics,
  podMetrics,
  type Stored,
} from '@berth/api';
import type { ContainerUsage, PodUsage } from '@berth/controllers';
import type { UsageDirectory } from './usage-directory.ts';

type Directory = Pick<UsageDirectory, 'get'> & Partial<Pick<UsageDirectory, 'traffic'>>;

/** Undefined until the pod's node has reported its usage. */
export function usageOfPod(pod: Stored<Pod>, directory: Directory): PodUsage | undefined {
  const { metadata, spec } = pod;
  const known = directory.get(spec.nodeName ?? '');
  const containers = known?.pods.get(metadata.uid) ?? [];
  if (known === undefined || containers.length === 0) return undefined;
  const traffic = directory.traffic?.ofPod(pod);
  return {
    ...(traffic === undefined ? {} : { traffic }),
    takenAtMs: known.takenAtMs,
    windowMs: Math.min(...containers.map(({ usage }) => usage?.windowMs ?? 0)),
    containers: containers.map(({ name, probe, usage }) => ({
      name,
      cpuNanocores: usage?.cpuNanocores ?? 0,
      memoryBytes: usage?.memoryBytes ?? 0,
      ...(probe === undefined ? {} : { probe }),
    })),
  };
}

export function metricsOfPod(pod: Stored<Pod>, directory: Directory): PodMetrics | undefined {
  const usage = usageOfPod(pod, directory);
  if (usage === undefined) return undefined;
  const { containers, takenAtMs, windowMs } = usage;
  const { apiVersion, kind } = podMetrics;
  return {
    kind,
    apiVersion,
    metadata: metadataOf(pod.metadata, takenAtMs),
    ...measured(takenAtMs, windowMs),
    containers: containers.map(({ name, ...used }) => ({ name, usage: amounts(used) })),
  };
}

export function metricsOfNode(
  { metadata }: Stored<Node>,
  directory: Pick<UsageDirectory, 'get'>,
): NodeMetrics | undefined {
  const known = directory.get(metadata.name);
  if (known?.node === undefined) return undefined;
  const { apiVersion, kind } = nodeMetrics;
  return {
    kind,
    apiVersion,
    metadata: metadataOf(metadata, known.takenAtMs),
    ...measured(known.takenAtMs, known.node.windowMs),
    usage: amounts(known.node),
  };
}

function metadataOf({ labels, name, namespace }: Stored<Pod>['metadata'], takenAtMs: number): ObjectMeta {
  return {
    name,
    ...(namespace === undefined ? {} : { namespace }),
    creationTimestamp: formatTime(takenAtMs),
    ...(labels === undefined ? {} : { labels }),
  };
}

function measured(takenAtMs: number, windowMs: number): { readonly timestamp: string; readonly window: string } {
  return { timestamp: formatTime(takenAtMs), window: `${windowMs / 1_000}s` };
}

function amounts({
  cpuNanocores,
  memoryBytes,
}: Pick<ContainerUsage, 'cpuNanocores' | 'memoryBytes'>): Readonly<Record<string, string>> {
  return { cpu: `${cpuNanocores}n`, memory: `${Math.floor(memoryBytes / 1024)}Ki` };
}
