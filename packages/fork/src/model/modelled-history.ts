import { type Pod, podClaims, resources, type Stored, wholeAmount } from '@berth/api';
import type { RouteTraffic } from '@berth/api/ingress';
import { canaryStateOf, canaryWeight } from '@berth/api/rollout';
import { type Core, type KnownUsage, type RouteBackend, UsageHistory } from '@berth/control-plane';
import { controllerOf } from '@berth/scenario';
import { fractionOf, type ModelledUsage } from './modelled-usage.ts';
import { workloadKeyOf } from './pod-times.ts';

export interface ModelledHistoryOptions {
  readonly core: Core;
  readonly usage: ModelledUsage;
  /** Whether to invent network, volume and route figures. A fork has none of them. */
  readonly isInvented: boolean;
  /** Where the latest jump of the clock ends. Steps that have expired by then are skipped. */
  jumpEndMs(): number;
}

type Activity = NonNullable<NonNullable<KnownUsage['activity']>['node']>;

/** The invented traffic is proportional to CPU time, so it follows the same wave. */
const bytesPerCpuSecond = 400_000;
const requestsPerPodSecond = 12;
const trafficWindowMs = 30_000;
/** Slightly more than the history keeps. */
const keptMs = 62 * 60_000;

/** The usage history of a fork that is served. A plan has none. */
export function openModelledHistory({ core, isInvented, jumpEndMs, usage }: ModelledHistoryOptions): UsageHistory {
  const { cache, registry, world } = core;
  return new UsageHistory({
    cache,
    world,
    kinds: registry.kinds,
    isSimulated: true,
    shouldSample: () => world.clock.wallMs() >= jumpEndMs() - keptMs,
    usageOf(nodeName, atMs) {
      const measured = usage.measure(nodeName, atMs);
      return measured === undefined || !isInvented ? measured : withActivity(core, nodeName, measured);
    },
    trafficOf: (backends, atMs) => (isInvented ? backends.flatMap((each) => trafficOf(core, each, atMs)) : undefined),
  });
}

function withActivity({ cache }: Core, nodeName: string, usage: KnownUsage): KnownUsage {
  const activityOf = (cpuNanocores: number, volumes: Activity['volumes']): Activity => {
    const bytes = (cpuNanocores / 1e9) * bytesPerCpuSecond;
    return { cpuNanocores, receiveBytesPerSecond: 0.4 * bytes, transmitBytesPerSecond: bytes, volumes };
  };
  const pods = new Map<string, Activity>();
  for (const pod of usage.pods.size === 0 ? [] : cache.of(resources.pods).by('node', nodeName)) {
    const containers = usage.pods.get(pod.metadata.uid) ?? [];
    if (containers.length === 0) continue;
    const cpuNanocores = containers.reduce((sum, each) => sum + (each.usage?.cpuNanocores ?? 0), 0);
    pods.set(pod.metadata.uid, activityOf(cpuNanocores, volumesOf(cache, pod, usage.takenAtMs)));
  }
  return { ...usage, activity: { node: activityOf(usage.node?.cpuNanocores ?? 0, []), pods } };
}

/** A volume grows for six hours and is then compacted. */
function volumesOf(cache: Core['cache'], pod: Stored<Pod>, atMs: number): Activity['volumes'] {
  return podClaims(pod).flatMap(({ name: claim }) => {
    const key = `${pod.metadata.namespace}/${claim}`;
    const size = cache.of(resources.persistentVolumeClaims).get(key)?.status?.capacity?.['storage'];
    if (size === undefined) return [];
    const [capacityBytes, own] = [wholeAmount(size), fractionOf(key)];
    const share = 0.25 + 0.3 * own + 0.15 * ((atMs / 21_600_000 + own) % 1);
    return [{ claim, capacityBytes, usedBytes: Math.round(capacityBytes * share) }];
  });
}

/** Each ready pod gets requests. Without one, the proxy responds with errors. */
function trafficOf({ cache }: Core, { service, source }: RouteBackend, atMs: number): RouteTraffic[] {
  if (service === undefined) return [];
  const { name, namespace } = service;
  const selector = cache.of(resources.services).get(`${namespace}/${name}`)?.spec.selector;
  const ready = (selector === undefined ? [] : cache.of(resources.pods).labelled(namespace, selector)).filter(
    ({ status }) => status?.conditions?.some((each) => each.type === 'Ready' && each.status === 'True'),
  );
  const [first] = ready;
  const own = fractionOf(first === undefined ? name : workloadKeyOf(first));
  const load = 1 + 0.3 * Math.sin(2 * Math.PI * (atMs / 1_200_000 + own));
  const noise = fractionOf(`${atMs} ${source.name} ${name}`);
  const perPod = (requestsPerPodSecond * load * (0.95 + 0.1 * noise) * trafficWindowMs) / 1000;
  const sets = ready.map((pod) => cache.of(resources.replicaSets).get(`${namespace}/${controllerOf(pod)?.name}`));
  const canary = sets.find((set) => canaryStateOf(set)?.phase === 'steps');
  const share = (canaryWeight(canary) ?? 0) / 100;
  const count = Math.max(1, sets.filter((set) => canary === undefined || set !== canary).length);
  const rowOf = (revision: string, fraction: number): RouteTraffic => {
    const requests = Math.round(count * perPod * fraction);
    return {
      ...{ kind: source.kind, namespace: source.namespace, route: source.name },
      ...{ serviceNamespace: namespace, service: name, pod: first?.metadata.name ?? '', revision },
      requests,
      errors: first === undefined ? requests : Math.round(requests * 0.004 * noise ** 4),
      responseMs: first === undefined ? 0 : requests * (15 + 30 * own) * load * (0.9 + 0.2 * noise),
      windowMs: trafficWindowMs,
    };
  };
  return [
    rowOf(canaryStateOf(canary)?.stable ?? '', 1 - share),
    ...(canary ? [rowOf(canary.metadata.name, share)] : []),
  ];
}
