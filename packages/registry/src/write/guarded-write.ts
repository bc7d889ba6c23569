import {
  ApiError,
  type ApiObject,
  encodeOrdered,
  frozenEncoding,
  frozenObject,
  type Kind,
  objectModified,
  orderedObject,
} from '@berth/api';
import type { Compare, KeyValue, Operation, Revision, Store, TxnRequest } from '@berth/store';
import type { Timers } from '@berth/world';
import type { Outcome, WriteContext } from '../contract/registry.ts';
import { decodeStored, handOver, type ObjectName, Written } from '../contract/stored-object.ts';
import { storageKey } from '../stored/resource-key.ts';
import { AdditionalOperations } from '../transaction/additional-operations.ts';
import { StateReader } from '../transaction/state-reader.ts';
import { largeBytes } from './large-object-scheduler.ts';
import { rejectOversized } from './object-size.ts';
import { groupResource, ownerText, type WriteDependencies } from './write-dependencies.ts';

export type Decision =
  /** `object` is the frozen object that `value` encodes, if readers can use it instead of parsing. */
  | { readonly kind: 'put'; readonly value: Uint8Array; readonly object?: ApiObject }
  /** `last` is the result of the update that caused the deletion. It is returned as if it had been stored. */
  | { readonly kind: 'delete'; readonly last?: Uint8Array }
  | { readonly kind: 'keep' };

export interface GuardedWrite<T extends ApiObject> {
  readonly kind: Kind<T>;
  readonly name: ObjectName;
  /** The UID of a new object. */
  readonly uid?: string;
  /** A creation assumes that the key is absent and skips the initial read. */
  readonly startFrom: 'stored' | 'absent';
  readonly context: WriteContext;
  /**
   * Decides what to do with the current object (undefined if there is none). May be called several times, at first on a
   * state that may be stale. A rejection is final only if it was decided on the latest state.
   */
  decide(current: KeyValue | undefined, additionalOps: AdditionalOperations): Promise<Decision>;
}

/** A write that keeps conflicting for this long is rejected. */
const conflictTimeoutMs = 10_000;
/** The minimum number of attempts, however long they take. */
const attemptsMin = 12;

/**
 * An optimistic write: reads the local state, decides, and writes on condition that the state is unchanged. Without
 * conflicts it takes one round through the log. On a conflict, the transaction returns the latest state for the retry.
 */
export async function guardedWrite<T extends ApiObject>(
  dependencies: WriteDependencies,
  write: GuardedWrite<T>,
): Promise<Outcome<T>> {
  const { store, locks, world } = dependencies;
  const key = storageKey(write.kind, write.name);
  const begunMs = world.clock.monotonicMs();
  let unlock: (() => void) | undefined;
  using _lock = { [Symbol.dispose]: () => unlock?.() };
  let hasLock = locks.isLocked(key);
  const acquireLock = async (): Promise<void> => {
    unlock = await locks.next(key, (before) => waitForEarlierWriter(world.timers, before));
  };
  if (hasLock) await acquireLock();
  const first = write.startFrom === 'absent' ? undefined : await new StateReader(store, { kind: 'local' }).get(key);
  let state: State = { current: first, newest: false };
  for (
    let attempt = 0;
    attempt < attemptsMin || world.clock.monotonicMs() - begunMs < conflictTimeoutMs;
    attempt += 1
  ) {
    const reader = new StateReader(store, state.newest ? { kind: 'linearizable' } : { kind: 'local' });
    const additionalOps = additionalOpsFor(dependencies, write, reader);
    let at: Revision | undefined;
    try {
      const verdict = await write.decide(state.current, additionalOps).catch(rejection);
      const final = verdict.kind !== 'reject' && verdict.kind !== 'keep';
      if (!final && !state.newest) {
        const known = state.current?.modRevision;
        state = { current: await new StateReader(store, { kind: 'linearizable' }).get(key), newest: true };
        if (state.current?.modRevision !== known || reader.used) continue;
      }
      if (verdict.kind === 'reject') throw verdict.error;
      const done = await execute<T>(dependencies, write, key, state.current, verdict, additionalOps);
      if (done.kind !== 'conflict') {
        if (write.context.dryRun !== true) at = done.at;
        return done;
      }
      state = { current: done.current, newest: true };
      if (hasLock) continue;
      hasLock = true;
      const others = locks.isLocked(key);
      await acquireLock();
      if (others) state = { current: await new StateReader(store, { kind: 'linearizable' }).get(key), newest: true };
    } finally {
      additionalOps.settle(at);
    }
  }
  throw objectModified(groupResource(write.kind), write.name.name);
}

