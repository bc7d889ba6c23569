import { type Pod, resources, type Stored } from '@berth/api';
import type { ObjectCache } from '@berth/registry';
import type { agentV1 } from '@berth/wire';

/** Filters an agent's usage report to its own node and the containers of the pods bound to it. */
export function reportedUsage(
  cache: Pick<ObjectCache, 'of'>,
  nodeName: string,
  usage: agentV1.NodeUsage,
): agentV1.NodeUsage {
  const own = new Map(
    cache
      .of(resources.pods)
      .by('node', nodeName)
      .map((pod) => [pod.metadata.uid, pod]),
  );
  const pods = usage.pods.flatMap(({ containers, uid }) => {
    const pod = own.get(uid);
    if (pod === undefined) return [];
    // Ignore duplicate entries.
    own.delete(uid);
    const names = containerNames(pod);
    return [{ uid, containers: containers.filter(({ name }) => names.delete(name)) }];
  });
  return { ...usage, pods, series: validSeries(cache, nodeName, usage.series) };
}

/** The agent enforces the same limits. */
const seriesPerPodMax = 200;
const seriesPerNodeMax = 2_000;
const seriesTextMax = 512;
const metricName = /^[a-zA-Z_:][a-zA-Z0-9_:]*$/;

function validSeries(
  cache: Pick<ObjectCache, 'of'>,
  nodeName: string,
  reported: readonly agentV1.PodSeries[],
): agentV1.PodSeries[] {
  const waiting = new Set(
    cache
      .of(resources.pods)
      .by('node', nodeName)
      .map(({ metadata }) => metadata.uid),
  );
  let left = seriesPerNodeMax;
  return reported.flatMap(({ series, uid }) => {
    // Ignore duplicate entries.
    if (!waiting.delete(uid)) return [];
    const valid = series.slice(0, Math.min(left, seriesPerPodMax)).filter(isValid);
    left -= valid.length;
    return valid.length === 0 ? [] : [{ uid, series: valid }];
  });
}

function isValid({ labels, name, value }: agentV1.Series): boolean {
  return Number.isFinite(value) && metricName.test(name) && JSON.stringify([name, labels]).length <= seriesTextMax;
}

function containerNames({ spec }: Stored<Pod>): Set<string> {
  const { containers, ephemeralContainers = [], initContainers = [] } = spec;
  return new Set([...containers, ...initContainers, ...ephemeralContainers].map(({ name }) => name));
}
