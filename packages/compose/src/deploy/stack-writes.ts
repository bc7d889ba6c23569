import {
  type ApiObject,
  autoRollbackAnnotation,
  deepEqual,
  deferredAnnotation,
  formatMicroTime,
  hasAutoRollback,
  kindOfName,
  lastApplied,
  type PodTemplateSpec,
  volumeHandoverAnnotation,
  withLastApplied,
} from '@berth/api';
import { found, type LiveObject, pathOf, podOf, surplusText } from '@berth/client';
import type { ExpectedObject } from '../convert/expected-objects.ts';
import { stackLabel } from '../convert/object-parts.ts';
import type { Stack, StackService } from '../convert/stack.ts';
import { inStartOrder } from '../convert/start-order.ts';
import { type Workload, withPodAnnotations } from '../convert/workloads.ts';
import { autoscalerOf, isAutoscaler, replicasRelease } from './autoscaled-replicas.ts';
import { contentKey, contentsOf, isVersion, plainKey } from './content-versions.ts';
import type { DeployContext } from './deploy-context.ts';
import { deferredChanges, type HeldRoute, heldRoutes, interimObjects } from './held-routes.ts';
import { serviceState } from './service-state.ts';
import { isRouting, managedKinds } from './stack-kinds.ts';
import {
  applyObject,
  created,
  manifestOf,
  nameOf,
  objectsOf,
  removeObject,
  resourceOf,
  targetOfObject,
} from './stack-objects.ts';
import { objectsIn, type StackPlan } from './stack-plan.ts';
import { planRemoval, pruneStack, surplusObjects } from './stack-pruning.ts';
import { displacedObjects, earlierCopies, startsBeside, widened } from './stack-transition.ts';

interface WaitOptions {
  /** Whether the caller waits for the rollout before it calls `finishDeploy`. */
  readonly wait: boolean;
}

/** Validates and writes a plan. Returns the objects that may be written only after a successful rollout. */
export async function writeStack(
  context: DeployContext,
  plan: StackPlan,
  options: WaitOptions,
): Promise<readonly ApiObject[]> {
  const unchanged = await checkPlan(context, plan);
  const obstacles = displacedObjects(surplusObjects(context, plan, plan.members), plan);
  const displaced = await planRemoval(context, obstacles, 'succeeded', objectsIn(plan));
  const kept = displaced.find(({ action, object }) => action !== 'prune' && podOf(object) !== undefined);
  if (kept !== undefined)
    throw new Error(`${surplusText(kept)}, but another service needs its name, volume or host port; delete it first`);
  for (const { name, workload } of plan.services)
    if (hasAutoRollback(workload) && plan.members.some((each) => startsBeside(workload, each)))
      context.terminal.error(`Warning: ${name}: deploy.mode changes, so failed requests cause no rollback`);
  const routes = heldRoutes(context, plan);
  for (const copy of earlierCopies(plan, interimObjects(plan, routes))) await write(context, copy);
  const deferred = await applyShared(context, plan, routes, options);
  await recordDeferred(context, plan.members, (name) => deferredChanges(name, [...routes.values()]));
  await pruneStack(
    context,
    displaced.filter(({ action }) => action === 'prune'),
  );
  await applyWorkloads(context, plan, { ...options, unchanged });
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
    const { annotations, name = '' } = workload.metadata;
    const changes = changesOf(name);
    if (changes === (annotations?.[deferredAnnotation] ?? '')) continue;
    const metadata = { annotations: { [deferredAnnotation]: changes || null } };
    await patchWorkload(context, workload as Workload, '', { metadata });
  }
}

/** Validates every object with a dry run. Returns the names of the workloads whose pod template is unchanged. */
async function checkPlan(context: DeployContext, plan: StackPlan): Promise<ReadonlySet<string>> {
  const templateOf = (object: LiveObject | undefined) =>
    (object?.['spec'] as { readonly template?: PodTemplateSpec } | undefined)?.template;
  const unchanged = new Set<string>();
  // The server would warn that the new middlewares of a route do not exist.
  const quiet: DeployContext = {
    ...context,
    client: { json: (request) => context.client.json({ ...request, ignoresWarnings: true }) },
  };
  for (const object of objectsIn(plan)) {
    const { after, before } = await applyObject(isRouting(object) ? quiet : context, manifestOf(object), {
      dryRun: true,
    });
    if (templateOf(before) !== undefined && deepEqual(templateOf(before), templateOf(after)))
      unchanged.add(after.metadata.name);
  }
  return unchanged;
}

