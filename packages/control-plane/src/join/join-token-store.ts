import { type KeyValue, prefixRange, requestLimits, type Store } from '@berth/store';
import type { World } from '@berth/world';
import {
  createJoinToken,
  type JoinToken,
  printJoinToken,
  secretHash,
  secretMatches,
  type TokenRole,
} from './join-token.ts';

const prefix = '/berth/tokens/';

export const tokenTtlSeconds = { default: 86_400, min: 60, max: 31_536_000 } as const;
export const descriptionLengthMax = 200;

/** An expired token is kept for this long, so that a late join gets an accurate error. */
const keptAfterExpiryMs = 24 * 3_600_000;

/** Far more than needed. It keeps a script that creates tokens in a loop from filling the store. */
const tokensMax = 1000;

/** The public information about a token. Times are in milliseconds since the Unix epoch. */
export interface TokenRecord {
  readonly id: string;
  readonly role: TokenRole;
  readonly description: string;
  readonly createdMs: number;
  readonly expiresMs: number;
}

interface StoredToken extends TokenRecord {
  /** SHA-256 of the secret. The secret itself is kept nowhere. */
  readonly secretHash: string;
}

type TokenVerdict =
  { readonly kind: 'accepted'; readonly token: TokenRecord } | { readonly kind: 'rejected'; readonly message: string };

export interface NewToken {
  readonly role: TokenRole;
  readonly ttlSeconds: number;
  readonly description: string;
}

/** Join tokens in the replicated store. A token is valid on all servers, and a revocation applies to all. */
export interface JoinTokenStore {
  /** Undefined when there are too many tokens already. */
  create(request: NewToken): Promise<{ readonly record: TokenRecord; readonly text: string } | undefined>;
  /** Sorted by creation time. */
  list(): Promise<readonly TokenRecord[]>;
  /** Resolves to false if the token does not exist. */
  revoke(id: string): Promise<boolean>;
  verify(token: JoinToken): Promise<TokenVerdict>;
}

/** `caHash` is the CA that new tokens pin. All methods reject with a `StoreError` if the store is unavailable. */
export function joinTokenStore(store: Store, world: World, caHash: () => string): JoinTokenStore {
  return {
    async create(request) {
      const tokens = await forgetLongExpired(store, world, await readAll(store));
      if (tokens.length >= tokensMax) return undefined;
      const token = createJoinToken(world, request.role, caHash());
      const createdMs = world.clock.wallMs();
      const record: TokenRecord = {
        id: token.id,
        role: token.role,
        description: request.description,
        createdMs,
        expiresMs: createdMs + request.ttlSeconds * 1000,
      };
      const stored: StoredToken = { ...record, secretHash: secretHash(token.secret) };
      const response = await store.txn({
        compare: [{ key: prefix + token.id, target: 'version', is: '=', version: 0 }],
        success: [{ kind: 'put', key: prefix + token.id, value: Buffer.from(JSON.stringify(stored)) }],
        cause: 'token:create',
      });
      // With 36^10 ids, a collision means that the random source is broken.
      if (!response.succeeded) throw new Error(`the id ${token.id} of a new join token exists already`);
      return { record, text: printJoinToken(token) };
    },
    async list() {
      const tokens = await readAll(store);
      return tokens.map(withoutSecret).toSorted((a, b) => a.createdMs - b.createdMs || (a.id < b.id ? -1 : 1));
    },
    async revoke(id) {
      const response = await store.txn({
        compare: [],
        success: [{ kind: 'delete', from: prefix + id }],
        cause: 'token:revoke',
      });
      const [deleted] = response.responses;
      return deleted?.kind === 'delete' && deleted.previous.length > 0;
    },
    async verify(token) {
      if (token.caHash !== caHash())
        return {
          kind: 'rejected',
          message: `join token ${token.id} belongs to another cluster, or to a CA that was replaced`,
        };
      const { kvs } = await store.range({ from: prefix + token.id, consistency: { kind: 'linearizable' } });
      const stored = kvs[0] === undefined ? undefined : parse(kvs[0]);
      return verdictOf(token, stored, world.clock.wallMs());
    },
  };
}

export function isExpired(token: TokenRecord, wallMs: number): boolean {
  return wallMs >= token.expiresMs;
}

function verdictOf(token: JoinToken, stored: StoredToken | undefined, wallMs: number): TokenVerdict {
  if (stored === undefined)
    return {
      kind: 'rejected',
      message: `join token ${token.id} is unknown: it was revoked or was not created in this cluster`,
    };
  if (!secretMatches(token.secret, stored.secretHash) || stored.role !== token.role)
    return { kind: 'rejected', message: `join token ${token.id} is invalid: its role or its secret was altered` };
  if (isExpired(stored, wallMs))
    return {
      kind: 'rejected',
      message: `join token ${token.id} expired at ${new Date(stored.expiresMs).toISOString()}: create a new one with "berth token create --role ${stored.role}"`,
    };
  return { kind: 'accepted', token: withoutSecret(stored) };
}

async function readAll(store: Store): Promise<readonly StoredToken[]> {
  const { kvs } = await store.range({ ...prefixRange(prefix), consistency: { kind: 'linearizable' } });
  return kvs.map(parse);
}

/**
 * Deletes long-expired tokens and returns the rest. A failure is ignored until the next call, so that it cannot block
 * token creation.
 */
async function forgetLongExpired(
  store: Store,
  world: World,
  tokens: readonly StoredToken[],
): Promise<readonly StoredToken[]> {
  const limitMs = world.clock.wallMs() - keptAfterExpiryMs;
  const old = tokens.filter((token) => token.expiresMs < limitMs).slice(0, requestLimits.operations);
  if (old.length === 0) return tokens;
  const success = old.map((token) => ({ kind: 'delete', from: prefix + token.id }) as const);
  try {
    await store.txn({ compare: [], success, cause: 'token:expire' });
  } catch {
    return tokens;
  }
  const forgotten = new Set(old);
  return tokens.filter((token) => !forgotten.has(token));
}

function parse(kv: KeyValue): StoredToken {
  return JSON.parse(Buffer.from(kv.value).toString()) as StoredToken;
}

function withoutSecret(token: StoredToken): TokenRecord {
  const { secretHash: _, ...record } = token;
  return record;
}
