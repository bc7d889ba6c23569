import { surplusText } from '@berth/client';
import {
  applyObject,
  type CheckedPlan,
  contentKey,
  type DeployContext,
  forgetReads,
  isVersion,
  manifestOf,
  nameOf,
  objectsIn,
  plannedRestarts,
  planStack,
  prepareInNamespace,
  type ReadStack,
  type ReleaseDetails,
  rejectForeignObjects,
  type StackPlan,
  selectServices,
  stackSurplus,
  withSharedReads,
} from '@berth/compose';
import { type ReviewRequest, reviewPlan, withOtherProfiles } from '@berth/compose/internal';
import { outgoingImage } from '../image/image-transfer.ts';
import { questioner } from '../terminal/confirmation.ts';
import { requireLocalRestores } from '../volume/archive-transfer.ts';
import { deletedData } from './checkout-facts.ts';
import { outgoingCopy } from './directory-copies.ts';
import type { BuildFlags } from './image-choice.ts';
import { provideImages, sendToNodes } from './image-supply.ts';
import { knownNodes, localProgram, reviewLocally } from './local-plan.ts';
import type { RehearsalOptions } from './rehearsal.ts';
import { release } from './release.ts';
import { suggestRollbacks } from './release-report.ts';
import { ReviewDialogue, type ReviewFlags } from './review-dialogue.ts';
import { exitCodes, type WaitOptions } from './rollout-report.ts';
import type { StackContext } from './stack-context.ts';
import { offerImports } from './volume-offers.ts';

export interface DeployOptions
  extends WaitOptions,
    Pick<RehearsalOptions, 'acceptLoss' | 'keep'>,
    BuildFlags,
    ReviewFlags,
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
  /** Of an earlier attempt of the same command. */
  readonly dialogue?: ReviewDialogue;
  /** Called after the review, before the first change. */
  onConfirmed?(): Promise<unknown>;
}

/**
 * Deploys the stack and returns the exit code. Nothing is changed until the images are on the nodes and the server has
 * validated everything. The cluster then carries the release out, whether or not this command waits.
 */
export async function deploy(given: StackContext, whole: ReadStack, options: DeployOptions): Promise<number> {
  const context = { ...given, client: given.client.withRetries(given.world) };
  const { details, dialogue = new ReviewDialogue(context, options), services = [], snapshot } = options;
  const shared = withSharedReads(context);
  const select = async () => await selectServices(shared, await withOtherProfiles(shared, whole), services);
  const factsFor: ReviewRequest['factsFor'] = async (releases, created) => {
    const claims = created.flatMap(({ kind, metadata }) => (kind === 'PersistentVolumeClaim' && metadata.name) || []);
    const [facts, deleted] = await Promise.all([options.factsFor?.(releases, created), deletedData(context, claims)]);
    return { ...facts, findings: [...(facts?.findings ?? []), ...deleted] };
  };
  if (options.dryRun) return await dryRun(context, await select(), { ...options, factsFor }, dialogue);
  if (options.rehearse === 'only')
    return await rehearseOnly(context, shared, await select(), { ...options, factsFor }, dialogue);
  if (!options.rehearse && (options.keep || options.acceptLoss))
    throw new Error(`${options.keep ? '--keep' : '--accept-loss'} belongs to a rehearsal, so it needs --rehearse`);
  if (snapshot) await requireLocalRestores(context.client, '--snapshot');
  let isPlanned = false;
  const code = await release(given, options, async () => {
    isPlanned = false;
    forgetReads(shared);
    const read = await select();
    const checked = await prepareInNamespace(shared, read, async () => {
      if (!(await confirmBeforeImages(context, read, options, dialogue))) return undefined;
      const plan = await planWithImages(context, shared, read, options);
      const reviewed = plan && (await reviewPlan(shared, plan, { factsFor }));
      if (!reviewed || !(await dialogue.confirm(reviewed))) return undefined;
      await sendDirectories(context, plan);
      return reviewed.checked;
    });
    if (checked === undefined) return exitCodes.failed;
    const rehearsal = options.rehearse ? await rehearsedFirst(context, checked, options) : undefined;
    if (typeof rehearsal === 'number') return rehearsal;
    await options.onConfirmed?.();
    // An import can take hours, and touches only claims that no service uses yet.
    await offerImports(context, checked.plan, questioner(context.terminal));
    isPlanned = true;
    return { ...checked, details: { ...details, ...dialogue.details, rehearsal }, snapshot };
  });
  if (isPlanned) await suggestRollbacks(context, code);
  return code;
}

function sendDirectories(context: StackContext, { copies }: StackPlan): Promise<void> {
  return sendToNodes(
    context,
    copies.map((copy) => ({ ...outgoingCopy(copy), origin: copy.origin })),
  );
}

/** The exit code unless the release may be deployed. */
async function rehearsedFirst(
  context: StackContext,
  checked: CheckedPlan,
  options: DeployOptions,
): Promise<ReleaseDetails['rehearsal'] | number> {
  const { displaced, plan, results } = checked;
  const isSame = results.values().every(({ outcome }) => outcome === 'unchanged') && displaced.length === 0;
  if (isSame && plannedRestarts(context, plan).size === 0 && (await stackSurplus(context, plan)).length === 0)
    return void context.terminal.line('Nothing changes, so there is nothing to rehearse.');
  return await (await import('./rehearsal.ts')).rehearseRelease(context, checked, { ...options, deploys: true });
}

/** `berth stack rehearse`. It changes nothing in production, so it waits for no release and asks nothing. */
async function rehearseOnly(
  context: StackContext,
  shared: DeployContext,
  read: ReadStack,
  options: DeployOptions,
  dialogue: ReviewDialogue,
): Promise<number> {
  let code: number = exitCodes.failed;
  // A namespace that was created for this is deleted again.
  await prepareInNamespace(shared, read, async () => {
    const plan = await planWithImages(context, shared, read, options);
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
  });
  return code;
}

/** An accident costs no build, and moves no tag on a node. */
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
  await dialogue.confirm(reviewed);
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
async function planWithImages(
  context: StackContext,
  shared: DeployContext,
  whole: ReadStack,
  options: DeployOptions,
): Promise<StackPlan | undefined> {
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
  return await planStack(shared, read, {
    program: localProgram(context, current),
    nodes: current,
    built,
    existing,
    registryAuth,
    forceRecreate,
    pullTimeoutMs,
  });
}