function additionalOpsFor(
  { world }: WriteDependencies,
  { name, uid }: AnyWrite,
  reader: StateReader,
): AdditionalOperations {
  return new AdditionalOperations(
    reader,
    (below) => world.random.integer(below),
    () => ownerText(name, uid),
  );
}

/** A write of an object of any type. */
type AnyWrite = Omit<GuardedWrite<ApiObject>, 'kind'>;

interface State {
  readonly current: KeyValue | undefined;
  /** Whether the state comes from a linearizable read rather than a local one. */
  readonly newest: boolean;
}

type Verdict = Decision | { readonly kind: 'reject'; readonly error: ApiError };

type Attempt<T extends ApiObject> =
  | (Outcome<T> & { /** The revision of the write. */ readonly at: Revision })
  | { readonly kind: 'conflict'; readonly current: KeyValue | undefined };

function rejection(error: unknown): Verdict {
  if (error instanceof ApiError) return { kind: 'reject', error };
  throw error;
}

async function execute<T extends ApiObject>(
  { store, window }: WriteDependencies,
  write: AnyWrite,
  key: string,
  current: KeyValue | undefined,
  decision: Decision,
  additionalOps: AdditionalOperations,
): Promise<Attempt<T>> {
  if (decision.kind === 'keep') {
    if (current === undefined) throw new Error(`cannot keep ${key}: the key does not exist`);
    return { kind: 'unchanged', written: new Written(current), at: current.modRevision };
  }
  const txn = transaction(write, key, current, decision, additionalOps);
  if (write.context.dryRun === true) return dryRun(store, txn, key, current, decision);
  if (decision.kind === 'put') write.context.beforeStoring?.(decision.value.length);
  const { object, value } = decision.kind === 'put' ? decision : {};
  using _handOver = object !== undefined && value !== undefined ? handOver(key, { value, object }) : undefined;
  const sent = window.run(write.context, () => store.txn(txn));
  additionalOps.send();
  const response = await sent;
  if (response.succeeded) return outcome(decision, current, response.revision);
  const [found] = response.responses;
  return { kind: 'conflict', current: found?.kind === 'range' ? found.kvs[0] : undefined };
}

function transaction(
  { context }: AnyWrite,
  key: string,
  current: KeyValue | undefined,
  decision: Exclude<Decision, { kind: 'keep' }>,
  additionalOps: AdditionalOperations,
): TxnRequest {
  const unchanged: Compare =
    current === undefined
      ? { key, target: 'version', is: '=', version: 0 }
      : { key, target: 'mod', is: '=', revision: current.modRevision };
  const change: Operation =
    decision.kind === 'put' ? { kind: 'put', key, value: decision.value } : { kind: 'delete', from: key };
  return {
    compare: additionalOps.compare.toSpliced(0, 0, unchanged),
    success: additionalOps.success.toSpliced(0, 0, change),
    failure: [{ kind: 'range', from: key }],
    cause: context.cause,
    ...(context.fence && { fence: context.fence }),
    ...(isDeletionStep(context, current, decision) ? { isDeletion: true } : undefined),
  };
}

/**
 * Whether a write brings an object closer to its removal. Other updates of a terminating object do not count, except
 * those by its node, because a user could repeat them indefinitely.
 */
