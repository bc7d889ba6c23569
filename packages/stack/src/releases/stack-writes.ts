import { type ApiObject, stoppedAnnotation, volumeHandoverAnnotation, waitsForWorkloads } from '@berth/api';
import { autoRollbackAnnotation, hasAutoRollback, workloadMarksOf, workloadMarksPatch } from '@berth/api/rollout';
import { podOf, unlessGone } from '@berth/client';
import { pathOf } from '@berth/client/basics';
import { inStartOrder, type StackService, templateOf, type Workload } from '@berth/compose';
import { autoscalerOf, isAutoscaler, replicasRelease } from '../cluster/autoscaled-replicas.ts';
import { contentKey, contentsOf, isVersion, plainKey, withExternalVersions } from '../cluster/content-versions.ts';
import { type DeployContext, printDetail } from '../cluster/deploy-context.ts';
import { readAhead } from '../cluster/shared-reads.ts';
import { applyObject, manifestOf, nameOf, removeObject, targetOfObject } from '../cluster/stack-objects.ts';
import { liveServices } from '../cluster/stack-view.ts';
import type { CheckedPlan } from '../planning/plan-checks.ts';
import { hasLogins } from '../planning/registry-auth.ts';
import { objectsIn, type StackPlan } from '../planning/stack-plan.ts';
import { planRemoval, pruneStack, releaseExternal, surplusObjects } from '../planning/stack-pruning.ts';
import { earlierCopies, startsBeside, widened } from '../planning/stack-transition.ts';
import { isRetried, restartAnnotations, restartReason } from '../planning/unchanged-services.ts';
import { deferredChanges, type HeldRoute, heldRoutes, interimObjects } from './held-routes.ts';
import { isHeldSchedule } from './held-schedules.ts';

const pollIntervalMs = 100;
/** After this time, a rollback continues although pods of other revisions still wait. */
const waitingPodsLimitMs = 10_000;

interface WaitOptions {
  /** Whether the author's program follows the rollout. */
  readonly wait: boolean;
}

/** Releases the objects that have become external, and returns the plan with their new versions. It can be repeated. */
export async function withReleasedExternals(context: DeployContext, plan: StackPlan): Promise<StackPlan> {
  const released = await releaseExternal(context, plan);
  const services = plan.services.map((each) => ({ ...each, workload: withExternalVersions(each.workload, released) }));
  return { ...plan, services };
}

/** Makes the changes that precede the rollout. A repetition after an interruption starts nothing a second time. */
export async function writeObjects(
  context: DeployContext,
  { displaced, plan, unchanged }: Omit<CheckedPlan, 'results'>,
  options: WaitOptions,
): Promise<readonly ApiObject[]> {
  await readAhead(context, objectsIn(plan));
  for (const { name, workload } of plan.services)
    if (
      workload.kind !== 'CronJob' &&
      hasAutoRollback(workload) &&
      plan.members.some((each) => startsBeside(workload, each))
    )
      context.terminal.error(`Warning: ${name}: deploy.mode changes, so failed requests cause no rollback`);
  const routes = heldRoutes(context, plan);
  for (const copy of earlierCopies(plan, interimObjects(plan, routes))) await write(context, copy);
  const { first, later: deferred } = sharedWrites(plan, routes, options);
  for (const object of first) await write(context, object);
  if (plan.removesTokens)
    context.terminal.error(
      `Warning: an earlier version of Berth stored a Docker account's token in secret/${context.stack}-registry-auth. This deploy removed it, but backups may still have it. To revoke it, run \`docker logout\` on each machine that has deployed this stack, and log in again`,
    );
  await recordDeferred(context, plan.members, (name) => deferredChanges(name, [...routes.values()]));
  await pruneStack(
    context,
    displaced.filter(({ action }) => action === 'prune'),
  );
  await applyWorkloads(context, plan, { wait: options.wait, unchanged });
  for (const autoscaler of plan.shared.filter(isAutoscaler)) await write(context, autoscaler);
  return deferred;
}

