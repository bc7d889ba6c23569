import { type ApiObject, deepEqual, lastApplied, withLastApplied } from '@berth/api';
import { hasDeferred } from '@berth/api/rollout';
import { podOf, valuesAt } from '@berth/client';
import { appliedTemplate, serviceLabel, templateOf } from '@berth/compose';
import { contentKey, isContent } from '../cluster/content-versions.ts';
import { type DeployContext, printDetail } from '../cluster/deploy-context.ts';
import { isRolledOut, serviceState } from '../cluster/service-state.ts';
import { isPolicy, isRouting, stackMembers } from '../cluster/stack-kinds.ts';
import { manifestOf, nameOf, removeObject, type StackObject, targetOfObject } from '../cluster/stack-objects.ts';
import { type LiveService, liveServices } from '../cluster/stack-view.ts';
import { convertedWorkloads, hideEarlierValues } from '../migrations/exposed-values.ts';
import { objectsIn, type StackPlan } from '../planning/stack-plan.ts';
import { planRemoval, pruneStack, surplusObjects } from '../planning/stack-pruning.ts';
import {
  displacedObjects,
  earlierCopies,
  movedNames,
  previous,
  serviceOf,
  startsBeside,
  widened,
} from '../planning/stack-transition.ts';
import { hasDueRestarts, restartDependents } from './dependent-restarts.ts';
import { deferredChanges, type HeldRoute, heldRoutes, interimObjects, referencesOf } from './held-routes.ts';
import { isHeldSchedule, releasedSchedules } from './held-schedules.ts';
import { applyStarted, recordDeferred, write } from './stack-writes.ts';

/**
 * After a successful rollout, writes the deferred objects, prunes the stack and restarts the dependents of updated
 * services. Without an `outcome`, it changes nothing and returns `open` if something depends on the outcome.
 */
export async function completeDeploy(
  context: DeployContext,
  plan: StackPlan,
  deferred: readonly ApiObject[],
  outcome: 'succeeded' | 'failed' | undefined,
): Promise<'done' | 'open'> {
  const members = await stackMembers(context);
  const surplus = surplusObjects(context, plan, members);
  const held = heldRoutes(context, plan);
  if (isOvertaken(plan, interimObjects(plan, held), members)) {
    context.terminal.error('Warning: another deploy has changed the stack meanwhile; nothing was pruned');
    return 'done';
  }
  for (const workload of outcome === undefined ? [] : await releasedSchedules(context, plan, outcome))
    printDetail(context, `${nameOf(workload, context)} ${await applyStarted(context, workload)}`);
  if (outcome === 'succeeded') await hideEarlierValues(context, plan);
  const decided = await planRemoval(context, surplus, outcome ?? 'unknown', outcome === 'succeeded' ? deferred : []);
  const displaced = displacedObjects(surplusObjects(context, plan, plan.members), plan);
  const stopped = displaced.filter(podOf);
  const restored = outcome === 'failed' ? await restoreDisplaced(context, plan, displaced, members) : [];
  const running = [...members.filter(podOf), ...restored].map(serviceOf);
  const moved = movedNames(plan).filter(({ spec }) => running.includes(spec.selector?.[serviceLabel]));
  const hasStarted = [...plan.live.values()].some(
    ({ allPods, workload }) =>
      serviceState(workload, allPods).isStarted || valuesAt(workload, 'spec.replicas').includes(0),
  );
  const isOpen =
    convertedWorkloads(plan).length > 0 ||
    plan.services.some(({ workload }) => isHeldSchedule(workload, plan)) ||
    decided.some(({ action }) => action === 'postpone') ||
    (hasStarted && ![...deferred, ...moved, ...stopped].every(isContent));
  if (outcome === undefined && (isOpen || (await hasDueRestarts(context, plan)))) return 'open';
  for (const object of outcome === undefined ? [] : { succeeded: deferred, failed: moved }[outcome])
    await write(context, object);
  await pruneStack(context, decided);
  if (outcome === 'succeeded') {
    await recordDeferred(context, await stackMembers(context), () => '');
    await restartDependents(context, plan);
    return 'done';
  }
  const warn = (objects: readonly ApiObject[], text: string): void => {
    const names = objects.map((each) => nameOf(each, context)).join(', ');
    if (names !== '') context.terminal.error(`Warning: ${names}: ${text}`);
  };
  const live = await liveServices(context, plan.services);
  for (const { workload } of outcome === 'failed' ? plan.services : []) {
    if (!isNew(workload, plan) || isRolledOut(live.get(workload.metadata.name ?? ''))) continue;
    if (!surplus.some((each) => startsBeside(workload, each))) continue;
    await removeObject(context, targetOfObject(manifestOf(workload), context.namespace));
    context.terminal.line(`${nameOf(workload, context)} deleted: the update has failed`);
  }
  const waiting = await releaseRoutes(context, plan, held, live);
  warn(
    waiting,
    'requests keep their earlier backend and rewriting, also at removed hosts and paths, until you deploy again and the rollout succeeds',
  );
  const stored = await stackMembers(context);
  const stillHeld = waiting.flatMap((each) => held.get(each) ?? []);
  const marked = stored.filter((each) => hasDeferred(each, 'routes'));
  await recordDeferred(context, marked, (name) => deferredChanges(name, stillHeld));
  // A new middleware acts only through a route or chain that has changed too.
  const written = stored.filter(isRouting).filter((each) => isEntrance(each) || !isNew(each, plan));
  if (hasStarted)
    warn(
      written.filter((each) => !deepEqual(appliedRouting(each), routingOf(previous(each, plan)))),
      'changed by this deploy, and not restored; to go back, deploy the earlier file',
    );
  const postponed = decided.filter(({ action }) => action === 'postpone').map(({ object }) => object);
  warn(
    [...deferred.filter((each) => !held.has(each)), ...postponed].filter((each) => isEntrance(each) || isPolicy(each)),
    'the hosts, paths, ports and connections that the file no longer has are still open; they close when you deploy again and the rollout succeeds',
  );
  if (outcome !== undefined)
    warn(
      stopped.filter((each) => !restored.includes(each)),
      'deleted before the rollout, which has not succeeded; to go back, deploy the earlier file',
    );
  await restartDependents(context, plan);
  return 'done';
}

