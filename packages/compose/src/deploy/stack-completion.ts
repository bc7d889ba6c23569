import { type ApiObject, deepEqual, lastApplied, waitsForPromotion, withLastApplied } from '@berth/api';
import { podOf, pruneWaitSeconds, type RolloutOutcome, valuesAt } from '@berth/client';
import { serviceLabel } from '../convert/object-parts.ts';
import { contentKey, isContent } from './content-versions.ts';
import type { DeployContext } from './deploy-context.ts';
import { serviceState } from './service-state.ts';
import { isPolicy, stackMembers } from './stack-kinds.ts';
import { nameOf, removeObject, type StackObject, targetOfObject } from './stack-objects.ts';
import { objectsIn, type StackPlan } from './stack-plan.ts';
import { planRemoval, pruneStack, surplusObjects } from './stack-pruning.ts';
import { displacedObjects, earlierCopies, movedNames, serviceOf } from './stack-transition.ts';
import { type LiveService, liveServices } from './stack-view.ts';
import { write } from './stack-writes.ts';

const pollIntervalMs = 500;

/**
 * After a successful rollout, writes the deferred objects and prunes the stack. If the caller has not waited for the
 * `outcome`, and something depends on it, this waits for a short time.
 */
export async function finishDeploy(
  context: DeployContext,
  plan: StackPlan,
  deferred: readonly ApiObject[],
  outcome?: RolloutOutcome,
): Promise<void> {
  const members = await stackMembers(context);
  const surplus = surplusObjects(context, plan, members);
  if (isOvertaken(plan, members))
    return context.terminal.error('Warning: another deploy has changed the stack meanwhile; nothing was pruned');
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
    decided.some(({ action }) => action === 'postpone') ||
    (hasStarted && ![...deferred, ...moved, ...stopped].every(isContent));
  if (outcome === undefined && isOpen)
    return await finishDeploy(context, plan, deferred, await awaitOutcome(context, plan));
  for (const object of { succeeded: deferred, failed: moved, unknown: [] }[outcome ?? 'unknown'])
    await write(context, object);
  await pruneStack(context, decided);
  if (outcome === 'succeeded') return;
  const warn = (objects: readonly ApiObject[], text: string): void => {
    const names = objects.map((each) => nameOf(each, context)).join(', ');
    if (names !== '') context.terminal.error(`Warning: ${names}: ${text}`);
  };
  const postponed = decided.filter(({ action }) => action === 'postpone').map(({ object }) => object);
  warn(
    [...deferred, ...postponed].filter((each) => isEntrance(each) || isPolicy(each)),
    'the hosts, paths, ports and connections that the file no longer has are still open; they close when you deploy again and the rollout succeeds',
  );
  if (outcome !== undefined)
    warn(
      stopped.filter((each) => !restored.includes(each)),
      'deleted before the rollout, which has not succeeded; to go back, deploy the earlier file',
    );
}

function isEntrance({ kind }: ApiObject): boolean {
  return kind === 'Ingress' || kind === 'Service';
}

/** Whether all pods run the workload's present template, and are ready. */
function isRolledOut(live: LiveService | undefined): boolean {
  const state = live && serviceState(live.workload, live.pods, live.autoscaler);
  return state?.phase === 'ready' && !state.isRolledBack;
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
  const isNew = (object: ApiObject): boolean => !plan.members.some((each) => contentKey(each) === contentKey(object));
  // A Job must not run twice, and a rejected template must not be released.
  const hasServed = ({ metadata }: StackObject): boolean => {
    const before = plan.live.get(metadata.name);
    return before !== undefined && isRolledOut(before) && !serviceState(before.workload, before.pods).isCompleted;
  };
  if (!successors.every(isNew) || !stopped.every(hasServed)) return [];
  const live = await liveServices(context);
  const remaining = [...live.values()].filter(({ workload }) => !isNew(workload));
  const isUpdated = ({ workload: { metadata, spec } }: LiveService): boolean =>
    !deepEqual(spec.template, plan.live.get(metadata.name ?? '')?.workload.spec.template);
  const isBehind = ({ allPods, pods, workload }: LiveService): boolean =>
    serviceState(workload, pods).isRolledBack || allPods.length > pods.length;
  const isNeeded = remaining.some(isBehind) && !remaining.filter(isUpdated).some(isRolledOut);
  if (!isNeeded && successors.every(({ metadata }) => isRolledOut(live.get(metadata.name ?? '')))) return [];
  const added = members.filter((each) => isNew(each) && successors.map(serviceOf).includes(serviceOf(each)));
  // The pods stop first and start last, so that they never share a volume, or run without their restrictions.
  for (const stage of [added.filter(podOf), added.filter(isEntrance)])
    await Promise.all(stage.map((each) => removeObject(context, targetOfObject(each, context.namespace))));
  for (const each of successors) context.terminal.line(`${nameOf(each, context)} deleted: the update has failed`);
  const parts = displaced.filter((each) => !podOf(each) && stopped.map(serviceOf).includes(serviceOf(each)));
  for (const applied of [...parts, ...stopped].flatMap((each) => (lastApplied(each) as ApiObject | undefined) ?? []))
    await write(context, applied);
  return stopped;
}

/** Whether a later deploy has added an object or applied another pod template. */
function isOvertaken(plan: StackPlan, members: readonly ApiObject[]): boolean {
  const wanted = new Map(objectsIn(plan).map((object) => [contentKey(object), object]));
  const earlier = new Set([...plan.members, ...earlierCopies(plan)].map(contentKey));
  const templateOf = (object: ApiObject) => valuesAt(lastApplied(object), 'spec.template');
  return members.some((member) => {
    const own = wanted.get(contentKey(member));
    if (own === undefined) return !earlier.has(contentKey(member)) && lastApplied(member) !== undefined;
    return !deepEqual(templateOf(member), templateOf(withLastApplied(own, undefined)));
  });
}

async function awaitOutcome(context: DeployContext, { services }: StackPlan): Promise<RolloutOutcome> {
  context.terminal.line(`waiting up to ${pruneWaitSeconds} s for the rollout, to remove what the file no longer has`);
  for (let waitedMs = 0; waitedMs < pruneWaitSeconds * 1_000; waitedMs += pollIntervalMs) {
    await context.world.timers.sleep(pollIntervalMs);
    const all = await liveServices(context);
    const live = services.flatMap(({ workload }) => all.get(workload.metadata.name ?? '') ?? []);
    const states = live.map(({ autoscaler, pods, workload }) => serviceState(workload, pods, autoscaler));
    if (states.some(({ isRolledBack, phase }) => isRolledBack || phase === 'failed')) return 'failed';
    if (live.some(({ workload }) => workload.kind === 'Deployment' && waitsForPromotion(workload))) break;
    if (states.filter(({ phase }) => phase === 'ready').length === services.length) return 'succeeded';
  }
  return 'unknown';
}
