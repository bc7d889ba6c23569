import {
  type Container,
  cpuMillis,
  type Pod,
  podAmounts,
  qosClass,
  type ResourceRequirements,
  wholeAmount,
} from '@berth/api';
import type { ContainerLimits, ContainerResources, ContainerSpec } from '../engine/container-spec.ts';
import type { CgroupFeature } from '../engine/engine.ts';

/** Kernel limits. A container without a request gets the minimum weight, and a tiny limit gets the minimum quota. */
const sharesMin = 2;
const sharesMax = 262_144;
const sharesPerCpu = 1024;
const quotaMicrosMin = 1000;
const periodMicros = 100_000;
/** Docker rejects lower limits. */
const memoryBytesMin = 6 * 2 ** 20;
/** The soft and hard limit of open files. Engines differ: newer ones give a soft limit of 1,024. */
const openFilesDefault = 1_048_576;

/** The highest value. The kernel adds a thousandth of the machine's memory to the use of a process for each point. */
export const copyOomScoreAdjust = 1000;
/** A process of another pod is killed before a copy only if it is larger by half of the machine's memory. */
const bestEffortOomScoreAdjust = 500;

/** The cgroup settings of a container, mapped as the kubelet does. */
export function resourceSettings(pod: Pod, container: Container, nodeMemoryBytes: number): ContainerResources {
  return { ...containerLimits(pod, container), oomScoreAdjust: oomScoreAdjust(pod, container, nodeMemoryBytes) };
}

/** The settings that can change while the container runs. Missing container limits default to the pod's. */
export function containerLimits(pod: Pod, { resources }: Container): ContainerLimits {
  return limitsOf({ ...resources, limits: { ...pod.spec.resources?.limits, ...resources?.limits } });
}

/** The pod-level limits. Undefined if the pod sets no pod-level resources. */
export function podCgroupLimits({ spec: { resources } }: Pod): ContainerLimits | undefined {
  const isSet = Object.keys({ ...resources?.limits, ...resources?.requests }).length > 0;
  return isSet ? limitsOf(resources ?? {}) : undefined;
}

/** The limits as an engine keeps them that drops some. */
export function enforceable(limits: ContainerLimits, unenforced: readonly CgroupFeature[]): ContainerLimits {
  return {
    cpuShares: unenforced.includes('cpu-requests') ? 0 : limits.cpuShares,
    cpuQuotaMicros: unenforced.includes('cpu-limits') ? 0 : limits.cpuQuotaMicros,
    memoryBytes: unenforced.includes('memory-limits') ? 0 : limits.memoryBytes,
  };
}

/** The features that the pod or one of its containers asks for, among those given. */
export function featuresUsedBy({ spec }: Pod, features: readonly CgroupFeature[]): readonly CgroupFeature[] {
  const isSet = (part: 'limits' | 'requests', name: string) => (podAmounts(spec, part).get(name)?.nanos ?? 0n) > 0n;
  return features.filter(
    (feature) =>
      (feature === 'cpu-requests' && isSet('requests', 'cpu')) ||
      (feature === 'cpu-limits' && isSet('limits', 'cpu')) ||
      (feature === 'memory-limits' && isSet('limits', 'memory')),
  );
}

/** Never above the engine's hard limit, because the container could then fail to start. */
export function defaultUlimits(openFilesMax: number | undefined): NonNullable<ContainerSpec['ulimits']> {
  if (openFilesMax === undefined) return {};
  const limit = Math.min(openFilesDefault, openFilesMax);
  return { nofile: { soft: limit, hard: limit } };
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

/** Leaves 0 unchanged, because it means no limit. */
function atLeast(least: number, limit: number): number {
  return limit === 0 ? 0 : Math.max(least, limit);
}

/**
 * The OOM killer picks BestEffort containers first, then those with small requests. The kubelet gives Guaranteed pods a
 * negative value. Not every host allows that, so here they get 0, which is still below all other pods. The other values
 * are those of the kubelet minus 500, so that copies rank above them.
 */
function oomScoreAdjust(pod: Pod, container: Container, nodeMemoryBytes: number): number {
  const qos = pod.status?.qosClass ?? qosClass(pod.spec);
  if (qos === 'Guaranteed') return 0;
  if (qos === 'BestEffort') return bestEffortOomScoreAdjust;
  const adjust = bestEffortOomScoreAdjust - Math.floor((1000 * requestedMemory(pod, container)) / nodeMemoryBytes);
  return Math.min(bestEffortOomScoreAdjust - 1, Math.max(3, adjust));
}

/** The part of the pod's request that exceeds its containers' requests is divided equally among them. */
function requestedMemory({ spec: { containers, resources } }: Pod, container: Container): number {
  const own = ({ resources: given }: Container): number => wholeAmount(given?.requests?.['memory'] ?? '0');
  const together = containers.reduce((sum, each) => sum + own(each), 0);
  const rest = wholeAmount(resources?.requests?.['memory'] ?? '0') - together;
  return own(container) + Math.max(0, rest) / containers.length;
}
