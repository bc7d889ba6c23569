import { type Pod, podClaims, resources, type Stored } from '@berth/api';
import type { ObjectCache } from '@berth/registry';
import type { agentV1 } from '@berth/wire';

/** Filters an agent's usage report to its own node and the containers and claims of the pods bound to it. */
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
  const pods = usage.pods.flatMap(({ activity, containers, uid }) => {
    const pod = own.get(uid);
    if (pod === undefined) return [];
    // Ignore duplicate entries.
    own.delete(uid);
    const names = containerNames(pod);
    const measured = { uid, containers: containers.filter(({ name }) => names.delete(name)) };
    return [activity === undefined ? measured : { ...measured, activity: withOwnClaims(activity, pod) }];
  });
  const ofNode = usage.activity === undefined ? {} : { activity: { ...usage.activity, volumes: [] } };
  return { ...usage, ...ofNode, pods, series: validSeries(cache, nodeName, usage.series) };
}

function withOwnClaims(activity: agentV1.Activity, pod: Stored<Pod>): agentV1.Activity {
  if (activity.volumes.length === 0) return activity;
  const claims = new Set(podClaims(pod).map(({ name }) => name));
  return { ...activity, volumes: activity.volumes.filter(({ claim }) => claims.delete(claim)) };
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
