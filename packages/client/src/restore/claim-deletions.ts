import type { ChangeRecord, JsonRequest, PersistentVolumeClaim } from '@berth/api';
import { type ComparedObject, isPinClaim, specOf } from '@berth/api/backup';
import { ApiFailure } from '@berth/api/basics';
import { deletedVolume } from './deleted-volume.ts';
import { findObject } from './restore-client.ts';

export interface HistoryClient {
  json<T>(request: JsonRequest & { readonly signal?: AbortSignal }): Promise<T>;
  asOf(moment: string): HistoryClient;
}

export interface Deadlines {
  after(delayMs: number, action: () => void): Disposable;
}

interface KeptDeletion {
  readonly deletedAt: string;
  readonly command: string;
}

interface ClaimName {
  readonly namespace: string;
  readonly name: string;
}

interface ClaimDeletion {
  /** The last revision at which the claim existed. */
  readonly at: string;
  readonly deletedAt: string;
}

const namespacePath = (name: string) => `/api/v1/namespaces/${encodeURIComponent(name)}`;
const claimsPath = (namespace: string) => `${namespacePath(namespace)}/persistentvolumeclaims`;
const pathOf = ({ name, namespace }: ClaimName) => `${claimsPath(namespace)}/${encodeURIComponent(name)}`;

/** The deletions of the claims with this name that the user may see, newest first. */
async function* deletionsOf(client: HistoryClient, claim: ClaimName): AsyncGenerator<ClaimDeletion, undefined> {
  let before: number | undefined;
  do {
    const page: { readonly items: readonly ChangeRecord[]; readonly before?: number } = await client.json({
      path: pathOf(claim),
      query: { history: true, limit: 500, before },
    });
    for (const { revision, time, type } of page.items)
      if (type === 'deleted') yield { at: String(revision - 1), deletedAt: time };
    before = page.before;
  } while (before !== undefined);
}

export async function presentRevision(client: HistoryClient, namespace: string): Promise<string> {
  const { metadata } = await client.json<ComparedObject>({ path: claimsPath(namespace), query: { limit: 1 } });
  return String(metadata['resourceVersion']);
}

/** The revision to which a claim is restored in order to undo its last deletion, which may be in progress. */
export async function revisionBeforeDeletion(client: HistoryClient, claim: ClaimName): Promise<string> {
  const now = await presentRevision(client, claim.namespace);
  if ((await findObject(client, pathOf(claim)))?.metadata['deletionTimestamp'] !== undefined) return now;
  for await (const { at } of deletionsOf(client, claim)) return at;
  throw new Error(
    `the history has no deletion of claim ${claim.namespace}/${claim.name}: pass --at for an earlier state, or look for its directory with "berth volume list"`,
  );
}

/** The last revision at which a namespace had all its content, if it was being deleted at the revision `at`. */
async function revisionBeforeTermination(client: HistoryClient, name: string, at: string): Promise<string | undefined> {
  const path = namespacePath(name);
  const isTerminating = async (revision: string) =>
    (await client.asOf(revision).json<ComparedObject>({ path })).metadata['deletionTimestamp'] !== undefined;
  if (!(await isTerminating(at))) return undefined;
  const query = { history: true, limit: 500, before: Number(at) + 1 };
  const { items } = await client.json<{ readonly items: readonly ChangeRecord[] }>({ path, query });
  for (const { revision } of items) if (!(await isTerminating(String(revision - 1)))) return String(revision - 1);
  return undefined;
}

/** The command that brings deleted claims back, with their namespace if that is deleted too. */
export async function restoreCommand(
  client: HistoryClient,
  namespace: string,
  names: readonly string[],
  at: string,
): Promise<string> {
  const isDeleted = await findObject(client, namespacePath(namespace)).then(
    (found) => found === undefined || found.metadata['deletionTimestamp'] !== undefined,
    unlessUnreadable,
  );
  const whole = isDeleted ? await revisionBeforeTermination(client, namespace, at).catch(unlessUnreadable) : undefined;
  if (whole !== undefined) return `berth restore namespace/${namespace} --content --at ${whole}`;
  const objects = [...(isDeleted ? [`namespace/${namespace}`] : []), ...names.map((name) => `pvc/${name}`)];
  return `berth restore ${objects.join(' ')} -n ${namespace} --at ${at}`;
}

/**
 * The claim's last deletion if its data is kept, or the deletion that has released the volume with the given UID.
 * Undefined also if the history does not reach back to it, and for a claim that only pins a service.
 */
export async function keptDeletion(
  client: HistoryClient,
  claim: ClaimName,
  volumeUid?: string,
): Promise<KeptDeletion | undefined> {
  try {
    for await (const { at, deletedAt } of deletionsOf(client, claim)) {
      const past = await client.asOf(at).json<ComparedObject>({ path: pathOf(claim) });
      if (isPinClaim(past as unknown as PersistentVolumeClaim)) break;
      const volumePath = `/api/v1/persistentvolumes/${specOf(past)['volumeName']}`;
      if (volumeUid === undefined) {
        if ((await deletedVolume(client, past, { at, action: 'inspect' })).state !== 'kept') break;
      } else if ((await findObject(client.asOf(at), volumePath))?.metadata['uid'] !== volumeUid) continue;
      return { deletedAt, command: await restoreCommand(client, claim.namespace, [claim.name], at) };
    }
  } catch (error) {
    unlessUnreadable(error);
  }
  return undefined;
}

/** A search of the history can take minutes on a busy server. After this time, a deploy needs an acceptance to go on. */
export const keptDataLookupMs = 120_000;

/**
 * The `keptDeletion` of each claim that has one, or `unknown` if the time has run out before its lookup ended. A lookup
 * that fails has no result.
 */
export async function keptDeletionsInTime(
  client: HistoryClient,
  timers: Deadlines,
  claims: readonly ClaimName[],
): Promise<ReadonlyMap<string, KeptDeletion | 'unknown'>> {
  const stopping = new AbortController();
  const { signal } = stopping;
  const abortable = (inner: HistoryClient): HistoryClient => ({
    json: (request) => inner.json({ ...request, signal }),
    asOf: (moment) => abortable(inner.asOf(moment)),
  });
  const late = new Promise<'unknown'>((resolve) => signal.addEventListener('abort', () => resolve('unknown')));
  using _deadline = timers.after(keptDataLookupMs, () => stopping.abort());
  const found = new Map<string, KeptDeletion | 'unknown'>();
  for (const claim of claims) {
    const lookup = () => keptDeletion(abortable(client), claim).catch(() => (signal.aborted ? late : undefined));
    const kept = await (signal.aborted ? late : Promise.race([lookup(), late]));
    if (kept !== undefined) found.set(claim.name, kept);
  }
  return found;
}

function unlessUnreadable(error: unknown): undefined {
  if (error instanceof ApiFailure && [403, 404, 410].includes(error.code)) return undefined;
  throw error;
}
