// The leader's work for an ImageWatch. Each step ends with one write of the status, from which the next one continues.

import { formatTime, given, podTemplateHash, withDigest } from '@berth/api';
import {
  type CopyVerdict,
  hasVerdict,
  type ImageUpdate,
  type ImageWatch,
  type ImageWatchStatus,
  isReleaseFinished,
  type StackCopy,
  type StackRelease,
  windowStartMs,
} from '@berth/api/stack';
import { found } from '@berth/client';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { liveServices } from '../cluster/stack-view.ts';
import { stackCopyPath, submitCopy } from '../copies/copy-submission.ts';
import { NotPrepared } from '../planning/plan-checks.ts';
import { nodeAccess, servedRelease, settledRelease } from '../planning/repeated-release.ts';
import { templatesHash } from '../releases/release-gate.ts';
import { awaitTurn, releaseObjects, releaseStartedBy, submitRelease } from '../releases/release-submission.ts';
import { planUpdates, pullSecretsOf, pullUpdates } from './update-release.ts';
import {
  contentsOf,
  havePassed,
  knownDigest,
  nextCheckMs,
  nextUpdates,
  type UpdateChange,
  type WatchedImage,
  watchedImages,
  withChange,
  withCheck,
  withContents,
  withPassed,
  withRetries,
  withServing,
} from './update-rules.ts';

/** A stack that is being deployed, or is stopped, is looked at again after this time. */
const busyMs = 300_000;
const timeoutSeconds = 600;

export interface WatchStep {
  readonly status: ImageWatchStatus;
  /** When the next step is due, unless a copy or a release changes earlier. */
  readonly dueMs: number;
}

/** The client of the context has the rights of the watch's author. */
export async function watchStep(context: DeployContext, watch: ImageWatch): Promise<WatchStep> {
  const { spec, status: stored = {} } = watch;
  const nowMs = context.world.clock.wallMs();
  // These come first, so that a release which has succeeded is also seen to serve.
  const releases = (await releaseObjects(context)) ?? [];
  const served = await servedRelease(context);
  const images = served === undefined ? [] : watchedImages(served, spec);
  const status = withServing(stored, images);
  const now = formatTime(nowMs);
  if (nextCheckMs(watch) <= nowMs)
    return {
      status: withRetries(await check(context, { ...watch, status }, images), served?.number, now),
      dueMs: nowMs,
    };
  const updates = nextUpdates({ ...watch, status }, nowMs);
  const waits = spec.window && spec.suspend !== true && status.updates?.some(({ state }) => state === 'Passed');
  const restMs = Math.min(nextCheckMs(watch), waits && spec.window ? windowStartMs(spec.window, nowMs) : Infinity);
  const [first] = updates;
  if (first === undefined) return { status, dueMs: restMs };
  const change = await advance(context, first, withPassed(status, updates), { releases, spec }).catch(
    (error: Error): UpdateChange => ({
      state: 'Inconclusive',
      message: error.message,
      separates: first.state === 'Found' && error instanceof NotPrepared,
    }),
  );
  if (change === undefined) return { status, dueMs: nowMs + busyMs };
  return { status: withChange(status, updates, change, now), dueMs: nowMs };
}

/** Records the end of a check. It also fails if it cannot begin, as for a revoked author. */
export function withCheckResult(
  { spec, status = {} }: ImageWatch,
  error: string | undefined,
  nowMs: number,
): ImageWatchStatus {
  const failures = error === undefined ? undefined : (status.failures ?? 0) + 1;
  return given({
    ...status,
    checkedAt: formatTime(nowMs),
    checkId: spec.checkId,
    error: error?.slice(0, 1_000),
    failures,
  });
}

