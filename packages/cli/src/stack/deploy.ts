import {
  type ApiObject,
  autoRollbackAnnotation,
  deepEqual,
  kindOfName,
  type PodTemplateSpec,
  volumeHandoverAnnotation,
} from '@berth/api';
import { type ExpectedObject, type Stack, type StackService, stackLabel } from '@berth/compose';
import type { LiveObject } from '../apply/apply.ts';
import { pathOf } from '../client/resources.ts';
import { type OutgoingImage, outgoingImage, sendImages } from '../image/image-transfer.ts';
import { NamespaceImages } from '../image/node-images.ts';
import { contentKey, contentsOf, isContent, isVersion, plainKey } from './content-versions.ts';
import { outgoingCopy } from './directory-copies.ts';
import { buildImages } from './image-builds.ts';
import { knownNodes } from './image-inspection.ts';
import { inStartOrder, rollOut } from './rollout.ts';
import { exitCodes, reportRollout, type WaitOptions } from './rollout-report.ts';
import { serviceState } from './service-state.ts';
import { isPolicy, managedKinds } from './stack-kinds.ts';
import {
  applyObject,
  created,
  found,
  hasNamespace,
  manifestOf,
  nameOf,
  objectsOf,
  removeObject,
  resourceOf,
  type StackContext,
  targetOfObject,
} from './stack-objects.ts';
import { objectsIn, objectsOfNewStack, planStack, type StackPlan } from './stack-plan.ts';
import type { ReadStack } from './stack-project.ts';
import { releaseExternal, removals, surplusObjects, unusedContents } from './stack-pruning.ts';
import { restartPods } from './stack-restart.ts';

export interface DeployOptions extends WaitOptions {
  readonly dryRun: boolean;
  /** Push locally built images to their registries. */
  readonly push: boolean;
  /** False: the user's `docker login` is not stored in the namespace. */
  readonly registryAuth?: boolean;
}

/**
 * Deploys the stack and returns the exit code. The server validates everything first. Then all objects are written at
 * once, and the controllers start the services in order and roll back failed updates, whether or not this command
 * waits.
 */
export async function deploy(given: StackContext, read: ReadStack, options: DeployOptions): Promise<number> {
  const { terminal, world } = given;
  const context = { ...given, client: given.client.withRetries(world) };
  if (!(await hasNamespace(context))) {
    if (options.dryRun) {
      terminal.error(
        `the namespace ${context.namespace} does not exist yet, so the server cannot validate the objects`,
      );
      for (const object of objectsOfNewStack(read)) terminal.line(`${nameOf(object, context)} created (dry run)`);
      return exitCodes.ready;
    }
    await createNamespace(context);
  }
  const missing = await missingObjects(context, read.expected);
  for (const line of missing) terminal.error(line);
  if (missing.length > 0) return exitCodes.failed;
  await rejectForeignObjects(context, read);
  if (options.dryRun) return await dryRun(context, read, options);
  await releaseExternal(context, read);
  const plan = await prepare(context, read, options);
  if (plan === undefined) return exitCodes.failed;
  const unchanged = await checkPlan(context, plan);
  await remove(
    context,
    (await surplusObjects(context, plan)).filter((object) => !isContent(object)),
  );
  const deferred = await applyShared(context, plan, options);
  await applyWorkloads(context, plan, { ...options, unchanged });
  const result = options.wait
    ? await rollOut(given, plan.services, { timeoutMs: options.timeoutSeconds * 1_000 })
    : undefined;
  if (result?.outcome === 'ready') for (const object of deferred) await write(context, object);
  await remove(context, await unusedContents(context, await surplusObjects(context, plan)));
  return result === undefined ? exitCodes.ready : await reportRollout(context, result, options);
}

