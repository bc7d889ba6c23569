import { refuseOldServers, surplusText } from '@berth/client';
import {
  applyObject,
  type CheckedPlan,
  contentKey,
  deletedData,
  forgetReads,
  isVersion,
  manifestOf,
  nameOf,
  objectsIn,
  type PlanOptions,
  plannedRestarts,
  planStack,
  prepareInNamespace,
  type ReadStack,
  type ReleaseDetails,
  type ReviewRequest,
  rejectForeignObjects,
  reviewPlan,
  type StackPlan,
  selectServices,
  stackSurplus,
  unrehearsed,
  withOtherProfiles,
} from '@berth/stack';
import { questioner } from '../terminal/confirmation.ts';
import { convertDirectories, convertiblePaths } from './directory-conversion.ts';
import { outgoingCopy } from './directory-copies.ts';
import { engineFacts } from './image-builds.ts';
import type { BuildFlags } from './image-choice.ts';
import { type SupplyOptions, sendToNodes, supplyImages } from './image-supply.ts';
import { knownNodes, localProgram, reviewLocally } from './local-plan.ts';
import type { RehearsalOptions } from './rehearsal.ts';
import { release } from './release.ts';
import { suggestRollbacks } from './release-report.ts';
import { ReviewDialogue, type ReviewFlags } from './review-dialogue.ts';
import { exitCodes, type WaitOptions } from './rollout-report.ts';
import { readPlanAhead, sharing, withSharedClient } from './shared-client.ts';
import type { StackContext } from './stack-context.ts';
import { offerImports, withUnimportedData } from './volume-offers.ts';

export interface DeployOptions
  extends WaitOptions,
    Pick<RehearsalOptions, 'acceptLoss' | 'keep'>,
    BuildFlags,
    ReviewFlags,
    Pick<PlanOptions, 'convertiblePaths'>,
    Pick<ReviewRequest, 'factsFor'> {
  readonly dryRun: boolean | 'client';
  /** False: the user's `docker login` is not stored in the namespace. */
  readonly registryAuth?: boolean;
  /** Replace the pods of unchanged services too. */
  readonly forceRecreate?: boolean;
  /** Deploy only these services. */
  readonly services?: readonly string[];
  readonly details?: ReleaseDetails;
  /** Of the stored settings with which the stack was read. */
  readonly settingsStamp?: string;
  /** Take snapshots of the stack's data before the first change. */
  readonly snapshot?: boolean;
  /** Rehearse the release on a copy first. With `only`, nothing is deployed. */
  readonly rehearse?: boolean | 'only' | undefined;
  /** Called when it is known whether a rehearsal is due, and again when it has passed. */
  readonly onRehearsalDue?: (isDue: boolean) => void;
  /** The stored settings ask for a rehearsal, so the cluster needs an acceptance for a release without one. */
  readonly requiresRehearsal?: boolean | undefined;
  /** Of an earlier attempt of the same command. */
  readonly dialogue?: ReviewDialogue;
  /** Called after the review, before the first change. */
  onConfirmed?(): Promise<unknown>;
}

/**
 * Deploys the stack and returns the exit code. Nothing is changed until the images are on the nodes and the server has
 * validated everything. The cluster then carries the release out, whether or not this command waits.
 */