export async function createNamespace({ client, namespace, stack }: DeployContext): Promise<void> {
  const metadata = { name: namespace, labels: { [stackLabel]: stack } };
  await created(client, { path: '/api/v1/namespaces', body: { apiVersion: 'v1', kind: 'Namespace', metadata } });
}

export async function missingObjects(
  context: DeployContext,
  expected: readonly ExpectedObject[],
): Promise<readonly string[]> {
  const lines: string[] = [];
  for (const { command, kind, name, path } of expected) {
    const known = kindOfName(kind);
    const at = known === undefined ? undefined : pathOf(resourceOf(known), context.namespace, name);
    if (at !== undefined && (await found(context.client, at)) === undefined)
      lines.push(`${path} is external, and ${kind} ${name} does not exist; create it first: ${command}`);
  }
  return lines;
}

/** Throws if an object with one of the stack's names exists but does not belong to the stack. */
export async function rejectForeignObjects(context: DeployContext, stack: Stack): Promise<void> {
  const wanted = new Set([
    ...objectsIn(stack).map((object) => nameOf(object, context)),
    `secret/${context.stack}-registry-auth`,
  ]);
  for (const kind of await managedKinds(context)) {
    for (const object of await objectsOf(context, kind)) {
      const owner = object.metadata.labels?.[stackLabel];
      if (owner === context.stack || !wanted.has(nameOf(object, context))) continue;
      const whose = owner === undefined ? 'does not belong to a stack' : `belongs to the stack ${owner}`;
      throw new Error(
        `${nameOf(object, context)} in the namespace ${context.namespace} ${whose}: use another namespace with -n`,
      );
    }
  }
}

export async function write(context: DeployContext, object: ApiObject): Promise<void> {
  const { outcome } = await applyObject(context, manifestOf(object), { dryRun: false });
  if (outcome === 'unchanged' || isVersion(object)) return;
  const isLogin = 'type' in object && object.type === 'kubernetes.io/dockerconfigjson';
  const note = isLogin ? ' from your `docker login`; `--no-registry-auth` keeps that out of the namespace' : '';
  context.terminal.line(`${nameOf(object, context)} ${outcome}${note}`);
}

/**
 * Writes the shared objects and returns those that must wait until after the rollout. Pods mount immutable versions,
 * and the object with the plain name shows the content in use, so it is deferred if the update may be rolled back. Pods
 * from the first Berth release mount it directly, and a rollback to them needs it unchanged even with `--no-wait`.
 */
