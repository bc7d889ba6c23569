import { type KeyValue, type Operation, prefixRange, requestLimits, type Store } from '@berth/store';
import type { World } from '@berth/world';
import { secretHash, secretMatches } from '../join/join-token.ts';
import { type Credential, decrypt, encrypt } from './encrypted-credential.ts';

const prefix = '/berth/browsers/';
const linkPrefix = `${prefix}links/`;
const sessionPrefix = `${prefix}sessions/`;

/** How long a login link is valid. */
const linkLifetimeMs = 5 * 60_000;
/** Users log in again after a working day. */
export const sessionLifetimeMs: number = 12 * 3_600_000;
/** The limit per user, for links and for sessions. A new entry replaces that user's oldest. */
const entriesPerUserMax = 50;
/** The limit for all links and sessions. A new entry replaces the oldest of the user who has the most. */
const entriesMax = 1_000;

interface StoredEntry {
  /** The user whose limit the entry counts against. Absent in entries of earlier releases. */
  readonly holder?: string;
  readonly endsMs: number;
}

/** A login link that has not been used yet. */
interface StoredLink extends StoredEntry {
  readonly secretHash: string;
  readonly sealed: string;
}

/** A browser session, with the certificate (base64 DER) that opened it, or the token encrypted with the session's secret. */
type StoredSession = StoredEntry & { readonly secretHash: string; readonly openedMs: number } & (
    | { readonly certificate: string }
    | { readonly sealed: string }
  );

export interface OpenSession {
  readonly id: string;
  readonly credential: Credential;
  readonly endsMs: number;
}

/** A new session. `text` is the value of its cookie. */
interface LoginResult {
  readonly text: string;
  readonly session: OpenSession;
}

/** Browser sessions in the replicated store. A session is valid on all servers, and ending it takes effect on all. */
export interface BrowserSessionStore {
  /** Creates a single-use login code for the credential. It counts against the limit of `holder`. */
  createLink(credential: Credential, holder: string): Promise<{ readonly code: string; readonly endsMs: number }>;
  /** Resolves to undefined if the link is used, expired or unknown. */
  redeemLink(code: string): Promise<LoginResult | undefined>;
  /** Opens a session for a credential that the caller has verified. */
  open(credential: Credential, holder: string): Promise<LoginResult>;
  /** Use `linearizable` to find a session that another server has just created. */
  find(text: string, consistency: 'local' | 'linearizable'): Promise<OpenSession | undefined>;
  end(id: string): Promise<void>;
  /** Calls the listener with the id of every deleted session, until disposed. */
  onEnd(listener: (id: string) => void): Disposable;
}

/** The session of a token has a longer secret, because that is also a key. A server of release 0.6.0 ignores such a session. */
const pattern = /^([0-9a-f]{16})\.([0-9a-f]{32}|[0-9a-f]{64})$/;