/** Tells `berth status` what still awaits the rollout, since the command may end before it. */
export async function recordDeferred(
  context: DeployContext,
  stored: readonly ApiObject[],
  changesOf: (service: string) => string,
): Promise<void> {
  for (const workload of stored.filter(({ kind }) => kind === 'Deployment' || kind === 'DaemonSet')) {
    const changes = changesOf(workload.metadata.name ?? '');
    if (changes === (workloadMarksOf(workload).deferred ?? '')) continue;
    const metadata = { annotations: workloadMarksPatch({ deferred: changes }) };
    await patchWorkload(context, workload as Workload, '', { metadata });
  }
}

export async function write(context: DeployContext, object: ApiObject): Promise<void> {
  const { outcome } = await applyObject(context, manifestOf(object), { dryRun: false });
  if (outcome === 'unchanged' || isVersion(object)) return;
  const text = `${nameOf(object, context)} ${outcome}`;
  if (hasLogins(object))
    context.terminal.line(`${text} from your \`docker login\`; \`--no-registry-auth\` keeps that out of the namespace`);
  else printDetail(context, text);
}

/** The objects that may be written only after a successful rollout. */
export function deferredObjects(context: DeployContext, plan: StackPlan, options: WaitOptions): readonly ApiObject[] {
  return sharedWrites(plan, heldRoutes(context, plan), options).later;
}

/**
 * The shared objects as they are written before the rollout, and those that must wait until after it. Pods mount immutable
 * versions, and the object with the plain name shows the content in use, so it is deferred if the update may be rolled back.
 * Pods from the first Berth release mount it directly, and a rollback to them needs it unchanged even with `--no-wait`.
 */
function sharedWrites(
  plan: StackPlan,
  routes: ReadonlyMap<ApiObject, HeldRoute>,
  { wait }: WaitOptions,
): Readonly<Record<'first' | 'later', readonly ApiObject[]>> {
  const versions = plan.shared.filter(isVersion);
  const held = plan.services.flatMap(({ workload }) => {
    const { annotations, name = '' } = workload.metadata;
    const live = plan.live.get(name)?.workload;
    if (annotations?.[autoRollbackAnnotation] === undefined || live === undefined) return [];
    const mounted = new Set(wait ? contentsOf(templateOf(workload).spec) : []);
    const plain = versions.filter((version) => mounted.has(contentKey(version))).map(plainKey);
    return [...plain, ...contentsOf({ containers: [], volumes: templateOf(live).spec?.volumes ?? [] })];
  });
  const { later = [], now = [] } = Object.groupBy(plan.shared, (object) =>
    held.includes(contentKey(object)) && !isVersion(object) ? 'later' : 'now',
  );
  const first: ApiObject[] = [];
  for (const object of now.filter((each) => !isAutoscaler(each))) {
    const form = routes.has(object) ? routes.get(object)?.interim : object;
    const interim = form && widened(form, plan);
    if (interim !== undefined) first.push(interim);
    if (interim !== object) later.push(object);
  }
  return { first, later };
}