async function applyShared(
  context: DeployContext,
  plan: StackPlan,
  routes: ReadonlyMap<ApiObject, HeldRoute>,
  { wait }: WaitOptions,
): Promise<readonly ApiObject[]> {
  const versions = plan.shared.filter(isVersion);
  const held = plan.services.flatMap(({ workload }) => {
    const { annotations, name = '' } = workload.metadata;
    const live = plan.live.get(name)?.workload;
    if (annotations?.[autoRollbackAnnotation] === undefined || live === undefined) return [];
    const mounted = new Set(wait ? contentsOf(workload.spec.template.spec) : []);
    const plain = versions.filter((version) => mounted.has(contentKey(version))).map(plainKey);
    return [...plain, ...contentsOf({ containers: [], volumes: live.spec.template.spec?.volumes ?? [] })];
  });
  const { later = [], now = [] } = Object.groupBy(plan.shared, (object) =>
    held.includes(contentKey(object)) && !isVersion(object) ? 'later' : 'now',
  );
  for (const object of now.filter((each) => !isAutoscaler(each))) {
    const form = routes.has(object) ? routes.get(object)?.interim : object;
    const interim = form && widened(form, plan);
    if (interim !== undefined) await write(context, interim);
    if (interim !== object) later.push(object);
  }
  return later;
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
    await client.json({ method: 'PATCH', path, contentType: 'application/merge-patch+json', body });
    terminal.line(`pod/${pod} hands ${own.map((each) => each.path).join(', ')} over to a claim when it stops`);
  }
  const isRetried = (service: StackService): boolean =>
    unchanged.has(service.workload.metadata.name ?? '') && restartReason(plan, service) !== undefined;
  // The slow part comes first, so that an interruption is unlikely to fall between the writes below.
  const replaced = plan.services.filter(
    (service) =>
      service.workload.kind === 'Job' && (isRetried(service) || !unchanged.has(service.workload.metadata.name ?? '')),
  );
  await Promise.all(
    replaced.map(({ workload }) => removeObject(context, targetOfObject(manifestOf(workload), namespace))),
  );
  for (const service of inStartOrder(plan.services)) {
    const { workload } = service;
    const { outcome } = await applyObject(context, manifestOf(workload), { dryRun: false });
    const release = autoscalerOf(workload, plan.shared) && replicasRelease(workload, namespace);
    if (release !== undefined) await patchWorkload(context, workload, '', release);
    if (isRetried(service) && workload.kind !== 'Job') await restartPods(context, workload);
    if (isRetried(service)) terminal.line(`${nameOf(workload, context)} ${restartReason(plan, service)}`);
    else if (!wait) terminal.line(`${nameOf(workload, context)} ${outcome}`);
  }
}

/** Why a deploy starts the service again although its template is unchanged; undefined if it does not. */
function restartReason(plan: StackPlan, { isServer, workload }: StackService): string | undefined {
  const live = plan.live.get(workload.metadata.name ?? '');
  if (live === undefined) return undefined;
  if (plan.forceRecreate) return 'is unchanged: it is recreated because of --force-recreate';
  const { isCompleted, isRolledBack, phase, rollbackReason } = serviceState(live.workload, live.pods);
  // A repeated deploy must not overrule the user who aborted the revision.
  if (rollbackReason?.startsWith('Aborted') === true) return undefined;
  const isDown = phase === 'failed' || isRolledBack || (isServer && isCompleted && workload.kind === 'Job');
  return isDown ? 'is unchanged but was not running: it is started again' : undefined;
}

/** The unchanged workloads that a deploy would start again, each with the line that the deploy prints for it. */
export function plannedRestarts(context: DeployContext, plan: StackPlan): ReadonlyMap<Workload, string> {
  const restarts = new Map<Workload, string>();
  for (const service of plan.services) {
    const { workload } = service;
    const live = plan.live.get(workload.metadata.name ?? '')?.workload;
    const [before, after] = [live, withLastApplied(manifestOf(workload), context.namespace)].map(
      (each) => (each && (lastApplied(each) as Partial<Workload> | undefined))?.spec?.template,
    );
    const reason = deepEqual(before, after) ? restartReason(plan, service) : undefined;
    if (reason !== undefined) restarts.set(workload, `${nameOf(workload, context)} ${reason}`);
  }
  return restarts;
}

/** The objects for `berth plan`, with the restarts of the unchanged services that a deploy would start again. */
export function objectsWithRetries(context: DeployContext, plan: StackPlan): readonly ApiObject[] {
  const restarts = plannedRestarts(context, plan);
  const services = plan.services.map((service) =>
    restarts.has(service.workload)
      ? { ...service, workload: withPodAnnotations(service.workload, restartAnnotations(context)) }
      : service,
  );
  return objectsIn({ ...plan, services });
}

function restartAnnotations({ world }: DeployContext): Readonly<Record<string, string>> {
  return { 'kubectl.kubernetes.io/restartedAt': formatMicroTime(world.clock.wallMs()) };
}

/** As `kubectl rollout restart` does it. A later deploy keeps the annotation. */
export async function restartPods(context: DeployContext, workload: Workload): Promise<void> {
  const annotations = restartAnnotations(context);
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