async function dryRun(context: StackContext, read: ReadStack, { registryAuth = true }: DeployOptions): Promise<number> {
  const plan = await planStack(context, read, { nodes: (await knownNodes(context)) ?? [], registryAuth });
  if (plan === undefined) return exitCodes.failed;
  for (const object of objectsIn(plan)) {
    const { outcome } = await applyObject(context, manifestOf(object), { dryRun: true });
    if (!isVersion(object)) context.terminal.line(`${nameOf(object, context)} ${outcome} (dry run)`);
  }
  for (const object of await removals(context, plan))
    context.terminal.line(`${nameOf(object, context)} deleted (dry run)`);
  return exitCodes.ready;
}

/** Builds images, plans the deployment, and sends the required images and directories to the nodes. */
async function prepare(context: StackContext, read: ReadStack, options: DeployOptions): Promise<StackPlan | undefined> {
  const { push, registryAuth = true, timeoutSeconds } = options;
  const target = new NamespaceImages(context.client, context.namespace);
  const send = async (images: readonly OutgoingImage[]): Promise<void> => {
    if (images.length > 0) await sendImages(context, target, images, await target.nodes());
  };
  const built = await buildImages(context, read.builds, options);
  if (!push) await send([...built.values()].map(({ image, reference }) => outgoingImage(reference, image)));
  const nodes = (await knownNodes(context)) ?? [];
  const plan = await planStack(context, read, { nodes, built, registryAuth, pullTimeoutMs: timeoutSeconds * 1_000 });
  await send((plan?.copies ?? []).map(outgoingCopy));
  return plan;
}

/** Validates every object with a dry run. Returns the names of the workloads whose pod template is unchanged. */
async function checkPlan(context: StackContext, plan: StackPlan): Promise<ReadonlySet<string>> {
  const templateOf = (object: LiveObject | undefined) =>
    (object?.['spec'] as { readonly template?: PodTemplateSpec } | undefined)?.template;
  const unchanged = new Set<string>();
  for (const object of objectsIn(plan)) {
    const { after, before } = await applyObject(context, manifestOf(object), { dryRun: true });
    if (templateOf(before) !== undefined && deepEqual(templateOf(before), templateOf(after)))
      unchanged.add(after.metadata.name);
  }
  return unchanged;
}

async function createNamespace({ client, namespace, stack }: StackContext): Promise<void> {
  const metadata = { name: namespace, labels: { [stackLabel]: stack } };
  await created(client, { path: '/api/v1/namespaces', body: { apiVersion: 'v1', kind: 'Namespace', metadata } });
}

async function missingObjects(context: StackContext, expected: readonly ExpectedObject[]): Promise<readonly string[]> {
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
async function rejectForeignObjects(context: StackContext, stack: Stack): Promise<void> {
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

async function remove(context: StackContext, objects: readonly ApiObject[]): Promise<void> {
  // Delete concurrently: a pod keeps running until the pods that depend on it are gone.
  for (const group of [objects.filter((object) => !isPolicy(object)), objects.filter(isPolicy)])
    await Promise.all(
      group.map((object) => removeObject(context, targetOfObject(manifestOf(object), context.namespace))),
    );
  for (const object of objects)
    if (!isVersion(object)) context.terminal.line(`${nameOf(object, context)} deleted: it is no longer in the file`);
}

async function write(context: StackContext, object: ApiObject): Promise<void> {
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
  context: StackContext,
  plan: StackPlan,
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
  for (const object of now) await write(context, object);
  return later;
}

/** A dependency is written before the services that wait for it, so that they do not take its old state for the new one. */
async function applyWorkloads(
  context: StackContext,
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
  const isRetried = ({ isServer, workload }: StackService): boolean => {
    const { name = '' } = workload.metadata;
    const live = plan.live.get(name);
    if (live === undefined || !unchanged.has(name)) return false;
    const { isCompleted, isRolledBack, phase } = serviceState(live.workload, live.pods);
    return phase === 'failed' || isRolledBack || (isServer && isCompleted && workload.kind === 'Job');
  };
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
    if (isRetried(service) && workload.kind !== 'Job') await restartPods(context, workload);
    if (isRetried(service))
      terminal.line(`${nameOf(workload, context)} is unchanged but was not running: it is started again`);
    else if (!wait) terminal.line(`${nameOf(workload, context)} ${outcome}`);
  }
}