export async function deploy(own: StackContext, whole: ReadStack, options: DeployOptions): Promise<number> {
  const given = withSharedClient(own);
  const context = { ...given, client: given.client.withRetries(given.world) };
  const { details, dialogue = new ReviewDialogue(context, options), services = [], snapshot } = options;
  const shared = sharing(context);
  const select = async () => await selectServices(shared, await withOtherProfiles(shared, whole), services);
  const factsFor: ReviewRequest['factsFor'] = async (releases, created) => {
    const [facts, deleted] = await Promise.all([options.factsFor?.(releases, created), deletedData(context, created)]);
    return { ...facts, findings: [...(facts?.findings ?? []), ...deleted] };
  };
  if (options.dryRun)
    return await dryRun(context, await select(), await withConversions(shared, { ...options, factsFor }), dialogue);
  options.onRehearsalDue?.(Boolean(options.rehearse));
  if (options.rehearse === 'only')
    return await rehearseOnly(context, shared, await select(), { ...options, factsFor }, dialogue);
  if (!options.rehearse && (options.keep || options.acceptLoss))
    throw new Error(`${options.keep ? '--keep' : '--accept-loss'} belongs to a rehearsal, so it needs --rehearse`);
  await refuseOldServers(shared.client);
  let isPlanned = false;
  const code = await release(given, options, async () => {
    isPlanned = false;
    readPlanAhead(shared);
    const prepared = await preparePlan(context, shared, await select(), { ...options, factsFor }, dialogue).catch(
      (error: unknown) => unplanned(context, options, error),
    );
    if (typeof prepared === 'number') return prepared;
    const { checked, conversions = 0 } = prepared;
    if (checked === undefined) return await unplanned(context, options);
    const changesNothing = await isUnchanged(shared, checked);
    if (options.rehearse && changesNothing) context.terminal.line('Nothing changes, so there is nothing to rehearse.');
    const skipped = unrehearsed(context);
    const skips = changesNothing || options.rehearse === false || dialogue.names(skipped);
    if (skips && options.requiresRehearsal) dialogue.accept([skipped]);
    const rehearsal =
      options.rehearse && !skips
        ? await (await import('./rehearsal.ts')).rehearseRelease(context, checked, { ...options, deploys: true })
        : undefined;
    if (typeof rehearsal === 'number') return rehearsal;
    options.onRehearsalDue?.(false);
    await options.onConfirmed?.();
    // An import can take hours, and touches only claims that no service uses yet.
    const imports = conversions + (await offerImports(context, checked.plan, questioner(context.terminal)));
    isPlanned = true;
    return { ...checked, changesNothing, imports, details: { ...details, ...dialogue.details, rehearsal }, snapshot };
  });
  if (isPlanned) await suggestRollbacks(context, code);
  return code;
}

/** The exit code of a release that could not be planned. */
async function unplanned(context: StackContext, { rehearse }: DeployOptions, error?: unknown): Promise<number> {
  if (rehearse)
    return await (await import('./rehearsal.ts')).reportUnplanned(context, error, { deploys: rehearse === true });
  if (error !== undefined) throw error;
  return exitCodes.failed;
}

/** Plans and reviews the release, and sends its files. After a conversion of directories, it plans again with their claims. */
async function preparePlan(
  context: StackContext,
  shared: StackContext,
  read: ReadStack,
  given: DeployOptions,
  dialogue: ReviewDialogue,
): Promise<{ readonly checked: CheckedPlan | undefined; readonly conversions?: number }> {
  // The engine answers during the review. A build reports its failure.
  const engine = read.builds.length > 0 ? knownNodes(shared).then((nodes = []) => engineFacts(nodes)) : undefined;
  engine?.catch(() => undefined);
  const prepare = (options: DeployOptions) =>
    prepareInNamespace(shared, read, async () => {
      // The creation of the namespace has ended the earlier reads.
      readPlanAhead(shared);
      if (!(await confirmBeforeImages(shared, read, options, dialogue))) return undefined;
      const plan = await planWithImages(shared, read, { ...options, engine });
      const reviewed = plan && (await reviewPlan(shared, plan, options));
      if (!reviewed || !(await dialogue.confirm(await withUnimportedData(shared, plan, reviewed)))) return undefined;
      await sendDirectories(shared, plan);
      return reviewed.checked;
    });
  const checked = await prepare(await withConversions(shared, given));
  if (checked?.plan.conversions === undefined) return { checked };
  await convertDirectories(context, checked.plan, given.timeoutSeconds * 1_000);
  forgetReads(shared);
  // The user has confirmed this release already, and its services are down until it begins.
  const plan = await planWithImages(shared, read, given);
  const reviewed = plan && (await reviewPlan(shared, plan, given));
  if (reviewed !== undefined && reviewed.checked === undefined) dialogue.report(reviewed);
  if (reviewed !== undefined) dialogue.assume(reviewed);
  if (plan !== undefined) await sendDirectories(shared, plan);
  return { checked: reviewed?.checked, conversions: checked.plan.conversions.length };
}

/** A conversion deletes its services, so it needs a deploy that creates all of them again, and that no rehearsal can stop. */
async function withConversions(context: StackContext, options: DeployOptions): Promise<DeployOptions> {
  if (options.rehearse || (options.services ?? []).length > 0) return options;
  return { ...options, convertiblePaths: await convertiblePaths(context) };
}

export function sendDirectories(context: StackContext, { copies }: StackPlan): Promise<void> {
  return sendToNodes(
    context,
    copies.map((copy) => ({ ...outgoingCopy(copy), origin: copy.origin })),
  );
}

