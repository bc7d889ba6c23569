import { surplusText } from '@berth/client';
import {
  applyObject,
  createNamespace,
  finishDeploy,
  hasNamespace,
  isVersion,
  manifestOf,
  missingObjects,
  nameOf,
  objectsIn,
  objectsOfNewStack,
  plannedRestarts,
  type ReadStack,
  rejectForeignObjects,
  releaseExternal,
  type StackPlan,
  stackSurplus,
  writeStack,
} from '@berth/compose';
import { type OutgoingImage, outgoingImage, sendImages } from '../image/image-transfer.ts';
import { NamespaceImages } from '../image/node-images.ts';
import { outgoingCopy } from './directory-copies.ts';
import { buildImages } from './image-builds.ts';
import { knownNodes, planLocally } from './local-plan.ts';
import { rollOut } from './rollout.ts';
import { exitCodes, reportRollout, type WaitOptions } from './rollout-report.ts';
import type { StackContext } from './stack-context.ts';

export interface DeployOptions extends WaitOptions {
  readonly dryRun: boolean | 'client';
  /** Push locally built images to their registries. */
  readonly push: boolean;
  /** False: the user's `docker login` is not stored in the namespace. */
  readonly registryAuth?: boolean;
  /** Replace the pods of unchanged services too. */
  readonly forceRecreate?: boolean;
}

const rolloutOutcomes = {
  ready: 'succeeded',
  failed: 'failed',
  rolledBack: 'failed',
  timedOut: 'unknown',
  manualStep: 'unknown',
} as const;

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
      if (options.dryRun !== 'client')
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
  const deferred = await writeStack(context, plan, options);
  const result = options.wait
    ? await rollOut(given, plan.services, { isRelease: true, timeoutMs: options.timeoutSeconds * 1_000 })
    : undefined;
  await finishDeploy(context, plan, deferred, result && rolloutOutcomes[result.outcome]);
  return result === undefined ? exitCodes.ready : await reportRollout(context, result, options);
}

async function dryRun(context: StackContext, read: ReadStack, options: DeployOptions): Promise<number> {
  const { forceRecreate = false, registryAuth = true } = options;
  const nodes = (await knownNodes(context)) ?? [];
  const plan = await planLocally(context, read, { nodes, registryAuth, forceRecreate });
  if (plan === undefined) return exitCodes.failed;
  for (const object of objectsIn(plan)) {
    const { outcome } = await applyObject(context, manifestOf(object), options);
    if (!isVersion(object)) context.terminal.line(`${nameOf(object, context)} ${outcome} (dry run)`);
  }
  for (const line of plannedRestarts(context, plan).values()) context.terminal.line(`${line} (dry run)`);
  for (const each of await stackSurplus(context, plan))
    context.terminal.line(`${surplusText(each, 'deleted')} (dry run)`);
  return exitCodes.ready;
}

/** Builds images, plans the deployment, and sends the required images and directories to the nodes. */
async function prepare(context: StackContext, read: ReadStack, options: DeployOptions): Promise<StackPlan | undefined> {
  const { forceRecreate = false, push, registryAuth = true, timeoutSeconds } = options;
  const target = new NamespaceImages(context.client, context.namespace);
  const send = async (images: readonly OutgoingImage[]): Promise<void> => {
    if (images.length > 0) await sendImages(context, target, images, await target.nodes());
  };
  const nodes = (await knownNodes(context)) ?? [];
  const built = await buildImages(context, read.builds, { push, nodes });
  if (!push) await send([...built.values()].map(({ image, reference }) => outgoingImage(reference, image)));
  // A build may take minutes.
  const current = built.size === 0 ? nodes : ((await knownNodes(context)) ?? []);
  const plan = await planLocally(context, read, {
    nodes: current,
    built,
    registryAuth,
    forceRecreate,
    pullTimeoutMs: timeoutSeconds * 1_000,
  });
  await send((plan?.copies ?? []).map(outgoingCopy));
  return plan;
}
