import { resources, zoneLabel } from '@berth/api';
import { isAborted as hasAbortMark } from '@berth/api/rollout';
import { agentParts } from '@berth/node-agent';
import type { Cluster } from '../hosts/cluster.ts';
import { failingRelease } from '../scenario/scenario.ts';
import type { Observer } from './observer.ts';
import type { StoredPod, StoredState } from './stored-state.ts';

const isFailing = ({ spec }: Pick<StoredPod, 'spec'>): boolean =>
  spec.containers[0]?.image === `app:${failingRelease.version}`;

/** Checks the zones of a failing release, and its share in the endpoints that each node would choose. */
export function startCanaryChecks(cluster: Cluster, observer: Observer): Disposable {
  const checks = new DisposableStack();
  const { scenario, virtual } = cluster.environment;
  const [workload] = scenario.steps.flatMap((step) =>
    'change' in step && step.change.kind === 'fail-release' ? step.change.workload : [],
  );
  if (workload === undefined) return checks;
  const { fail, faults, state } = observer;
  const visited = new Set<string>();
  /** A zone that has had no schedulable node may be skipped. */
  const skippable = new Set<string>();
  /** Whether all pods that have had the address belong to the failing release. */
  const addresses = new Map<string, boolean>();
  let abortedMs: number | undefined;
  const follow = (): void => {
    const pods = state.podsOf(workload);
    const sets = state.of(resources.replicaSets).labelled(workload.namespace, { app: workload.name });
    for (const zone of closedZones(state)) skippable.add(zone);
    for (const pod of pods) {
      const zone = state.of(resources.nodes).get(pod.spec.nodeName ?? '')?.metadata.labels?.[zoneLabel];
      if (isFailing(pod) && zone !== undefined) visited.add(zone);
      const ip = pod.status?.podIP ?? '';
      addresses.set(ip, isFailing(pod) && addresses.get(ip) !== false);
    }
    if (visited.difference(skippable).size > 1)
      fail(24, `the failing release has run in ${[...visited].join(' and ')}`);
    if (sets.some(hasAbortMark)) abortedMs ??= virtual.nowMs;
  };
  const checkShares = (): void => {
    for (const { host, running } of workload.canary ? cluster.nodes : []) {
      const service = running?.network.table?.services.find(({ name }) => name === workload.name);
      const [offer] = service === undefined ? [] : agentParts.offersOf(service);
      if (running === undefined || offer === undefined) continue;
      const reach = running.reach.current;
      const isBad = ({ ip }: { readonly ip: string }): boolean => addresses.get(ip) === true;
      const hasStable = offer.endpoints.some(
        (each) =>
          !isBad(each) &&
          each.share === undefined &&
          !reach.unreachableNodes.has(each.nodeName ?? '') &&
          !reach.unreadyPods.has(each.ip),
      );
      const choice = agentParts.chooseEndpoints(offer, reach);
      const percent = (choice.parts ?? [{ ...choice, fraction: 1 }]).reduce(
        (sum, { fraction, preferred }) =>
          sum + (100 * fraction * preferred.filter(isBad).length) / (preferred.length || 1),
        0,
      );
      const isAborted = abortedMs !== undefined && faults.isKnown(abortedMs) && faults.isQuiet([host.name]);
      const max = isAborted ? 0 : hasStable ? failingRelease.percent : 100;
      if (percent > max + 1e-6)
        fail(24, `${host.name} sends ${percent}% to the failing release, which may get ${max}%`);
      if (offer.endpoints.some(({ share }) => share === 0)) fail(24, `${host.name} may use a revision at 0%`);
    }
  };
  checks.use(observer.onCommit(follow));
  checks.use(virtual.timers.every(20, checkShares));
  return checks;
}

function closedZones(state: StoredState): readonly string[] {
  const zones = Map.groupBy(state.of(resources.nodes).list(), ({ metadata }) => metadata.labels?.[zoneLabel] ?? '');
  return [...zones].flatMap(([zone, nodes]) =>
    nodes.every(({ spec }) => spec.unschedulable === true || (spec.taints ?? []).length > 0) ? zone : [],
  );
}
