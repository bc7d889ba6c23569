import { type ContainerStatus, type Node, type Pod, stopCauseText } from '@berth/api';
import { restartRequestedReason } from '@berth/api/stack';
import { type Revision, revision, type Store, StoreError, type StoreEvent, type Transaction } from '@berth/store';
import type { CauseChain, HistoryChange, Origin } from '../contract/history.ts';
import type { KindDirectory } from '../contract/kind-directory.ts';
import { decodeStored, type StoredObject } from '../contract/stored-object.ts';
import { parseStorageKey, storageKey } from '../stored/resource-key.ts';
import { type Cause, parseCause } from './cause.ts';

/** Far more steps than any rollout takes from the user's change to its last pod. */
const stepsMax = 200;

/** Traces a change back to its root cause. Each step is older than the previous one, so the loop terminates. */
export async function causeChain(store: Store, kinds: KindDirectory, change: HistoryChange): Promise<CauseChain> {
  const steps = [change];
  // The step at which a controller acted on a timer. That is the origin, unless a failure started the timer.
  let waited: number | undefined;
  for (let last = change; steps.length < stepsMax;) {
    const cause = parseCause(last.cause);
    const origin = originOf(last, cause);
    if (origin?.kind === 'fault') return { steps, origin };
    if (cause.trigger?.kind === 'timer') waited ??= steps.length;
    const earlier = origin === undefined ? await earlierCause(store, kinds, last, cause) : undefined;
    if (earlier === undefined) {
      if (waited !== undefined) return { steps: steps.slice(0, waited), origin: { kind: 'timer' } };
      return { steps, origin: origin ?? { kind: isCreation(last) ? 'server' : 'forgotten' } };
    }
    steps.push(earlier);
    last = earlier;
  }
  return { steps, origin: { kind: 'forgotten' } };
}

function originOf({ event }: HistoryChange, { kind, trigger }: Cause): Origin | undefined {
  const failure = failureOf(event);
  if (failure !== undefined) return { kind: 'fault', message: failure };
  if (kind === 'user') return { kind: 'person' };
  if (trigger?.kind === 'node') return { kind: 'fault', message: 'a node agent connected or disconnected' };
  return trigger?.kind === 'timer' && trigger.since === undefined ? { kind: 'timer' } : undefined;
}

function isCreation({ event }: HistoryChange): boolean {
  return event.kind === 'put' && event.kv.version === 1;
}

async function earlierCause(
  store: Store,
  kinds: KindDirectory,
  change: HistoryChange,
  { trigger }: Cause,
): Promise<HistoryChange | undefined> {
  const woken = trigger?.kind === 'change' ? trigger.revision : trigger?.kind === 'timer' ? trigger.since : undefined;
  if (woken !== undefined && woken < change.revision) return await changeAt(store, revision(woken));
  const { event } = change;
  const { previous } = event;
  if (previous !== undefined) return await changeAt(store, previous.modRevision, previous.key);
  const owner = event.kind === 'put' ? ownerKey(kinds, decodeStored(event.kv)) : undefined;
  return owner === undefined ? undefined : await lastChange(store, owner, revision(change.revision - 1));
}

/** The change of the key `wanted` at a revision; without a key, the first change of an object at that revision. */
async function changeAt(store: Store, at: Revision, wanted?: string): Promise<HistoryChange | undefined> {
  const transaction = await transactionAt(store, at);
  const event = transaction?.events.find((each) =>
    wanted === undefined ? parseStorageKey(keyOf(each)) !== undefined : keyOf(each) === wanted,
  );
  if (transaction === undefined || event === undefined) return undefined;
  return { revision: at, wallMs: transaction.wallMs, cause: transaction.cause, event };
}

async function transactionAt(store: Store, at: Revision): Promise<Transaction | undefined> {
  try {
    const [transaction] = (await store.history({ from: at, limit: 1 })).transactions;
    return transaction?.revision === at ? transaction : undefined;
  } catch (error) {
    if (error instanceof StoreError && error.code === 'compacted') return undefined;
    throw error;
  }
}

