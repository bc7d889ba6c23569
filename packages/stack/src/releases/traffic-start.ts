// Decides at the end of a release whether its requests are watched, and whether errors may withdraw it.
import { deepEqual, type Service } from '@berth/api';
import { ApiFailure } from '@berth/api/basics';
import { type RequestList, requestsPath } from '@berth/api/requests';
import type { TrafficWatch } from '@berth/api/stack';
import { serversLack } from '@berth/client';
import { isIdle, type StackService, serviceLabel, templateOf } from '@berth/compose';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { isRolledOut } from '../cluster/service-state.ts';
import { type LiveService, liveServices } from '../cluster/stack-view.ts';
import { writtenData } from '../planning/stack-transition.ts';
import { stackReleases } from '../records/release-history.ts';
import type { Release } from '../records/release-records.ts';
import { workloadsOf } from '../records/release-results.ts';
import { hostRoutes } from './host-verdicts.ts';
import type { ReleaseRequest } from './release-request.ts';
import type { ReleaseRun } from './release-run.ts';
import { dataObstacle, imagesOf, isStartedBy } from './safe-reverts.ts';

const nameOf = ({ workload }: StackService): string => workload.metadata.name ?? '';

/** Undefined for a release that is not watched. A rollback is not, so one withdrawal never follows another. */
export async function beginWatch({ context, request, status }: ReleaseRun): Promise<TrafficWatch | undefined> {
  const { plan } = request;
  const started = plan.services.filter((each) => isStartedBy(request, each));
  if (plan.returnsTo !== undefined || plan.returnsData || started.length === 0) return undefined;
  if (hostRoutes(plan.members).length === 0 || (await serversLack(context.client, 'trafficWatches'))) return undefined;
  const log = await logState(context);
  if (log === undefined) return undefined;
  const all = await stackReleases(context, { dryRun: true });
  const own = all.find(({ number }) => number === status.release);
  const earlier = all.findLast(
    ({ isWithdrawn, number, result }) => number < (own?.number ?? 0) && result === 'served' && !isWithdrawn,
  );
  if (own?.time === undefined || earlier === undefined) return undefined;
  const traffic = { earlierRelease: earlier.number, changedAt: own.time };
  if (log.problem !== undefined) return { ...traffic, state: 'NotJudged', message: log.problem };
  const live = await liveServices(context, plan.services);
  const obstacle = withdrawalObstacle(request, live, all.slice(all.indexOf(earlier)));
  const lasts = (name: string): boolean => {
    const kind = live.get(name)?.workload.kind;
    return (kind === 'Deployment' || kind === 'DaemonSet') && !own.oneOff.includes(name);
  };
  const startedServices = started.map(nameOf).filter(lasts);
  const keptServices = [...plan.live]
    .flatMap(([name, service]) => (isRolledOut(service) && !startedServices.includes(name) ? name : []))
    .filter(lasts);
  const unjudgedBackends = plan.shared
    .filter((each): each is Service => each.kind === 'Service')
    .filter(({ spec }) => status.unjudgedServices?.includes(spec.selector?.[serviceLabel] ?? ''))
    .map(({ metadata }) => metadata.name ?? '');
  return {
    ...traffic,
    state: 'Watching',
    startedServices,
    keptServices,
    unjudgedBackends,
    ...(obstacle && { obstacle }),
  };
}

/** Undefined for a cluster without proxies of its own, such as a modelled one. */
async function logState(context: DeployContext): Promise<{ readonly problem?: string } | undefined> {
  const { client, namespace, stack } = context;
  const request = { path: requestsPath(namespace, 'records'), query: { stack, since: '1s', limit: 0 } };
  try {
    return (await client.json<RequestList>(request)).isOff ? { problem: 'the request log is off' } : {};
  } catch (error) {
    if (!(error instanceof ApiFailure)) throw error;
    if (error.code === 404) return undefined;
    return error.code === 403 ? { problem: `its requests cannot be read: ${error.message}` } : {};
  }
}

/** `releases` begins with the one to which the stack would return, and ends with this one. */
function withdrawalObstacle(
  request: ReleaseRequest,
  live: ReadonlyMap<string, LiveService>,
  [earlier, ...later]: readonly Release[],
): string | undefined {
  const started = request.plan.services.filter((each) => isStartedBy(request, each));
  const held = started.find(({ failureAction }) => failureAction !== undefined);
  if (held !== undefined) return `${held.name} has "failure_action: ${held.failureAction}"`;
  if (request.details?.rehearsal?.rollback === 'works') return undefined;
  const own = started.flatMap((service) => {
    const obstacle = dataObstacle(request, service, live);
    return obstacle === undefined ? [] : `the data of ${service.name} may not fit the earlier code: ${obstacle}`;
  });
  // An attempt that has failed may have run the migration, which this release then finds completed.
  const attempts = later.flatMap((release) => {
    const name = dataChanger(earlier, release);
    return name === undefined ? [] : `${name} may have changed the data in release ${release.number}`;
  });
  const restored = later.find(({ importInto, refillOf, restoreOf }) => importInto ?? refillOf ?? restoreOf);
  return [...attempts, ...own, restored && `release ${restored.number} has replaced data`][0];
}

/** A one-off service that differs from the earlier release, or a service with a volume whose image does. */
function dataChanger(earlier: Release | undefined, release: Release): string | undefined {
  const changer = workloadsOf(release).find((workload) => {
    const { name = '' } = workload.metadata;
    const before = workloadsOf(earlier).find(({ metadata }) => metadata.name === name);
    if (isIdle(workload) || workload.kind === 'CronJob') return false;
    if (workload.kind === 'Job' || release.oneOff.includes(name))
      return !deepEqual(templateOf(workload), before && templateOf(before));
    const [now, then] = [workload, before ?? workload].map((each) => imagesOf(templateOf(each)));
    return writtenData(workload).length > 0 && !deepEqual(now, then);
  });
  return changer?.metadata.name;
}
