import { deepEqual, formatTime, noneIfForbidden } from '@berth/api';
import { abbreviatedImage, withoutNamespace } from '@berth/api/internal';
import { ApiFailure } from '@berth/client';
import { templateOf } from '../convert/workload-template.ts';
import { isVersion } from './content-versions.ts';
import type { DeployContext } from './deploy-context.ts';
import { asApplied, isSameContent, type ReleaseContent, releaseContent } from './release-content.ts';
import { releaseWithInputs } from './release-inputs.ts';
import {
  createRecord,
  type Release,
  type ReleaseDetails,
  type ReleaseSummary,
  removeRecord,
  type StackAccess,
  storedReleases,
  summaryOf,
  updateRecord,
} from './release-records.ts';
import { isDeployed, observed, workloadsOf } from './release-results.ts';
import { expiredReleases } from './release-retention.ts';
import { objectsIn, type StackPlan } from './stack-plan.ts';
import { surplusObjects } from './stack-pruning.ts';
import { liveServices } from './stack-view.ts';

/**
 * The releases of a stack, oldest first. The result of the newest one is settled from the cluster's state, and is
 * stored unless this is a dry run or the user may only read.
 */
export async function stackReleases(
  context: StackAccess,
  { dryRun = false }: { readonly dryRun?: boolean } = {},
): Promise<readonly Release[]> {
  const stored = await storedReleases(context);
  const newest = stored.at(-1);
  if (newest === undefined) return [];
  const wanted = workloadsOf(newest).map((workload) => ({ workload }));
  const settled = observed(newest, await liveServices(context, wanted), stored);
  if (!dryRun && !deepEqual(settled, newest)) await updateRecord(context, settled).catch(noneIfForbidden);
  return [...stored.slice(0, -1).map(superseded), settled];
}

function superseded(release: Release): Release {
  return release.result === 'pending' ? { ...release, result: 'superseded' } : release;
}

interface Conclusion extends Pick<ReleaseSummary, 'hosts'> {
  readonly result: 'succeeded' | 'failed' | 'superseded';
  readonly isIncomplete?: boolean;
}

/** Stores how a release has ended. A success counts only if the whole stack shows it. One that has served stays so. */
export async function concludeRecord(
  context: StackAccess,
  number: number | undefined,
  { hosts, isIncomplete, result }: Conclusion,
): Promise<void> {
  const stored = await storedReleases(context);
  const own = stored.find((each) => each.number === number);
  if (own === undefined) return;
  const live = await liveServices(
    context,
    workloadsOf(own).map((workload) => ({ workload })),
  );
  const seen = observed({ ...own, operation: undefined }, live, stored);
  const { images, oneOff } = seen;
  const concluded: Release =
    result === 'succeeded' || own.result === 'served'
      ? { ...seen, hosts: undefined }
      : { ...own, images, oneOff, hosts, result, ...(isIncomplete && { isIncomplete }) };
  if (JSON.stringify(summaryOf(concluded)) !== JSON.stringify(summaryOf(own))) await updateRecord(context, concluded);
}

/**
 * Records a plan before its first write, and returns the number of its release. A plan that changes nothing continues
 * the newest release. Undefined if the server refuses the record, for example because of a quota.
 */