async function isUnchanged(context: StackContext, { displaced, plan, results }: CheckedPlan): Promise<boolean> {
  const isSame = results.values().every(({ outcome }) => outcome === 'unchanged') && displaced.length === 0;
  return isSame && plannedRestarts(context, plan).size === 0 && (await stackSurplus(context, plan)).length === 0;
}

/** `berth stack rehearse`. It changes nothing in production, so it waits for no release and asks nothing. */
async function rehearseOnly(
  context: StackContext,
  shared: StackContext,
  read: ReadStack,
  options: DeployOptions,
  dialogue: ReviewDialogue,
): Promise<number> {
  let code: number | undefined;
  // A namespace that was created for this is deleted again.
  await prepareInNamespace(shared, read, async () => {
    const plan = await planWithImages(shared, read, options);
    const reviewed = plan && (await reviewPlan(shared, plan, options));
    if (reviewed !== undefined) dialogue.report(reviewed);
    if (reviewed?.checked === undefined) return undefined;
    await sendDirectories(context, reviewed.checked.plan);
    const result = await (await import('./rehearsal.ts')).rehearseRelease(context, reviewed.checked, {
      ...options,
      deploys: false,
    });
    code = typeof result === 'number' ? result : exitCodes.ready;
    return options.keep && code !== exitCodes.ready ? code : undefined;
  }).catch(async (error: unknown) => {
    code ??= await unplanned(context, options, error);
  });
  return code ?? (await unplanned(context, options));
}

/** An accident costs no build and no pull. */
async function confirmBeforeImages(
  context: StackContext,
  read: ReadStack,
  options: DeployOptions,
  dialogue: ReviewDialogue,
): Promise<boolean> {
  const pulls = read.services.some(({ images }) => images.some(({ pull }) => pull === 'always'));
  if (options.yes || (read.builds.length === 0 && !pulls)) return true;
  const reviewed = await reviewLocally(context, read, { ...options, validates: false });
  return reviewed !== undefined && (await dialogue.confirmEarly(reviewed));
}

async function dryRun(
  context: StackContext,
  read: ReadStack,
  options: DeployOptions,
  dialogue: ReviewDialogue,
): Promise<number> {
  const { namespace, terminal } = context;
  const validates = options.dryRun !== 'client';
  const reviewed = await reviewLocally(context, read, { ...options, validates });
  if (reviewed === undefined) return exitCodes.failed;
  const { checked, plan, stack } = reviewed;
  if (plan) await rejectForeignObjects(context, read);
  else if (validates)
    terminal.error(`the namespace ${namespace} does not exist yet, so the server cannot validate the objects`);
  await dialogue.confirm(await withUnimportedData(context, { members: [], ...stack }, reviewed));
  if (options.isBrief && (checked || !plan)) return exitCodes.ready;
  for (const object of objectsIn(stack).filter((each) => !isVersion(each))) {
    const known = plan ? checked?.results.get(contentKey(object)) : { outcome: 'created' };
    const { outcome } = known ?? (await applyObject(context, manifestOf(object), options));
    terminal.line(`${nameOf(object, context)} ${outcome} (dry run)`);
  }
  if (plan === undefined) return exitCodes.ready;
  for (const line of plannedRestarts(context, plan).values()) terminal.line(`${line} (dry run)`);
  for (const each of await stackSurplus(context, plan)) terminal.line(`${surplusText(each, 'deleted')} (dry run)`);
  return exitCodes.ready;
}

/** Builds the images, sends them to the nodes, and plans the deploy with them. */
export async function planWithImages(
  shared: StackContext,
  whole: ReadStack,
  options: BuildFlags &
    SupplyOptions &
    Pick<DeployOptions, 'convertiblePaths' | 'forceRecreate' | 'registryAuth' | 'timeoutSeconds'>,
): Promise<StackPlan | undefined> {
  const { forceRecreate = false, registryAuth = true, timeoutSeconds } = options;
  const pullTimeoutMs = timeoutSeconds * 1_000;
  const { built, existing, read } = await supplyImages(shared, whole, { ...options, registryAuth, pullTimeoutMs });
  readPlanAhead(shared);
  const nodes = (await knownNodes(shared)) ?? [];
  const program = localProgram(shared, nodes);
  return await planStack(shared, read, {
    program,
    nodes,
    convertiblePaths: options.convertiblePaths,
    built,
    existing,
    registryAuth,
    forceRecreate,
    pullTimeoutMs,
  });
}