/** A dependency is written before the services that wait for it, so that they do not take its old state for the new one. */
async function applyWorkloads(
  context: DeployContext,
  plan: StackPlan,
  { unchanged, wait }: WaitOptions & { readonly unchanged: ReadonlySet<string> },
): Promise<void> {
  const { client, namespace, terminal } = context;
  for (const [pod, own] of Map.groupBy(plan.handovers, (handover) => handover.pod)) {
    const value = JSON.stringify(own.map(({ container, image, path }) => ({ container, path, image })));
    const body = { metadata: { annotations: { [volumeHandoverAnnotation]: value } } };
    const path = `/api/v1/namespaces/${namespace}/pods/${pod}`;
    await client.json({ method: 'PATCH', path, contentType: 'application/merge-patch+json', body }).catch(unlessGone);
    terminal.line(`pod/${pod} hands ${own.map((each) => each.path).join(', ')} over to a claim when it stops`);
  }
  const retries = (service: StackService): boolean => isRetried({ plan, unchanged }, service);
  // The slow part comes first, so that an interruption is unlikely to fall between the writes below.
  const replaced = plan.services.filter(
    (service) =>
      service.workload.kind === 'Job' && (retries(service) || !unchanged.has(service.workload.metadata.name ?? '')),
  );
  await Promise.all(
    replaced.map(({ workload }) => {
      const { uid } = plan.members.find((each) => contentKey(each) === contentKey(workload))?.metadata ?? {};
      return uid && removeObject(context, targetOfObject(manifestOf(workload), namespace), uid);
    }),
  );
  // A Job that a rollback skips is complete at once, which would start the pods of a release whose migration has failed.
  const { others = [], skipped = [] } = Object.groupBy(inStartOrder(plan.services), ({ name, workload }) =>
    workload.kind === 'Job' && plan.returnsTo?.oneOff.includes(name) ? 'skipped' : 'others',
  );
  for (const service of [...others, ...skipped]) {
    if (service === skipped[0]) await removeWaitingPods(context, plan);
    const { workload } = service;
    if (isHeldSchedule(workload, plan)) continue;
    const outcome = await applyStarted(context, workload);
    const release = autoscalerOf(workload, plan.shared) && replicasRelease(workload, namespace);
    if (release !== undefined) await patchWorkload(context, workload, '', release);
    if (retries(service) && workload.kind !== 'Job') await restartPods(context, workload, plan.plannedMs);
    if (retries(service)) printDetail(context, `${nameOf(workload, context)} ${restartReason(plan, service)}`);
    else if (!wait || (workload.kind === 'CronJob' && outcome !== 'unchanged'))
      printDetail(context, `${nameOf(workload, context)} ${outcome}`);
  }
}

/** Waits until no pod outside the plan waits for a dependency. Deletes the surplus services that have only such pods. */
async function removeWaitingPods(context: DeployContext, plan: StackPlan): Promise<void> {
  const unstarted = surplusObjects(context, plan, plan.members).filter((each) => {
    const pods = plan.live.get(each.metadata.name)?.allPods ?? [];
    return podOf(each) !== undefined && pods.length > 0 && pods.every(waitsForWorkloads);
  });
  await pruneStack(context, await planRemoval(context, unstarted, 'succeeded'));
  for (let waitedMs = 0; waitedMs < waitingPodsLimitMs; waitedMs += pollIntervalMs) {
    const live = [...(await liveServices(context, plan.services)).values()];
    if (!live.some(({ allPods, pods }) => allPods.some((pod) => waitsForWorkloads(pod) && !pods.includes(pod)))) return;
    await context.world.timers.sleep(pollIntervalMs);
  }
}

/** A deploy also starts a stopped service. The new template comes first, so that the old one does not run meanwhile. */
export async function applyStarted(context: DeployContext, workload: Workload): Promise<string> {
  const { after, outcome } = await applyObject(context, manifestOf(workload), { dryRun: false });
  if (after.metadata.annotations?.[stoppedAnnotation] === undefined) return outcome;
  await patchWorkload(context, workload, '', { metadata: { annotations: { [stoppedAnnotation]: null } } });
  return 'started';
}

/** As `kubectl rollout restart` does it. A later deploy keeps the annotation. */
export async function restartPods(context: DeployContext, workload: Workload, atMs?: number): Promise<void> {
  const annotations = restartAnnotations(context, atMs);
  await patchWorkload(context, workload, '', { spec: { template: { metadata: { annotations } } } });
}

export async function patchWorkload(
  { client, namespace }: DeployContext,
  workload: Workload,
  subresource: string,
  body: object,
): Promise<void> {
  const { name, resource } = targetOfObject(manifestOf(workload), namespace);
  const path = pathOf(resource, namespace, name) + subresource;
  await client.json({ method: 'PATCH', path, contentType: 'application/merge-patch+json', body });
}
