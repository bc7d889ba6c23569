import { restoreCommandOf } from '@berth/api/backup';
import { surplusText } from '@berth/client';
import {
  applyObject,
  type CheckedPlan,
  checkPlan,
  contentKey,
  type DeployContext,
  forgetReads,
  hasNamespace,
  isVersion,
  manifestOf,
  nameOf,
  notPrepared,
  objectsIn,
  plannedRestarts,
  planStack,
  prepareInNamespace,
  type ReadStack,
  type ReleaseDetails,
  rejectForeignObjects,
  selectServices,
  snapshotSets,
  stackReleases,
  stackSurplus,
  withSharedReads,
} from '@berth/compose';
import { changesOfNewStack, changesOfPlan, newStackOf, openedPlaces, withOtherProfiles } from '@berth/compose/internal';
import { outgoingImage } from '../image/image-transfer.ts';
import { keptDeletionsInTime } from '../restore/claim-deletions.ts';
import { canAsk, confirmed, questioner } from '../terminal/confirmation.ts';
import { requireLocalRestores } from '../volume/archive-transfer.ts';
import { printStackChanges } from './change-display.ts';
import { outgoingCopy } from './directory-copies.ts';
import type { BuildFlags } from './image-choice.ts';
import { provideImages, sendToNodes } from './image-supply.ts';
import { knownNodes, localProgram, planLocally } from './local-plan.ts';
import { release } from './release.ts';
import { exitCodes, type WaitOptions } from './rollout-report.ts';
import type { StackContext } from './stack-context.ts';
import { StackWarnings } from './stack-warnings.ts';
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
  /** Of the stored settings with which the stack was read. */
  readonly settingsStamp?: string;
  /** Take snapshots of the stack's data before the first change. */
  readonly snapshot?: boolean;
  /** Called if another release has changed the stack since the command began. Returns whether to continue. */
  reviewAgain?(): Promise<boolean>;
  /** Has the dangers of the Compose file. Its owner prints them at the end. */
  readonly warnings?: StackWarnings;
}

/**
 * Deploys the stack and returns the exit code. Nothing is changed until the images are on the nodes and the server has
 * validated everything. The cluster then carries the release out, whether or not this command waits.
 */
export async function deploy(given: StackContext, whole: ReadStack, options: DeployOptions): Promise<number> {
  const context = { ...given, client: given.client.withRetries(given.world) };
  const { details, services = [], snapshot } = options;
  const shared = withSharedReads(context);
  const select = async () => await selectServices(shared, await withOtherProfiles(shared, whole), services);
  if (options.dryRun) return await dryRun(context, await select(), options);
  if (snapshot) await requireLocalRestores(context.client, '--snapshot');
  let isPlanned = false;
  const code = await release(given, options, async (isRepeated) => {
    isPlanned = false;
    forgetReads(shared);
    if (isRepeated && (await options.reviewAgain?.()) === false) return exitCodes.failed;
    const read = await select();
    const checked = await prepareInNamespace(shared, read, () => prepare(context, shared, read, options));
    if (checked === undefined) return exitCodes.failed;
    // An import can take hours, and touches only claims that no service uses yet.
    await offerImports(context, checked.plan, questioner(context.terminal));
    isPlanned = true;
    return { ...checked, details, snapshot };
  });
  if (isPlanned && code !== exitCodes.ready && code !== exitCodes.manualStep)
    await suggestRollbacks(context, code, options);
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

async function dryRun(context: StackContext, read: ReadStack, options: DeployOptions): Promise<number> {
  const { namespace, terminal } = context;
  const { forceRecreate = false, registryAuth = true } = options;
  if (!(await hasNamespace(context))) {
    if (options.dryRun !== 'client')
      terminal.error(`the namespace ${namespace} does not exist yet, so the server cannot validate the objects`);
    const stack = newStackOf(read);
    if (terminal.isInteractive) printStackChanges(context, changesOfNewStack(stack), true);
    if (!options.isBrief)
      for (const object of objectsIn(stack)) terminal.line(`${nameOf(object, context)} created (dry run)`);
    return exitCodes.ready;
  }
  await rejectForeignObjects(context, read);
  const nodes = (await knownNodes(context)) ?? [];
  const plan = await planLocally(context, read, { ...options, nodes, registryAuth, forceRecreate });
  if (plan === undefined) return exitCodes.failed;
  if (plan.obstacles.length > 0) throw notPrepared(plan.obstacles);
  const checked = options.dryRun === 'client' ? undefined : await checkPlan(context, plan);
  if (checked && terminal.isInteractive) printStackChanges(context, await changesOfPlan(context, checked), true);
  if (checked && options.isBrief) return exitCodes.ready;
  const results = checked?.results;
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
  const { terminal } = context;
  if (terminal.isInteractive) printStackChanges(context, await changesOfPlan(shared, checked));
  const warnings = options.warnings ?? new StackWarnings(terminal);
  await warnOfKeptData(context, checked, warnings);
  for (const place of openedPlaces(context, plan))
    warnings.holdDanger(`this deploy removes the password of ${place}. To keep it, add basic_auth to x-berth-host`);
  const asks = plan.emptyVolumes.length > 0 && !options.yes && canAsk(terminal);
  if (asks || options.warnings === undefined) warnings.flush();
  if (asks && !(await confirmed(terminal, 'The services in the warnings above will start without their data.', false)))
    return undefined;
  await sendToNodes(
    context,
    plan.copies.map((copy) => ({ ...outgoingCopy(copy), origin: copy.origin })),
  );
  return checked;
}

async function warnOfKeptData(
  { client, namespace, terminal, world }: StackContext,
  { results }: CheckedPlan,
  warnings: StackWarnings,
): Promise<void> {
  const created = [...results.values()].flatMap(({ after, outcome }) =>
    after['kind'] === 'PersistentVolumeClaim' && outcome === 'created' ? { namespace, name: after.metadata.name } : [],
  );
  // A deploy does not depend on the history, or on the node of a deleted volume.
  const found = [...(await keptDeletionsInTime(client, world.timers, created))];
  for (const [name, kept] of found)
    if (kept !== 'unknown')
      warnings.holdDanger(
        `claim ${name} starts empty, but its node still has the data that was deleted at ${kept.deletedAt}. To bring it back, run "${kept.command}"`,
      );
  const unknown = found.flatMap(([name, kept]) => (kept === 'unknown' ? name : []));
  if (unknown.length > 0)
    terminal.error(
      `Warning: the search for deleted data of these new claims took too long: ${unknown.join(', ')}. "berth volume list -n ${namespace}" shows whether a node has any`,
    );
}