/** Writes the held routes whose earlier revisions are gone although another service is not ready. Returns the others. */
async function releaseRoutes(
  context: DeployContext,
  plan: StackPlan,
  held: ReadonlyMap<ApiObject, HeldRoute>,
  live: ReadonlyMap<string, LiveService>,
): Promise<readonly ApiObject[]> {
  const isReplaced = (name = ''): boolean =>
    isRolledOut(live.get(name)) && isUpdated(live.get(name) as LiveService, plan);
  const waiting: ApiObject[] = [];
  for (const [object, { services }] of held)
    if (services.every(isReplaced) && isRolledOut(live.get(serviceOf(object) ?? '')))
      await write(context, widened(object, plan));
    else waiting.push(object);
  return waiting;
}

/** What an Ingress or a middleware does, in a form that can be compared. */
function routingOf(object: ApiObject | undefined): unknown {
  return object && JSON.parse(JSON.stringify([valuesAt(object, 'spec'), referencesOf(object)]));
}

function appliedRouting(stored: ApiObject): unknown {
  return routingOf(lastApplied(stored) as ApiObject | undefined);
}

function isNew(object: ApiObject, { members }: StackPlan): boolean {
  return !members.some((each) => contentKey(each) === contentKey(object));
}

function isUpdated({ workload: { metadata, spec } }: LiveService, { live }: StackPlan): boolean {
  const before = live.get(metadata.name ?? '')?.workload;
  return !deepEqual(templateOf({ spec }), before && templateOf(before));
}

function isEntrance({ kind }: ApiObject): boolean {
  return kind === 'Ingress' || kind === 'Service';
}

/**
 * After a failed update, deletes the new services that have displaced others, and creates those again. Returns their
 * workloads. Working successors stay if no earlier revision serves, or if an updated service may need them by now.
 */
async function restoreDisplaced(
  context: DeployContext,
  plan: StackPlan,
  displaced: readonly StackObject[],
  members: readonly StackObject[],
): Promise<readonly ApiObject[]> {
  const stopped = displaced.filter(podOf);
  const successors = plan.services
    .filter((service) => displacedObjects(stopped, { ...plan, services: [service] }).length > 0)
    .map(({ workload }) => workload);
  // A Job must not run twice, and a rejected template must not be released.
  const hasServed = ({ metadata }: StackObject): boolean => {
    const before = plan.live.get(metadata.name);
    return before !== undefined && isRolledOut(before) && !serviceState(before.workload, before.pods).isCompleted;
  };
  if (!successors.every((each) => isNew(each, plan)) || !stopped.every(hasServed)) return [];
  const live = await liveServices(context);
  const remaining = [...live.values()].filter(({ workload }) => !isNew(workload, plan));
  const isBehind = ({ allPods, pods, workload }: LiveService): boolean =>
    serviceState(workload, pods).isRolledBack || allPods.length > pods.length;
  const isNeeded = remaining.some(isBehind) && !remaining.filter((each) => isUpdated(each, plan)).some(isRolledOut);
  if (!isNeeded && successors.every(({ metadata }) => isRolledOut(live.get(metadata.name ?? '')))) return [];
  const added = members.filter((each) => isNew(each, plan) && successors.map(serviceOf).includes(serviceOf(each)));
  // The pods stop first and start last, so that they never share a volume, or run without their restrictions.
  for (const stage of [added.filter(podOf), added.filter(isEntrance)])
    await Promise.all(stage.map((each) => removeObject(context, targetOfObject(each, context.namespace))));
  for (const each of successors) context.terminal.line(`${nameOf(each, context)} deleted: the update has failed`);
  const parts = displaced.filter((each) => !podOf(each) && stopped.map(serviceOf).includes(serviceOf(each)));
  for (const applied of [...parts, ...stopped].flatMap((each) => (lastApplied(each) as ApiObject | undefined) ?? []))
    await write(context, applied);
  return stopped;
}

/** Whether a later deploy has added an object or applied another pod template or route. */
function isOvertaken(plan: StackPlan, written: readonly ApiObject[], members: readonly ApiObject[]): boolean {
  const wanted = new Map(objectsIn(plan).map((object) => [contentKey(object), object]));
  const earlier = new Set([...plan.members, ...earlierCopies(plan, written)].map(contentKey));
  return members.some((member) => {
    const own = wanted.get(contentKey(member));
    if (own === undefined) return !earlier.has(contentKey(member)) && lastApplied(member) !== undefined;
    // A rollback of the data writes its schedules early.
    if (isHeldSchedule(own, plan))
      return ![previous(own, plan) ?? own, own].some((each) => hasAppliedTemplate(member, each));
    if (!isRouting(member)) return !hasAppliedTemplate(member, own);
    const interim = written.filter((each) => contentKey(each) === contentKey(own)).map((each) => widened(each, plan));
    const stored = appliedRouting(member);
    return ![own, previous(own, plan), ...interim].some((each) => deepEqual(routingOf(each), stored));
  });
}

/** Whether the last apply of a stored object had the pod template of `own`. */
export function hasAppliedTemplate(stored: ApiObject, own: ApiObject): boolean {
  return deepEqual(appliedTemplate(stored), appliedTemplate(withLastApplied(own, undefined)));
}
