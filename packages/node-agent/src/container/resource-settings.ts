import { type Container, cpuMillis, type Pod, qosClass, type ResourceRequirements, wholeAmount } from '@berth/api';
import type { ContainerLimits, ContainerResources } from '../engine/container-spec.ts';

/** Kernel's bounds: a container without a request gets the smallest weight, one with a tiny limit the smallest quota. */
const sharesMin = 2;
const sharesMax = 262_144;
const sharesPerCpu = 1024;
const quotaMicrosMin = 1000;
const periodMicros = 100_000;
/** Docker refuses less. */
const memoryBytesMin = 6 * 2 ** 20;

/** What the kernel is told to enforce; the mapping is the kubelet's. */
export function resourceSettings(pod: Pod, container: Container, nodeMemoryBytes: number): ContainerResources {
  return { ...containerLimits(pod, container), oomScoreAdjust: oomScoreAdjust(pod, container, nodeMemoryBytes) };
}

/** The part that can change while the container runs. Where it has no limit of its own, that of the pod counts. */
export function containerLimits(pod: Pod, { resources }: Container): ContainerLimits {
  return limitsOf({ ...resources, limits: { ...pod.spec.resources?.limits, ...resources?.limits } });
}

/** What the containers of a pod may use together; undefined where it does not say. */
export function groupLimits({ spec: { resources } }: Pod): ContainerLimits | undefined {
  const isSaid = Object.keys({ ...resources?.limits, ...resources?.requests }).length > 0;
  return isSaid ? limitsOf(resources ?? {}) : undefined;
}

/**
 * The engine limits containers, not pods, so the containers that run at the same time get equal parts of the pod's
 * limit. 0 means no limit.
 */
export function containerPidsMax({ spec: { containers, initContainers = [] } }: Pod, podPidsMax: number): number {
  const sidecars = initContainers.filter(({ restartPolicy }) => restartPolicy === 'Always').length;
  return podPidsMax === 0 ? 0 : Math.max(1, Math.floor(podPidsMax / (containers.length + sidecars)));
}

function limitsOf({ limits, requests }: ResourceRequirements): ContainerLimits {
  const [cpuLimit, memoryLimit] = [limits?.['cpu'], limits?.['memory']];
  const cpuRequest = requests?.['cpu'] ?? cpuLimit;
  const shares = cpuRequest === undefined ? 0 : Math.floor((cpuMillis(cpuRequest) * sharesPerCpu) / 1000);
  return {
    cpuShares: Math.min(sharesMax, Math.max(sharesMin, shares)),
    cpuQuotaMicros:
      cpuLimit === undefined ? 0 : atLeast(quotaMicrosMin, Math.floor((cpuMillis(cpuLimit) * periodMicros) / 1000)),
    memoryBytes: memoryLimit === undefined ? 0 : atLeast(memoryBytesMin, wholeAmount(memoryLimit)),
  };
}

/** 0 stays: it means no limit. */
function atLeast(least: number, limit: number): number {
  return limit === 0 ? 0 : Math.max(least, limit);
}

/**
 * Who goes first when memory runs out: whoever asked for nothing, then whoever asked for little. The kubelet protects Guaranteed pods with a
 * negative value; not every machine allows that, so here they stay at the kernel's neutral 0, below all others.
 */
function oomScoreAdjust(pod: Pod, container: Container, nodeMemoryBytes: number): number {
  const qos = pod.status?.qosClass ?? qosClass(pod.spec);
  if (qos === 'Guaranteed') return 0;
  if (qos === 'BestEffort') return 1000;
  const adjust = 1000 - Math.floor((1000 * requestedMemory(pod, container)) / nodeMemoryBytes);
  return Math.min(999, Math.max(3, adjust));
}

/** What the pod asks for beyond its containers is shared by them. */
function requestedMemory({ spec: { containers, resources } }: Pod, container: Container): number {
  const own = ({ resources: given }: Container): number => wholeAmount(given?.requests?.['memory'] ?? '0');
  const together = containers.reduce((sum, each) => sum + own(each), 0);
  const rest = wholeAmount(resources?.requests?.['memory'] ?? '0') - together;
  return own(container) + Math.max(0, rest) / containers.length;
}