export function keyOf(event: StoreEvent): string {
  return event.kind === 'put' ? event.kv.key : event.key;
}

function ownerKey(kinds: KindDirectory, { metadata }: StoredObject): string | undefined {
  const owner = metadata.ownerReferences?.find(({ controller }) => controller === true);
  const kind = kinds.all.find((each) => each.apiVersion === owner?.apiVersion && each.kind === owner.kind);
  if (owner === undefined || kind === undefined) return undefined;
  const place = kind.namespaced && metadata.namespace !== undefined ? { namespace: metadata.namespace } : {};
  return storageKey(kind, { name: owner.name, ...place });
}

/** The last change of a key up to a revision, if the key existed then. */
async function lastChange(store: Store, key: string, at: Revision): Promise<HistoryChange | undefined> {
  try {
    const { kvs } = await store.range({ from: key, revision: at, consistency: { kind: 'atLeast', revision: at } });
    return kvs[0] === undefined ? undefined : await changeAt(store, kvs[0].modRevision, key);
  } catch (error) {
    if (error instanceof StoreError && error.code === 'compacted') return undefined;
    throw error;
  }
}

/** Describes the failure that a change reports, if any: a terminated container, a failed pod or a lost node. */
function failureOf(event: StoreEvent): string | undefined {
  if (event.kind !== 'put' || event.previous === undefined) return undefined;
  const resource = parseStorageKey(event.kv.key)?.resource;
  if (resource === 'pods') return podFailure(decodeStored<Pod>(event.previous), decodeStored<Pod>(event.kv));
  if (resource === 'nodes') return nodeFailure(decodeStored<Node>(event.previous), decodeStored<Node>(event.kv));
  return undefined;
}

function podFailure(before: Pod, { metadata, spec, status }: Pod): string | undefined {
  const place = spec.nodeName === undefined ? '' : ` on ${spec.nodeName}`;
  if (status?.reason === 'NodeLost' && before.status?.reason !== 'NodeLost')
    return `node ${spec.nodeName ?? ''} was lost while it ran pod ${metadata.name}`;
  const earlier = new Map(before.status?.containerStatuses?.map((container) => [container.name, container]));
  for (const container of status?.containerStatuses ?? []) {
    const ended = newlyTerminated(earlier.get(container.name), container);
    if (ended === undefined || ended.reason === restartRequestedReason) continue;
    if (ended.exitCode === 0 && ended.reason === 'Completed') continue;
    const cause = stopCauseText(`${container.name} of pod ${metadata.name}${place}`, ended);
    return (
      cause ??
      `container ${container.name} of pod ${metadata.name} terminated${place}: ${ended.reason ?? 'Error'}, exit code ${ended.exitCode}`
    );
  }
  if (status?.phase !== 'Failed' || before.status?.phase === 'Failed') return undefined;
  const why = [status.reason, status.message].filter((text) => text !== undefined && text !== '').join(', ');
  return `pod ${metadata.name} failed${place}${why === '' ? '' : `: ${why}`}`;
}

function newlyTerminated(before: ContainerStatus | undefined, { lastState, restartCount, state }: ContainerStatus) {
  if (state?.terminated !== undefined) return before?.state?.terminated === undefined ? state.terminated : undefined;
  return restartCount > (before?.restartCount ?? 0) && before?.state?.terminated === undefined
    ? lastState?.terminated
    : undefined;
}

function nodeFailure(before: Node, after: Node): string | undefined {
  const [was, is] = [before, after].map(({ status }) => status?.conditions?.find(({ type }) => type === 'Ready'));
  if (was?.status !== 'True' || is === undefined || is.status === 'True') return undefined;
  return `node ${after.metadata.name} is no longer ready: ${is.message ?? is.reason ?? is.status}`;
}
