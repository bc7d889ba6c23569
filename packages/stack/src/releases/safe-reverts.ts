// Which failed services return to their last version without being asked.
import { deepEqual, type PodTemplateSpec } from '@berth/api';
import { hasAutoRollback } from '@berth/api/rollout';
import { imageIdAnnotation } from '@berth/api/stack';
import { isIdle, type StackService, templateOf, type Workload } from '@berth/compose';
import { withInlineValues } from '../cluster/container-variables.ts';
import { isRolledOut, rollbackOf, serviceState } from '../cluster/service-state.ts';
import type { LiveService } from '../cluster/stack-view.ts';
import { hasSameTemplate } from '../cluster/stack-view.ts';
import type { StackPlan } from '../planning/stack-plan.ts';
import { previous, writtenData } from '../planning/stack-transition.ts';
import { restartReason } from '../planning/unchanged-services.ts';
import { hostRoutes } from './host-verdicts.ts';
import type { ReleaseRequest } from './release-request.ts';

/** Whether the release starts new pods of the service. */
export function isStartedBy({ plan, unchanged }: ReleaseRequest, service: StackService): boolean {
  const { workload } = service;
  if (isIdle(workload) || workload.kind === 'CronJob') return false;
  return !unchanged.has(workload.metadata.name ?? '') || restartReason(plan, service) !== undefined;
}

/** Whether it has a host name, a version that worked until this release, and no key that turns the return off. */
export function mayRevert({ plan }: ReleaseRequest, { failureAction, workload }: StackService): boolean {
  const { name = '' } = workload.metadata;
  const before = plan.live.get(name);
  if (failureAction !== undefined || plan.returnsTo !== undefined || workload.kind === 'Job') return false;
  if (!isRolledOut(before) || hasSameTemplate(workload, before?.workload) || !previous(workload, plan)) return false;
  return hostRoutes([...plan.shared, ...plan.members]).some((route) => route.workload === name);
}

/** The `failed` services that may return, each with the reason why it must not, or with none if that is safe. */
export function revertObstacles(
  request: ReleaseRequest,
  failed: readonly StackService[],
  live: ReadonlyMap<string, LiveService>,
): ReadonlyMap<StackService, string | undefined> {
  const { plan } = request;
  const candidates = failed.filter((each) => mayRevert(request, each));
  const isChanged = ({ workload }: StackService): boolean => {
    const [before, now] = [plan.live, live].map((state) => state.get(workload.metadata.name ?? '')?.workload);
    return before !== undefined && !hasSameTemplate(workload, before) && !(now && rollbackOf(now));
  };
  const returns = (each: StackService): boolean => candidates.includes(each) && !dataObstacle(request, each, live);
  const obstacleOf = (service: StackService): string | undefined => {
    // The file asks for a rollback in any case.
    if (service.workload.kind !== 'CronJob' && hasAutoRollback(service.workload)) return undefined;
    const changed = usedServices(plan, service).find((each) => isChanged(each) && !returns(each));
    const mismatch = changed && `it uses ${changed.name}, which this release has changed too`;
    return dataObstacle(request, service, live) ?? mismatch;
  };
  return new Map(candidates.map((each) => [each, obstacleOf(each)]));
}

export function dataObstacle(
  request: ReleaseRequest,
  { workload }: StackService,
  live: ReadonlyMap<string, LiveService>,
): string | undefined {
  const migration = request.plan.services.find((each) => {
    const own = live.get(each.workload.metadata.name ?? '');
    const ends = each.workload.kind === 'Job' || (own && serviceState(own.workload, own.pods).isCompleted);
    return ends && isStartedBy(request, each);
  });
  if (migration !== undefined) return `${migration.name} may have migrated its data`;
  const earlier = previous(workload, request.plan) ?? workload;
  const isSameImage = deepEqual(imagesOf(templateOf(earlier)), imagesOf(templateOf(workload)));
  return isSameImage || writtenData(workload).length === 0 ? undefined : 'its new image may have changed its data';
}

/**
 * The running services that this one uses, also through others. Many files have no `depends_on`, so a name in a
 * variable or a command counts too, before or after the release.
 */
export function usedServices(plan: StackPlan, service: StackService): readonly StackService[] {
  const lasting = plan.services.filter(
    ({ workload }) => workload.kind === 'Deployment' || workload.kind === 'DaemonSet',
  );
  const found = new Set([service]);
  for (const { waitsFor, workload } of found) {
    const containers = [workload, previous(workload, plan)]
      .flatMap((each) => (each && templateOf(each).spec?.containers) ?? [])
      .map((each) => withInlineValues(each, [...plan.shared, ...plan.members]));
    const texts = containers.flatMap(({ args = [], command = [], env = [] }) => [
      ...command,
      ...args,
      ...env.map(({ value }) => value),
    ]);
    const names = new Set([...waitsFor.map((each) => each.service), ...texts.join(' ').split(/[^\w.-]/)]);
    for (const each of lasting.filter(({ name }) => names.has(name))) found.add(each);
  }
  return [...found].slice(1);
}

export function imagesOf({ metadata, spec }: PodTemplateSpec): unknown {
  return [metadata?.annotations?.[imageIdAnnotation] ?? '', spec?.containers.map(({ image }) => image)];
}

/** The plan in which these services have their earlier workloads. The schedules return with them. */
export function withReverted(plan: StackPlan, names: readonly string[] = []): StackPlan {
  const returns = ({ name, workload }: StackService): boolean =>
    names.includes(name) || (names.length > 0 && workload.kind === 'CronJob');
  const services = plan.services.map((each) =>
    returns(each) ? { ...each, workload: previous<Workload>(each.workload, plan) ?? each.workload } : each,
  );
  return { ...plan, services };
}