/** All methods but `onEnd` reject with a `StoreError` when the store cannot answer. */
export function browserSessionStore(store: Pick<Store, 'range' | 'txn' | 'watch'>, world: World): BrowserSessionStore {
  const hex = (bytes: number): string => Buffer.from(world.random.bytes(bytes)).toString('hex');
  const read = async <T>(key: string, kind: 'local' | 'linearizable') => {
    const [kv] = (await store.range({ from: key, consistency: { kind } })).kvs;
    return kv === undefined ? undefined : { kv, entry: parsed<T>(kv) };
  };
  const evictionsFor = async (
    kindPrefix: string,
    holder: string,
  ): Promise<readonly { readonly kind: 'delete'; readonly from: string }[]> => {
    const { kvs } = await store.range({ ...prefixRange(prefix), consistency: { kind: 'linearizable' } });
    const keys = displaced(kvs, kindPrefix, holder, world.clock.wallMs()).slice(0, requestLimits.operations - 2);
    return keys.map((from) => ({ kind: 'delete', from }));
  };
  const newSession = async (credential: Credential, holder: string) => {
    const [id, secret] = [hex(8), hex(credential.kind === 'token' ? 32 : 16)];
    const openedMs = world.clock.wallMs();
    const endsMs = openedMs + sessionLifetimeMs;
    const kept =
      credential.kind === 'token'
        ? { sealed: encrypt(credential, secret) }
        : { certificate: credential.der.toString('base64') };
    const stored: StoredSession = { secretHash: secretHash(secret), ...kept, openedMs, endsMs, holder };
    return {
      login: { text: `${id}.${secret}`, session: { id, credential, endsMs } },
      evictions: await evictionsFor(sessionPrefix, holder),
      write: put(sessionPrefix + id, stored),
    };
  };
  return {
    async open(credential, holder) {
      const { evictions, login, write } = await newSession(credential, holder);
      await store.txn({ compare: [], success: [...evictions, write], cause: 'browser:enter' });
      return login;
    },
    async createLink(credential, holder) {
      const [id, secret] = [hex(8), hex(16)];
      const endsMs = world.clock.wallMs() + linkLifetimeMs;
      const link: StoredLink = { secretHash: secretHash(secret), sealed: encrypt(credential, secret), endsMs, holder };
      const success = [...(await evictionsFor(linkPrefix, holder)), put(linkPrefix + id, link)];
      await store.txn({ compare: [], success, cause: 'browser:link' });
      return { code: `${id}.${secret}`, endsMs };
    },
    async redeemLink(code) {
      const [, id, secret] = pattern.exec(code) ?? [];
      if (id === undefined || secret === undefined) return undefined;
      const found = await read<StoredLink>(linkPrefix + id, 'linearizable');
      const nowMs = world.clock.wallMs();
      if (found === undefined || !secretMatches(secret, found.entry.secretHash) || nowMs >= found.entry.endsMs)
        return undefined;
      const credential = decrypt(found.entry.sealed, secret);
      const used: Operation = { kind: 'delete', from: found.kv.key };
      const { evictions, login, write } = await newSession(credential, found.entry.holder ?? '');
      const { succeeded } = await store.txn({
        // Only one of two concurrent uses of a link succeeds.
        compare: [{ key: found.kv.key, target: 'mod', is: '=', revision: found.kv.modRevision }],
        success: [used, ...evictions.filter((other) => other.from !== found.kv.key), write],
        cause: 'browser:enter',
      });
      return succeeded ? login : undefined;
    },
    async find(text, consistency) {
      const [, id, secret] = pattern.exec(text) ?? [];
      if (id === undefined || secret === undefined) return undefined;
      const found = await read<StoredSession>(sessionPrefix + id, consistency);
      if (found === undefined || !secretMatches(secret, found.entry.secretHash)) return undefined;
      const { entry } = found;
      if (world.clock.wallMs() >= entry.endsMs) return undefined;
      const credential: Credential =
        'sealed' in entry
          ? decrypt(entry.sealed, secret)
          : { kind: 'certificate', der: Buffer.from(entry.certificate, 'base64') };
      return { id, credential, endsMs: entry.endsMs };
    },
    async end(id) {
      await store.txn({
        compare: [],
        success: [{ kind: 'delete', from: sessionPrefix + id }],
        cause: 'browser:leave',
      });
    },
    onEnd: (listener) => watchSessionEnds(store, world, listener),
  };
}

/** The keys to delete so that `holder` can have one more entry below `kindPrefix`: expired entries, then those above a limit. */
function displaced(kvs: readonly KeyValue[], kindPrefix: string, holder: string, nowMs: number): readonly string[] {
  const entries = kvs
    .toSorted((left, right) => left.createRevision - right.createRevision)
    .map((kv) => ({ key: kv.key, holder: '', ...parsed<StoredEntry>(kv) }));
  const live = entries.filter(({ endsMs }) => endsMs > nowMs);
  const own = live.filter((entry) => entry.holder === holder && entry.key.startsWith(kindPrefix));
  const surplus = own.slice(0, Math.max(0, own.length + 1 - entriesPerUserMax));
  if (surplus.length === 0 && live.length >= entriesMax) {
    const [largest = []] = [...Map.groupBy(live, (entry) => entry.holder).values()].sort(
      (left, right) => right.length - left.length,
    );
    surplus.push(...largest.slice(0, 1));
  }
  return [...surplus, ...entries.filter(({ endsMs }) => endsMs <= nowMs)].map(({ key }) => key);
}

const retryMs = 1_000;

function watchSessionEnds(store: Pick<Store, 'watch'>, { timers }: World, listener: (id: string) => void): Disposable {
  let watch: Disposable | undefined;
  let pause: Disposable | undefined;
  let isOver = false;
  const begin = (): void => {
    watch = store.watch(prefixRange(sessionPrefix), {
      events(events) {
        for (const event of events) if (event.kind === 'delete') listener(event.key.slice(sessionPrefix.length));
        return true;
      },
      end: ({ kind }) => {
        if (!isOver && kind !== 'closed') pause = timers.after(retryMs, begin);
      },
    });
  };
  begin();
  return {
    [Symbol.dispose]() {
      isOver = true;
      pause?.[Symbol.dispose]();
      watch?.[Symbol.dispose]();
    },
  };
}

function put(key: string, entry: StoredLink | StoredSession): Operation {
  return { kind: 'put', key, value: Buffer.from(JSON.stringify(entry)) };
}

function parsed<T>({ value }: KeyValue): T {
  return JSON.parse(Buffer.from(value).toString()) as T;
}
