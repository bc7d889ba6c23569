import { restoreCommandOf } from '@berth/api/backup';
import { surplusText } from '@berth/client';
import {
  applyObject,
  beginDeploy,
  type CheckedPlan,
  checkPlan,
  contentKey,
  type DeployContext,
  finishDeploy,
  forgetReads,
  hasNamespace,
  isVersion,
  manifestOf,
  nameOf,
  notPrepared,
  objectsIn,
  objectsOfNewStack,
  plannedRestarts,
  planStack,
  prepareInNamespace,
  type ReadStack,
  type ReleaseDetails,
  rejectForeignObjects,
  type StackPlan,
  selectServices,
  snapshotSets,
  stackReleases,
  stackSurplus,
  withSharedReads,
} from '@berth/compose';
import { isIdle, withOtherProfiles } from '@berth/compose/internal';
import { omissionLines, omittedMounts } from '../client/omitted-mounts.ts';
import { outgoingImage } from '../image/image-transfer.ts';
import { keptDeletion } from '../restore/claim-deletions.ts';
import { canAsk, confirmed, questioner } from '../terminal/confirmation.ts';
import { outgoingCopy } from './directory-copies.ts';
import type { BuildFlags } from './image-choice.ts';
import { provideImages, sendToNodes } from './image-supply.ts';
import { knownNodes, localProgram, planLocally } from './local-plan.ts';
import { rollOut } from './rollout.ts';
import { exitCodes, reportRollout, type WaitOptions } from './rollout-report.ts';
import type { StackContext } from './stack-context.ts';
import { pruneSnapshots, takeSnapshots } from './stack-snapshots.ts';
import { warnOfUnusedPins } from './unused-pins.ts';
import { offerImports } from './volume-offers.ts';

export interface DeployOptions extends WaitOptions, BuildFlags {
  readonly dryRun: boolean | 'client';
  /** False: the user's `docker login` is not stored in the namespace. */
  readonly registryAuth?: boolean;
  /** Replace the pods of unchanged services too. */
  readonly forceRecreate?: boolean;
  /** Deploy only these services. */
  readonly services?: readonly string[];
  /** Ask no question. */
  readonly yes?: boolean;
  readonly details?: ReleaseDetails;
  /** Take snapshots of the stack's data before the first change. */
  readonly snapshot?: boolean;
}

interface ReleaseOptions extends WaitOptions, Pick<DeployOptions, 'details'> {
  /** What the preparation has read. */
  readonly shared?: DeployContext;
  /** Runs between the writes and the wait for the rollout. */
  readonly afterWrites?: (plan: StackPlan) => Promise<void>;
}

const rolloutOutcomes = {
  ready: 'succeeded',
  failed: 'failed',
  rolledBack: 'failed',
  timedOut: 'unknown',
  manualStep: 'unknown',
} as const;

/**
 * Deploys the stack and returns the exit code. Nothing is changed until the images are on the nodes and the server has
 * validated everything. Then all objects are written at once, and the controllers start the services in order and roll
 * back failed updates, whether or not this command waits.
 */
export async function deploy(given: StackContext, whole: ReadStack, options: DeployOptions): Promise<number> {
  const context = { ...given, client: given.client.withRetries(given.world) };
  const shared = withSharedReads(context);
  const read = await selectServices(shared, await withOtherProfiles(shared, whole), options.services ?? []);
  if (options.dryRun) return await dryRun(context, read, options);
  const checked = await prepareInNamespace(shared, read, () => prepare(context, shared, read, options));
  if (checked === undefined) return exitCodes.failed;
  // An import can take hours, and touches only claims that no service uses yet.
  await offerImports(context, checked.plan, questioner(context.terminal));
  const snapshots = options.snapshot ? await takeSnapshots(context, checked.plan) : undefined;
  if (options.snapshot) forgetReads(shared);
  const afterWrites = async () => snapshots && (await pruneSnapshots(context, snapshots));
  const code = await release(given, checked, {
    ...options,
    details: { ...options.details, snapshots },
    afterWrites,
    shared,
  });
  if (code !== exitCodes.ready && code !== exitCodes.manualStep) await suggestRollbacks(context, code, options);
  return code;
}

async function suggestRollbacks(context: StackContext, code: number, { snapshot }: DeployOptions): Promise<void> {
  const { namespace, stack, terminal } = context;
  // An unreachable cluster must not change the exit code of a timeout.
  const releases = await stackReleases(context, { dryRun: true }).catch(() => []);
  const served = releases.findLast(({ result }) => result === 'served');
  // If the deployed release has served, it is not known to be the cause.
  if (code !== exitCodes.rolledBack && served !== undefined && served !== releases.at(-1))
    terminal.error(
      `To return to release ${served.number} and keep the present data, run "berth stack rollback ${stack}${namespace === stack ? '' : ` -n ${namespace}`}"`,
    );
  if (snapshot && snapshotSets(releases).length > 0)
    terminal.error(
      `To return to the code and the data from before this update, run "${restoreCommandOf({ stack }, namespace)}"`,
    );
}

