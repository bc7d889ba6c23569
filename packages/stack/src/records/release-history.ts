import { abbreviatedImage, deepEqual, withDigest, withoutNamespace } from '@berth/api';
import { noneIfForbidden } from '@berth/api/basics';
import { liveServices } from '../cluster/stack-view.ts';
import {
  type Release,
  type ReleaseSummary,
  type StackAccess,
  storedReleases,
  summaryOf,
  updateRecord,
} from './release-records.ts';
import { observed, workloadsOf } from './release-results.ts';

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
  const marked = (release: Release): Release =>
    stored.some(({ withdraws }) => withdraws === release.number) ? { ...release, isWithdrawn: true } : release;
  return [...stored.slice(0, -1).map(superseded).map(marked), settled];
}

function superseded(release: Release): Release {
  return release.result === 'pending' ? { ...release, result: 'superseded' } : release;
}

interface Conclusion extends Pick<ReleaseSummary, 'hosts' | 'pages'> {
  readonly result: 'succeeded' | 'failed' | 'superseded';
  readonly isIncomplete?: boolean;
}

/** Stores how a release has ended. A success counts only if the whole stack shows it. One that has served stays so. */
export async function concludeRecord(
  context: StackAccess,
  number: number | undefined,
  { hosts, isIncomplete, pages, result }: Conclusion,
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
      ? { ...seen, hosts: undefined, pages: undefined }
      : { ...own, images, oneOff, hosts, pages, result, ...(isIncomplete && { isIncomplete }) };
  if (JSON.stringify(summaryOf(concluded)) !== JSON.stringify(summaryOf(own))) await updateRecord(context, concluded);
}

/** The cells of a release in the tables of the command and the dashboard. */
export function releaseCells({
  commit,
  images,
  imageUpdates,
  importInto,
  isWithdrawn,
  number,
  refillOf,
  restoreOf,
  result,
  rollbackOf,
  time,
  user,
  withdraws,
}: ReleaseSummary): Readonly<Record<'release' | 'result' | 'time' | 'user' | 'commit' | 'images', string>> {
  const source = [
    restoreOf && `restore of ${restoreOf}`,
    importInto && `import into ${importInto}`,
    refillOf && `refill from ${refillOf.replace(/.*\//, '')}`,
    imageUpdates && `update of ${imageUpdates.map((each) => withDigest(each, undefined)).join(', ')}`,
    rollbackOf && `${withdraws ? 'automatic ' : ''}rollback to ${rollbackOf}`,
  ].find(Boolean);
  const origin = time === undefined ? ' (found running)' : source ? ` (${source})` : '';
  return {
    release: `${number}${origin}`,
    result: isWithdrawn ? 'withdrawn' : result,
    time: time ?? '-',
    user: user ?? '-',
    commit: commit?.replace(/(?<=^[\da-f]{8})[\da-f]+/, '') ?? '-',
    images: Object.keys(images)
      .map((name) => abbreviatedImage(withoutNamespace(name)))
      .join(', '),
  };
}

/** For the same tables. Undefined for a release without a rehearsal. */
export function rehearsalCell({ rehearsal }: ReleaseSummary): string | undefined {
  return rehearsal && (rehearsal.rollback === 'fails' ? 'passed, earlier code fails' : 'passed');
}
