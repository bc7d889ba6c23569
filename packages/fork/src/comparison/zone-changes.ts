import { isNodeReady, resources, zoneOfNode } from '@berth/api';
import { isPodReady } from '@berth/api/health';
import { proxyNodes } from '@berth/api/ingress';
import { counted, type Report } from '@berth/scenario';
import type { Fork } from '../fork/fork.ts';
import type { ClusterState } from './cluster-state.ts';
import { type Comparison, listed } from './comparison.ts';
import { placementQuestions } from './pod-replacement.ts';
import { addressOf, type RoutePair, routeResources, type ServedRoutes, servicesOf } from './served-routes.ts';
import { confinedSleepers } from './sleeping-workloads.ts';

/** A fork after the loss of a zone. */
export interface ZoneLoss {
  readonly report: Report;
  readonly routes: ServedRoutes;
}

export interface ZoneTrials {
  readonly fork: Fork;
  readonly routes: RoutePair;
  /** The workloads that the plan already fails for. */
  readonly failing: ReadonlySet<string>;
  /** Loses a zone on a new fork, without the steps or once they have settled. */
  lose(zone: string, moment: 'before' | 'after'): Promise<ZoneLoss>;
}

/** What the scheduler expects of the loss of one zone. */
interface Exposure {
  /** For each workload with pods that find no other node: how many of its pods are left. */
  readonly left: ReadonlyMap<string, number>;
  /** The addresses of the routes that keep no pod or no proxy. */
  readonly routes: ReadonlySet<string>;
}

/** Each zone takes two further forks. Other zones, and all of a larger cluster, are reported as not judged. */
const zonesMax = 3;
const zoneObjectsMax = 12_000;

const placementInputs = [resources.pods, resources.nodes, resources.persistentVolumes, resources.services].map(
  ({ resource }) => resource,
);

/** No workload or route may newly depend on one zone. The scheduler picks the zones for which a fork is worth its cost. */
export async function compareZones(comparison: Comparison, trials: ZoneTrials): Promise<void> {
  const { after, before } = comparison;
  const isSame = (resource: string): boolean => {
    const [old = [], now = []] = [before, after].map((state) => state.of(resource).list());
    return old.length === now.length && old.every((object, at) => object === now[at]);
  };
  if ([...placementInputs, ...routeResources].every(isSame)) return;
  const now = await exposuresOf(trials.fork, after, trials.routes.after);
  if (now.values().every(({ left, routes }) => left.size + routes.size === 0)) return;
  const old = await exposuresOf(trials.fork, before, trials.routes.before);
  const addresses = new Set(trials.routes.before.followed.map(({ request }) => addressOf(request)));
  const candidates = [...now].flatMap(([zone, exposure]) => {
    const workloads = endangered(comparison, zone, exposure, old).filter((id) => !trials.failing.has(id));
    const routes = [...exposure.routes].filter((address) => old.values().every((each) => !each.routes.has(address)));
    const served = routes.filter((address) => addresses.has(address));
    return workloads.length + served.length === 0 ? [] : { zone, workloads, routes: served };
  });
  const { nodes, pods } = trials.fork.state.source;
  const count = Math.min(zonesMax, Math.floor(zoneObjectsMax / (nodes + pods)));
  for (const candidate of candidates.slice(0, count)) {
    const losses = {
      after: await trials.lose(candidate.zone, 'after'),
      before: await trials.lose(candidate.zone, 'before'),
    };
    judgeLoss(comparison, candidate, losses);
  }
  const others = candidates.slice(count).map(({ zone }) => zone);
  if (others.length > 0)
    comparison.reachLimit(`the loss of ${listed(others)}, which the change may affect: use --lose each-zone`);
}

