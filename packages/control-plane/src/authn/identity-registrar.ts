import type { Compare, KeyValue, Operation, Store } from '@berth/store';
import { WorkStatus, type World } from '@berth/world';
import type { Identity } from '../pki/identity.ts';
import {
  encoded,
  type IdentityEntry,
  type IdentityRecord,
  parseRecord,
  parseRevocation,
  recordKey,
  revocationKey,
  revoke,
  type Validity,
  validityOf,
} from './identity-records.ts';

export type MachineKind = 'node' | 'server';

type ClaimOutcome = 'claimed' | 'taken';

/** After a join, the name is reserved for this long even if the machine has not registered yet. */
const claimGraceMs = 10 * 60_000;

const retryMs = 1_000;

const keysMax = 2;
/** The revoked keys that are kept per name. Older ones are dropped, but still do not match the current record. */
const revokedKeysMax = 16;

/** Writes the identity records. All methods reject with a `StoreError` if the store is unavailable. */
export interface IdentityRegistrar {
  /** Reserves a name for a joining machine. `isPresent` reports whether its Node object or member exists. */
  claim(kind: MachineKind, name: string, key: string, isPresent: () => Promise<boolean>): Promise<ClaimOutcome>;
  /** Adds the key `next` for a certificate renewal. Changes nothing unless `key` is valid. */
  extend(identity: Identity, key: string, next: string, issuedMs?: number): Promise<Validity>;
  /**
   * Registers a key that this server has certified for itself or an administrator, and lifts an earlier revocation of
   * the name.
   */
  enter(identity: Identity, key: string, endsMs?: number): Promise<void>;
  /** Revokes the name. Resolves to false if it was already revoked. */
  revoke(identity: Identity): Promise<boolean>;
}

/** `issuer` returns the hash of the CA that currently signs. */ export function identityRegistrar(
  store: Pick<Store, 'range' | 'txn'>,
  world: Pick<World, 'clock'>,
  issuer: () => string,
): IdentityRegistrar {
  const now = (): number => world.clock.wallMs();
  return {
    claim: (kind, name, key, isPresent) =>
      decide<ClaimOutcome>(store, { kind, name }, 'name:claim', async ({ record, revocation }) => {
        // The response to an earlier, identical request was lost.
        if (revocation === undefined && record?.keys.includes(key) === true) return { outcome: 'claimed' };
        const joinedMs = now();
        const isFresh = record !== undefined && Math.abs(joinedMs - record.joinedMs) < claimGraceMs;
        if (revocation === undefined && record !== undefined && (isFresh || (await isPresent())))
          return { outcome: 'taken' };
        return {
          outcome: 'claimed',
          next: successor({ record, revocation }, { keys: [key], joinedMs, issuer: issuer() }),
        };
      }),
    extend: (identity, key, next, issuedMs) =>
      decide<Validity>(store, identity, 'name:renew', async (entry) => {
        const validity = validityOf(identity, key, entry, issuedMs);
        if (validity.kind === 'rejected' || entry.record?.keys[0] === next) return { outcome: validity };
        return {
          outcome: validity,
          next: { ...extended(entry.record, [next, key], now()), issuer: issuer(), renewedMs: now() },
        };
      }),
    enter: (identity, key, endsMs) =>
      decide<void>(store, identity, 'name:enter', async ({ record, revocation }) => {
        const ends = endsMs === undefined ? {} : { endsMs };
        if (revocation !== undefined)
          return {
            outcome: undefined,
            next: { ...successor({ record, revocation }, { keys: [key], joinedMs: now(), issuer: issuer() }), ...ends },
          };
        if (record?.keys.includes(key) === true && record.endsMs === endsMs) return { outcome: undefined };
        return { outcome: undefined, next: { ...extended(record, [key], now()), issuer: issuer(), ...ends } };
      }),
    async revoke(identity) {
      const { succeeded } = await store.txn({
        compare: [{ key: revocationKey(identity), target: 'version', is: '=', version: 0 }],
        success: [revoke(identity, { struckMs: now() })],
        // Overwrite an existing revocation, so that the next node with this name is not cordoned.
        failure: [revoke(identity, { struckMs: now() })],
        cause: 'name:strike-out',
      });
      return succeeded;
    },
  };
}

/** Retries a write until it succeeds, which may take as long as there is no quorum. */
export async function untilWritten(
  world: Pick<World, 'failures' | 'timers'>,
  signal: AbortSignal,
  write: () => Promise<unknown>,
): Promise<void> {
  using status = new WorkStatus('identityRecord', { world });
  while (!signal.aborted) {
    try {
      await write();
      return;
    } catch (error) {
      status.failed(error);
      await world.timers.sleep(retryMs, signal).catch(() => undefined);
    }
  }
}

/** The record of a machine that takes over a name. The keys of the previous machine become invalid. */
function successor({ record, revocation }: IdentityEntry, own: IdentityRecord): IdentityRecord {
  if (record === undefined && revocation === undefined) return own;
  // The keys of a name that was only unused are not revoked.
  const lost = revocation === undefined ? [] : (record?.keys ?? []);
  const struckKeys = [...lost, ...(record?.struckKeys ?? [])].slice(0, revokedKeysMax);
  return {
    ...own,
    exact: true,
    ...(struckKeys.length === 0 ? {} : { struckKeys }),
    ...(revocation?.cordoned === true ? { cordoned: true } : {}),
  };
}

function extended(record: IdentityRecord | undefined, first: readonly string[], nowMs: number): IdentityRecord {
  const keys = [...new Set([...first, ...(record?.keys ?? [])])].slice(0, keysMax);
  return { joinedMs: nowMs, ...record, keys };
}

interface Decision<Outcome> {
  readonly outcome: Outcome;
  /** Written only if there was no concurrent change. It lifts a revocation. */
  readonly next?: IdentityRecord;
}

const attemptsMax = 5;

async function decide<Outcome>(
  store: Pick<Store, 'range' | 'txn'>,
  identity: Identity,
  cause: string,
  decision: (entry: IdentityEntry) => Promise<Decision<Outcome>>,
): Promise<Outcome> {
  const keys = [recordKey(identity), revocationKey(identity)] as const;
  for (let attempt = 1; attempt <= attemptsMax; attempt++) {
    const [record, revocation] = await readBoth(store, keys);
    const { outcome, next } = await decision({
      record: record && parseRecord(record),
      revocation: revocation && parseRevocation(revocation),
    });
    if (next === undefined) return outcome;
    const success: Operation[] = [{ kind: 'put', key: keys[0], value: encoded(next) }];
    if (revocation !== undefined) success.push({ kind: 'delete', from: keys[1] });
    const compare = [unchanged(keys[0], record), unchanged(keys[1], revocation)];
    if ((await store.txn({ compare, success, cause })).succeeded) return outcome;
  }
  throw new Error(`${keys[0]} was changed concurrently ${attemptsMax} times in a row`);
}

async function readBoth(
  store: Pick<Store, 'range'>,
  [record, revocation]: readonly [string, string],
): Promise<readonly [KeyValue | undefined, KeyValue | undefined]> {
  const first = await store.range({ from: record, consistency: { kind: 'linearizable' } });
  const second = await store.range({ from: revocation, consistency: { kind: 'atLeast', revision: first.revision } });
  return [first.kvs[0], second.kvs[0]];
}

function unchanged(key: string, kv: KeyValue | undefined): Compare {
  if (kv === undefined) return { key, target: 'version', is: '=', version: 0 };
  return { key, target: 'mod', is: '=', revision: kv.modRevision };
}