/** Writes the plan of a deploy or a rollback, follows its rollout, and returns the exit code. */
export async function release(given: StackContext, checked: CheckedPlan, options: ReleaseOptions): Promise<number> {
  const context = { ...given, client: given.client.withRetries(given.world) };
  const { shared = withSharedReads(context) } = options;
  const { deferred, plan } = await beginDeploy(shared, checked, options);
  await options.afterWrites?.(plan);
  const result = options.wait
    ? await rollOut(
        given,
        plan.services.filter(({ workload }) => !isIdle(workload)),
        { isRelease: true, timeoutMs: options.timeoutSeconds * 1_000 },
      )
    : undefined;
  forgetReads(shared);
  await finishDeploy(shared, plan, deferred, result && rolloutOutcomes[result.outcome]);
  if (result?.outcome === 'ready') await warnOfUnusedPins(shared);
  const { client, terminal } = shared;
  for (const line of omissionLines(await omittedMounts(client, context, terminal.error))) terminal.line(line);
  return result === undefined ? exitCodes.ready : await reportRollout(context, result, options);
}

async function dryRun(context: StackContext, read: ReadStack, options: DeployOptions): Promise<number> {
  const { namespace, terminal } = context;
  const { forceRecreate = false, registryAuth = true } = options;
  if (!(await hasNamespace(context))) {
    if (options.dryRun !== 'client')
      terminal.error(`the namespace ${namespace} does not exist yet, so the server cannot validate the objects`);
    for (const object of objectsOfNewStack(read)) terminal.line(`${nameOf(object, context)} created (dry run)`);
    return exitCodes.ready;
  }
  await rejectForeignObjects(context, read);
  const nodes = (await knownNodes(context)) ?? [];
  const plan = await planLocally(context, read, { ...options, nodes, registryAuth, forceRecreate });
  if (plan === undefined) return exitCodes.failed;
  if (plan.obstacles.length > 0) throw notPrepared(plan.obstacles);
  const results = options.dryRun === 'client' ? undefined : (await checkPlan(context, plan)).results;
  for (const object of objectsIn(plan).filter((each) => !isVersion(each))) {
    const { outcome } = results?.get(contentKey(object)) ?? (await applyObject(context, manifestOf(object), options));
    terminal.line(`${nameOf(object, context)} ${outcome} (dry run)`);
  }
  for (const line of plannedRestarts(context, plan).values()) terminal.line(`${line} (dry run)`);
  for (const each of await stackSurplus(context, plan)) terminal.line(`${surplusText(each, 'deleted')} (dry run)`);
  return exitCodes.ready;
}

/** Builds images, plans and validates the deploy, and sends the required images and directories to the nodes. */
async function prepare(
  context: StackContext,
  shared: DeployContext,
  whole: ReadStack,
  options: DeployOptions,
): Promise<CheckedPlan | undefined> {
  const { forceRecreate = false, push = false, registryAuth = true, timeoutSeconds } = options;
  const nodes = (await knownNodes(context)) ?? [];
  const pullTimeoutMs = timeoutSeconds * 1_000;
  const program = localProgram(context, nodes);
  const { built, existing, read } = await provideImages(context, shared, whole, {
    ...options,
    program,
    nodes,
    registryAuth,
    pullTimeoutMs,
  });
  const sent = push ? [] : [...built.values()];
  // A build may take minutes.
  const current = built.size === 0 ? nodes : ((await knownNodes(context)) ?? []);
  await sendToNodes(
    context,
    sent.map(({ image, origin, reference }) => ({ ...outgoingImage(reference, image), origin })),
    current,
  );
  const plan = await planStack(shared, read, {
    program: localProgram(context, current),
    nodes: current,
    built,
    existing,
    registryAuth,
    forceRecreate,
    pullTimeoutMs,
  });
  if (plan === undefined) return undefined;
  const checked = await checkPlan(shared, plan);
  await warnOfKeptData(context, checked);
  const { terminal } = context;
  const asks = plan.emptyVolumes.length > 0 && !options.yes && canAsk(terminal);
  if (asks && !(await confirmed(terminal, 'The services in the warnings above will start without their data.', false)))
    return undefined;
  await sendToNodes(
    context,
    plan.copies.map((copy) => ({ ...outgoingCopy(copy), origin: copy.origin })),
  );
  return checked;
}

async function warnOfKeptData({ client, namespace, terminal }: StackContext, { results }: CheckedPlan): Promise<void> {
  for (const { after, outcome } of results.values()) {
    if (after['kind'] !== 'PersistentVolumeClaim' || outcome !== 'created') continue;
    const { name } = after.metadata;
    // A deploy does not depend on the history, or on the node of a deleted volume.
    const kept = await keptDeletion(client, { namespace, name }).catch(() => undefined);
    if (kept !== undefined)
      terminal.error(
        `Warning: claim ${name} starts empty, but its node still has the data that was deleted at ${kept.deletedAt}. To bring it back, run "${kept.command}"`,
      );
  }
}