async function check(
  context: DeployContext,
  watch: ImageWatch,
  images: readonly WatchedImage[],
): Promise<ImageWatchStatus> {
  const nowMs = context.world.clock.wallMs();
  const [{ nodes, program }, pullSecrets, live] = await Promise.all([
    nodeAccess(context),
    pullSecretsOf(context),
    liveServices(context),
  ]);
  let { status = {} } = watch;
  const isRequested = watch.spec.checkId !== status.checkId;
  const [errors, resolved]: readonly [string[], string[]] = [[], []];
  for (const watched of images) {
    // The node of a service is known to reach its registry.
    const own = watched.services.flatMap((name) => live.get(name)?.allPods ?? []).map(({ spec }) => spec.nodeName);
    const ready = nodes.filter((each) => each.ready);
    const used = ready.filter(({ name }) => own.includes(name));
    const platforms = Map.groupBy(used.length > 0 ? used : ready.slice(0, 1), ({ architecture }) => architecture);
    const asked = [...platforms.values()].flatMap((same) => same.slice(0, 1));
    const [node] = asked;
    const idsOf = async (name: string): Promise<readonly string[]> => {
      const all = asked.map((each) => program.inspectImage(each.name, { name, pull: 'missing', pullSecrets }));
      return (await Promise.all(all)).map((image) => image?.contentId ?? image?.id ?? name).toSorted();
    };
    try {
      if (node === undefined) throw new Error('no node is ready');
      const answer = await program.inspectImage(node.name, { name: watched.image, pull: 'resolve', pullSecrets });
      const [named] = answer?.digests ?? [];
      if (named === undefined) throw new Error('the registry has not given a digest');
      // Only a pull shows which image of an index the engine selects. It downloads no layer that the node has.
      for (const each of watched.digests.includes(named) ? [] : [named, ...watched.digests]) {
        const reference = withDigest(watched.image, each);
        // The registry may have lost a digest that runs.
        const ids =
          contentsOf(status, reference) ??
          (await idsOf(reference).catch((error: unknown) => {
            if (each === named) throw error;
          }));
        if (ids) status = withContents(status, reference, ids);
      }
      const digest = knownDigest(status, watched, named);
      status = withCheck(status, { watched, digest, isRequested, now: formatTime(nowMs) });
      resolved.push(watched.image);
    } catch (error) {
      errors.push(`${watched.image}: ${(error as Error).message}`);
    }
  }
  return withCheckResult({ ...watch, status: { ...status, images: resolved } }, errors.join('; ') || undefined, nowMs);
}

/** `update` has the state of those that advance, and `all` are the images of their release. Undefined while they wait. */
async function advance(
  context: DeployContext,
  update: ImageUpdate,
  all: readonly ImageUpdate[],
  {
    releases,
    spec: { acceptedLosses = [] },
  }: Pick<ImageWatch, 'spec'> & { readonly releases: readonly StackRelease[] },
): Promise<UpdateChange | undefined> {
  if (update.state === 'Rehearsing') return await rehearsalResult(context, update);
  const startedBy = podTemplateHash([update.digest, update.since]);
  const started =
    releaseStartedBy(releases, startedBy) ?? releases.find(({ metadata }) => metadata.name === update.operation);
  if (started !== undefined && started.status?.phase !== 'Outdated') return deployResult(started, update);
  // Another release has overtaken its own.
  if (update.state === 'Deploying') return { state: 'Found' };
  if (!releases.every(isReleaseFinished)) return undefined;
  const turn = await awaitTurn(context, 0);
  const release = await settledRelease(context);
  if (typeof release === 'string') return { state: 'Inconclusive', message: release };
  const access = await nodeAccess(context);
  const planned = { ...(await planUpdates(context, release, access, all)), wait: true };
  const templates = templatesHash(planned.plan);
  if (!havePassed(all, release.number, templates)) {
    const copy = await submitCopy(context, planned, { acceptedLosses, timeoutSeconds });
    if (typeof copy === 'string') return { state: 'Inconclusive', message: copy };
    return { state: 'Rehearsing', release: release.number, operation: copy.metadata.name ?? '' };
  }
  await pullUpdates(context, access, all);
  const request = { ...planned, details: { ...planned.details, rehearsal: { copy: update.operation ?? '' } } };
  const result = await submitRelease(context, request, { ...turn, timeoutSeconds, startedBy });
  if (result === 'outdated') return undefined;
  return { state: 'Deploying', release: release.number, operation: result.metadata.name ?? '', templates };
}

async function rehearsalResult(
  context: DeployContext,
  { operation = '', release = 0 }: ImageUpdate,
): Promise<UpdateChange | undefined> {
  const copy = await found<StackCopy>(context.client, stackCopyPath(context, operation));
  if (copy === undefined) return { state: 'Inconclusive', message: 'its copy was deleted' };
  if (!hasVerdict(copy)) return undefined;
  const { message, phase, templates } = copy.status ?? {};
  return given({ state: phase as CopyVerdict, message, release, operation, templates, separates: phase === 'Failed' });
}

/** After a success, the next step finds that the image serves. */
function deployResult(
  started: StackRelease,
  { release = 0, state, templates = '' }: ImageUpdate,
): UpdateChange | undefined {
  const { error, message = error, phase } = started.status ?? {};
  const operation = started.metadata.name ?? '';
  if (!isReleaseFinished(started))
    return state === 'Deploying' ? undefined : { state: 'Deploying', release, operation, templates };
  const text =
    phase === 'Succeeded' ? 'it was deployed, and then rolled back' : `its deploy has not succeeded: ${message}`;
  return { state: 'Failed', message: text, operation };
}