async function exposuresOf(
  fork: Fork,
  state: ClusterState,
  { followed }: ServedRoutes,
): Promise<ReadonlyMap<string, Exposure>> {
  const nodes = state.of(resources.nodes).list();
  const zones = [...Map.groupBy(nodes, zoneOfNode)].filter(([zone]) => zone !== '');
  const groups = zones.map(([, members]) => members.map(({ metadata }) => metadata.name));
  const stranded = await placementQuestions(fork, state).strandedBy(groups);
  const pods = new Map(
    state
      .of(resources.pods)
      .list()
      .map((pod) => [pod.metadata.uid, pod]),
  );
  const proxyZones = new Set(proxyNodes(nodes).filter(isNodeReady).map(zoneOfNode));
  const exposureOf = async (zone: string, uids: ReadonlySet<string>): Promise<Exposure> => {
    const left = new Map((await confinedSleepers(fork, state, zone)).map((id) => [id, 0]));
    for (const pod of uids.values().flatMap((uid) => [pods.get(uid) ?? []].flat())) {
      const workload = state.workloadOf(pod);
      if (workload !== undefined && !['Job', 'CronJob', 'DaemonSet'].includes(workload.object.kind))
        left.set(workload.id, (left.get(workload.id) ?? workload.pods.length) - 1);
    }
    const isLost = ({ name, namespace }: { readonly name: string; readonly namespace: string }): boolean => {
      const { selector } = state.of(resources.services).get(`${namespace}/${name}`)?.spec ?? {};
      const ready =
        selector === undefined ? [] : state.of(resources.pods).labelled(namespace, selector).filter(isPodReady);
      return ready.length > 0 && ready.every(({ metadata }) => uids.has(metadata.uid));
    };
    const hasAllProxies = proxyZones.size === 1 && proxyZones.has(zone);
    const lost =
      uids.size === 0 && !hasAllProxies
        ? []
        : followed.filter(
            ({ outcome }) => outcome.failure === undefined && (hasAllProxies || servicesOf(outcome).some(isLost)),
          );
    return { left, routes: new Set(lost.map(({ request }) => addressOf(request))) };
  };
  const exposures = new Map<string, Exposure>();
  for (const [at, [zone]] of zones.entries()) exposures.set(zone, await exposureOf(zone, new Set(stranded[at])));
  return exposures;
}

/** The existing workloads that would keep fewer pods than before. A new one that would keep none gets a note. */
function endangered(
  { before, notes }: Comparison,
  zone: string,
  { left }: Exposure,
  old: ReadonlyMap<string, Exposure>,
): readonly string[] {
  return [...left].flatMap(([id, count]) => {
    const workload = before.workloads.get(id);
    const earlier = workload?.isAsleep === true ? 1 : (workload?.pods.length ?? 0);
    if (earlier === 0 && count === 0)
      notes.add(`${id} depends on the zone ${zone}: its pods fit on no node of another zone`);
    const hadFatalZone = old.values().some((each) => each.left.get(id) === 0);
    const wasShort = old.get(zone)?.left.has(id) === true;
    return !hadFatalZone && count < earlier && (count === 0 || !wasShort) ? id : [];
  });
}

function judgeLoss(
  comparison: Comparison,
  {
    routes,
    workloads,
    zone,
  }: { readonly zone: string; readonly workloads: readonly string[]; readonly routes: readonly string[] },
  { after, before }: Readonly<Record<'before' | 'after', ZoneLoss>>,
): void {
  const missingIn = ({ workloads: all }: Report): number =>
    all.reduce((sum, { desired, readyAtEnd }) => sum + Math.max(0, desired - readyAtEnd), 0);
  // When capacity was already short, chance decides which workload lacks it.
  const isWorse = missingIn(after.report) > missingIn(before.report);
  const fatal = after.report.workloads.filter(({ desired, id, readyAtEnd }) => {
    if (!workloads.includes(id) || readyAtEnd >= desired) return false;
    const old = before.report.workloads.find((each) => each.id === id);
    if (readyAtEnd === 0) return old?.readyAtEnd !== 0 || old.desired === 0;
    return isWorse && old?.openSinceMs === undefined && readyAtEnd < (old?.readyAtEnd ?? desired);
  });
  const lost = after.routes.followed.filter(
    ({ outcome, request }) =>
      routes.includes(addressOf(request)) && outcome.failure && !before.routes.outcomes.of(request).failure,
  );
  const add = (id: string, subject: string, what: string, why: string | undefined): void => {
    const message = `${what} would no longer survive the loss of the zone ${zone}: ${why}`;
    comparison.add('zonesSurvivable', { id: `zone:${id}`, subject, message, severity: 'failure' });
  };
  for (const { causes, desired, id, pending, readyAtEnd } of fatal)
    add(
      id,
      id,
      id,
      `it would have ${readyAtEnd} of ${counted(desired, 'pod')} ready; ${pending[0]?.message ?? causes[0] ?? 'no pod is replaced'}`,
    );
  for (const { outcome, request } of fatal.some(({ readyAtEnd }) => readyAtEnd === 0) ? [] : lost) {
    const { kind, name, namespace } = request.source;
    add(
      addressOf(request),
      `${kind.toLowerCase()}/${namespace}/${name}`,
      `the route ${addressOf(request)}`,
      outcome.failure?.message,
    );
  }
}