function isDeletionStep({ requester }: WriteContext, current: KeyValue | undefined, decision: Decision): boolean {
  if (decision.kind !== 'put') return true;
  if (current === undefined) return false;
  const { object, value } = decision;
  if (
    object === undefined &&
    !Buffer.from(value.buffer, value.byteOffset, value.length).includes('"deletionTimestamp"')
  )
    return false;
  const after = (object ?? decodeStored({ value, modRevision: current.modRevision })).metadata;
  if (after.deletionTimestamp === undefined) return false;
  const before = decodeStored(current).metadata;
  const hasFewerFinalizers = (after.finalizers?.length ?? 0) < (before.finalizers?.length ?? 0);
  return before.deletionTimestamp === undefined || hasFewerFinalizers || requester.groups.includes('system:nodes');
}

/** A dry run checks the conditions as they are now and stores nothing. */
async function dryRun<T extends ApiObject>(
  store: Store,
  txn: TxnRequest,
  key: string,
  current: KeyValue | undefined,
  decision: Exclude<Decision, { kind: 'keep' }>,
): Promise<Attempt<T>> {
  const reader = new StateReader(store, { kind: 'linearizable' });
  for (const compare of txn.compare) {
    const kv = await reader.get(compare.key);
    const holds =
      compare.target === 'version'
        ? (kv?.version ?? 0) === compare.version
        : compare.target === 'mod' && (kv?.modRevision ?? 0) === compare.revision;
    if (!holds) return { kind: 'conflict', current: await reader.get(key) };
  }
  return outcome(decision, current, current?.modRevision ?? (0 as Revision));
}

function outcome<T extends ApiObject>(
  decision: Exclude<Decision, { kind: 'keep' }>,
  current: KeyValue | undefined,
  revision: Revision,
): Attempt<T> {
  if (decision.kind === 'put')
    return {
      kind: 'stored',
      written: new Written({ value: decision.value, modRevision: revision }, decision.object),
      at: revision,
    };
  if (current === undefined) throw new Error('cannot delete an object that does not exist');
  const { last } = decision;
  const result =
    last === undefined
      ? { value: current.value, modRevision: revision }
      : { value: last, modRevision: current.modRevision };
  return {
    kind: 'deleted',
    written: new Written(result, last === undefined ? decodeStored(current) : undefined),
    at: revision,
  };
}

/** The decision to store a draft. */
export function putDecision(kind: Kind, draft: ApiObject): Decision {
  return { kind: 'put', ...frozenEncoding(kind, draft) };
}

/** Like `putDecision`, for an object that may be large: yields before each part of the work. */
export async function putDecisionInSteps(
  { steps }: Pick<WriteDependencies, 'steps'>,
  kind: Kind,
  draft: ApiObject,
  { sentBytes }: WriteContext,
): Promise<Decision> {
  if ((sentBytes ?? 0) <= largeBytes) return putDecision(kind, draft);
  await steps.next(sentBytes);
  rejectOversized(draft, sentBytes);
  await steps.next(sentBytes);
  const object = frozenObject(kind, draft);
  const ordered = object ?? orderedObject(kind, draft);
  await steps.next(sentBytes);
  return { kind: 'put', value: encodeOrdered(ordered), ...(object && { object }) };
}

/** A writer that holds the lock for longer, e.g. because of a slow webhook, no longer blocks the others. */
const lockTimeoutMs = 1_000;
/** A pause between writers, so that other servers get a chance. Otherwise the leader's writers would always win. */
const pauseMs = 5;

/** How writers of one object wait for each other. */
async function waitForEarlierWriter(timers: Timers, before: Promise<void>): Promise<void> {
  const timeout = Promise.withResolvers<void>();
  using _limit = timers.after(lockTimeoutMs, timeout.resolve);
  await Promise.race([before, timeout.promise]);
  await timers.sleep(pauseMs);
}