export async function recordRelease(
  context: DeployContext,
  plan: StackPlan,
  details: ReleaseDetails = {},
  operation?: string,
): Promise<number | undefined> {
  try {
    const releases = await withRunningRelease(context, plan, await stackReleases(context));
    if (operation !== undefined && releases.at(-1)?.operation === operation) return releases.at(-1)?.number;
    const surplus = surplusObjects(context, plan, plan.members);
    const remaining = plan.members.filter((each) => isVersion(each) || !surplus.includes(each));
    const content = releaseContent([...objectsIn(plan), ...asApplied(remaining)]);
    const newest = releases.at(-1);
    const isRepeated = newest && !newest.isIncomplete && isSameContent(newest.content, content);
    const { returnsTo } = plan;
    // Most of the stack is still from the earlier inputs after a deploy of some services.
    const inputs = returnsTo ? returnsTo.inputs : plan.selected ? releaseWithInputs(releases)?.inputs : details.inputs;
    const { settingsVersion } = returnsTo ?? details;
    if (isRepeated && isDeployed(newest, plan.live) && !details.snapshots) {
      const retry = newest.result === 'served' ? {} : { result: 'pending' as const, ...(operation && { operation }) };
      const continued = { ...newest, ...(inputs && { inputs }), ...(settingsVersion && { settingsVersion }), ...retry };
      if (!deepEqual(continued, newest)) await updateRecord(context, continued);
      return newest.number;
    }
    const summary: ReleaseSummary = {
      ...nextSummary(releases, content),
      ...details,
      inputs,
      settingsVersion,
      operation,
      user: await userName(context),
      time: formatTime(context.world.clock.wallMs()),
      ...(returnsTo && {
        rollbackOf: returnsTo.rollbackOf ?? returnsTo.number,
        commit: returnsTo.commit,
        oneOff: returnsTo.oneOff,
      }),
    };
    const release = await createRecord(context, summary, content);
    for (const each of expiredReleases([...releases, release])) await removeRecord(context, each);
    return release.number;
  } catch (error) {
    // Without a record, nothing would lead to the snapshots.
    if (!(error instanceof ApiFailure && [403, 413, 422].includes(error.code)) || details.snapshots) throw error;
    context.terminal.error(`Warning: the release history of this stack cannot be updated: ${error.message}`);
    return undefined;
  }
}

/** Adds a record for a stack that serves without one, as after a deploy with 0.3.0. */
async function withRunningRelease(
  context: StackAccess,
  { live, members }: StackPlan,
  releases: readonly Release[],
): Promise<readonly Release[]> {
  if (live.size === 0 || releases.some((each) => isDeployed(each, live))) return releases;
  const content = releaseContent(asApplied(members));
  const { content: _content, ...summary } = observed({ ...nextSummary(releases, content), content }, live, releases);
  const isUseful = workloadsOf({ content }).length > 0 && (summary.result === 'served' || releases.length === 0);
  return isUseful ? [...releases, await createRecord(context, summary, content)] : releases;
}

function nextSummary(releases: readonly Release[], content: ReleaseContent): ReleaseSummary {
  const containers = workloadsOf({ content }).flatMap((each) => templateOf(each).spec?.containers ?? []);
  return {
    number: (releases.at(-1)?.number ?? 0) + 1,
    result: 'pending',
    images: Object.fromEntries(containers.map(({ image = '' }) => [image, ''])),
    oneOff: [],
    versions: [...new Set(Object.values(content.dataFrom))],
  };
}

async function userName({ client }: StackAccess): Promise<string | undefined> {
  const { status } = await client.json<{ readonly status?: { readonly userInfo?: { readonly username?: string } } }>({
    method: 'POST',
    path: '/apis/authentication.k8s.io/v1/selfsubjectreviews',
    body: { apiVersion: 'authentication.k8s.io/v1', kind: 'SelfSubjectReview' },
  });
  return status?.userInfo?.username;
}

/** The cells of a release in the tables of the command and the dashboard. */
export function releaseCells({
  commit,
  images,
  number,
  result,
  rollbackOf,
  time,
  user,
}: ReleaseSummary): Readonly<Record<'release' | 'result' | 'time' | 'user' | 'commit' | 'images', string>> {
  const origin = time === undefined ? ' (found running)' : rollbackOf ? ` (rollback to ${rollbackOf})` : '';
  return {
    release: `${number}${origin}`,
    result,
    time: time ?? '-',
    user: user ?? '-',
    commit: commit?.replace(/(?<=^[\da-f]{8})[\da-f]+/, '') ?? '-',
    images: Object.keys(images)
      .map((name) => abbreviatedImage(withoutNamespace(name)))
      .join(', '),
  };
}
