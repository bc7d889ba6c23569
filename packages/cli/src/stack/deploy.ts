import {
  type ApiObject,
  autoRollbackAnnotation,
  deepEqual,
  kindOfName,
  type PodTemplateSpec,
  volumeHandoverAnnotation,
} from '@berth/api';
import { type ExpectedObject, type Stack, type StackService, stackLabel } from '@berth/compose';
import { pathOf } from '../client/resources.ts';
import type { LiveObject } from '../commands/apply.ts';
import { type OutgoingImage, outgoingImage, sendImages } from '../image/image-transfer.ts';
import { NamespaceImages } from '../image/node-images.ts';
import { contentKey, contentsOf, isContent, isVersion, plainKey } from './content-versions.ts';
import { outgoingCopy } from './directory-copies.ts';
import { buildImages } from './image-builds.ts';
import { knownNodes } from './image-survey.ts';
import { inStartOrder, rollOut } from './rollout.ts';
import { exitCodes, reportRollout, type WaitOptions } from './rollout-report.ts';
import { serviceState } from './service-state.ts';
import {
  applyObject,
  created,
  found,
  hasNamespace,
  manifestOf,
  nameOf,
  objectsOf,
  removeObject,
  replaceableKinds,
  resourceOf,
  type StackPlace,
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
export async function deploy(given: StackPlace, read: ReadStack, options: DeployOptions): Promise<number> {
  const { terminal, world } = given;
  const place = { ...given, client: given.client.patient(world) };
  if (!(await hasNamespace(place))) {
    if (options.dryRun) {
      terminal.error(`the namespace ${place.namespace} does not exist yet, so the server cannot validate the objects`);
      for (const object of objectsOfNewStack(read)) terminal.line(`${nameOf(object, place)} created (dry run)`);
      return exitCodes.ready;
    }
    await makeNamespace(place);
  }
  const missing = await missingObjects(place, read.expected);
  for (const line of missing) terminal.error(line);
  if (missing.length > 0) return exitCodes.failed;
  await refuseStrangers(place, read);
  if (options.dryRun) return await dryRun(place, read, options);
  await releaseExternal(place, read);
  const plan = await prepare(place, read, options);
  if (plan === undefined) return exitCodes.failed;
  const unchanged = await checkPlan(place, plan);
  await remove(
    place,
    (await surplusObjects(place, plan)).filter((object) => !isContent(object)),
  );
  const deferred = await applyShared(place, plan, options);
  await applyWorkloads(place, plan, { ...options, unchanged });
  const result = options.wait
    ? await rollOut(given, plan.services, { timeoutMs: options.timeoutSeconds * 1_000 })
    : undefined;
  if (result?.ending === 'ready') for (const object of deferred) await write(place, object);
  await remove(place, await unusedContents(place, await surplusObjects(place, plan)));
  return result === undefined ? exitCodes.ready : await reportRollout(place, result, options);
}

async function dryRun(place: StackPlace, read: ReadStack, { registryAuth = true }: DeployOptions): Promise<number> {
  const plan = await planStack(place, read, { nodes: (await knownNodes(place)) ?? [], registryAuth });
  if (plan === undefined) return exitCodes.failed;
  for (const object of objectsIn(plan)) {
    const { outcome } = await applyObject(place, manifestOf(object), { dryRun: true });
    if (!isVersion(object)) place.terminal.line(`${nameOf(object, place)} ${outcome} (dry run)`);
  }
  for (const object of await removals(place, plan)) place.terminal.line(`${nameOf(object, place)} deleted (dry run)`);
  return exitCodes.ready;
}

/** Builds images, plans the deployment, and sends the required images and directories to the nodes. */
async function prepare(place: StackPlace, read: ReadStack, options: DeployOptions): Promise<StackPlan | undefined> {
  const { push, registryAuth = true, timeoutSeconds } = options;
  const target = new NamespaceImages(place.client, place.namespace);
  const send = async (images: readonly OutgoingImage[]): Promise<void> => {
    if (images.length > 0) await sendImages(place, target, images, await target.nodes());
  };
  const built = await buildImages(place, read.builds, options);
  if (!push) await send([...built.values()].map(({ image, reference }) => outgoingImage(reference, image)));
  const nodes = (await knownNodes(place)) ?? [];
  const plan = await planStack(place, read, { nodes, built, registryAuth, pullTimeoutMs: timeoutSeconds * 1_000 });
  await send((plan?.copies ?? []).map(outgoingCopy));
  return plan;
}

/** Validates every object with a dry run. Returns the names of the workloads whose pod template is unchanged. */
async function checkPlan(place: StackPlace, plan: StackPlan): Promise<ReadonlySet<string>> {
  const templateOf = (object: LiveObject | undefined) =>
    (object?.['spec'] as { readonly template?: PodTemplateSpec } | undefined)?.template;
  const unchanged = new Set<string>();
  for (const object of objectsIn(plan)) {
    const { after, before } = await applyObject(place, manifestOf(object), { dryRun: true });
    if (templateOf(before) !== undefined && deepEqual(templateOf(before), templateOf(after)))
      unchanged.add(after.metadata.name);
  }
  return unchanged;
}

async function makeNamespace({ client, namespace, stack }: StackPlace): Promise<void> {
  const metadata = { name: namespace, labels: { [stackLabel]: stack } };
  await created(client, { path: '/api/v1/namespaces', body: { apiVersion: 'v1', kind: 'Namespace', metadata } });
}

async function missingObjects(place: StackPlace, expected: readonly ExpectedObject[]): Promise<readonly string[]> {
  const lines: string[] = [];
  for (const { command, kind, name, path } of expected) {
    const known = kindOfName(kind);
    const at = known === undefined ? undefined : pathOf(resourceOf(known), place.namespace, name);
    if (at !== undefined && (await found(place.client, at)) === undefined)
      lines.push(`${path} is external, and ${kind} ${name} does not exist; create it first: ${command}`);
  }
  return lines;
}

/** Throws if an object with one of the stack's names exists but does not belong to the stack. */
async function refuseStrangers(place: StackPlace, stack: Stack): Promise<void> {
  const wanted = new Set([
    ...objectsIn(stack).map((object) => nameOf(object, place)),
    `secret/${place.stack}-registry-auth`,
  ]);
  for (const kind of replaceableKinds) {
    for (const object of await objectsOf(place, kind)) {
      const owner = object.metadata.labels?.[stackLabel];
      if (owner === place.stack || !wanted.has(nameOf(object, place))) continue;
      const whose = owner === undefined ? 'does not belong to a stack' : `belongs to the stack ${owner}`;
      throw new Error(
        `${nameOf(object, place)} in the namespace ${place.namespace} ${whose}: use another namespace with -n`,
      );
    }
  }
}

async function remove(place: StackPlace, objects: readonly ApiObject[]): Promise<void> {
  // Delete concurrently: a pod keeps running until the pods that depend on it are gone.
  await Promise.all(objects.map((object) => removeObject(place, targetOfObject(manifestOf(object), place.namespace))));
  for (const object of objects)
    if (!isVersion(object)) place.terminal.line(`${nameOf(object, place)} deleted: it is no longer in the file`);
}

async function write(place: StackPlace, object: ApiObject): Promise<void> {
  const { outcome } = await applyObject(place, manifestOf(object), { dryRun: false });
  if (outcome === 'unchanged' || isVersion(object)) return;
  const isLogin = 'type' in object && object.type === 'kubernetes.io/dockerconfigjson';
  const note = isLogin ? ' from your `docker login`; `--no-registry-auth` keeps that out of the namespace' : '';
  place.terminal.line(`${nameOf(object, place)} ${outcome}${note}`);
}

/**
 * Writes the shared objects and returns those that must wait until after the rollout. Pods mount immutable versions,
 * and the object with the plain name shows the content in use, so it is deferred if the update may be rolled back. Pods
 * from the first Berth release mount it directly, and a rollback to them needs it unchanged even with `--no-wait`.
 */
async function applyShared(place: StackPlace, plan: StackPlan, { wait }: WaitOptions): Promise<readonly ApiObject[]> {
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
  for (const object of now) await write(place, object);
  return later;
}

/** A dependency is written before the services that wait for it, so that they do not take its old state for the new one. */
async function applyWorkloads(
  place: StackPlace,
  plan: StackPlan,
  { unchanged, wait }: WaitOptions & { readonly unchanged: ReadonlySet<string> },
): Promise<void> {
  const { client, namespace, terminal } = place;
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
    replaced.map(({ workload }) => removeObject(place, targetOfObject(manifestOf(workload), namespace))),
  );
  for (const service of inStartOrder(plan.services)) {
    const { workload } = service;
    const { outcome } = await applyObject(place, manifestOf(workload), { dryRun: false });
    if (isRetried(service) && workload.kind !== 'Job') await restartPods(place, workload);
    if (isRetried(service))
      terminal.line(`${nameOf(workload, place)} is unchanged but was not running: it is started again`);
    else if (!wait) terminal.line(`${nameOf(workload, place)} ${outcome}`);
  }
}
