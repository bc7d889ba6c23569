import { formatTime, type Pod, type ServiceAccountTokenProjection, type Volume } from '@berth/api';
import type { agentV1 } from '@berth/wire';
import { KeyedWorkStatus, type World } from '@berth/world';
import { status } from '@grpc/grpc-js';
import { messageOf } from '../engine/engine-error.ts';
import { mountError } from './volume-payload.ts';

/** Requests a token from a server. Rejects with a readable message. */
export type RequestToken = (request: agentV1.PodTokenRequest) => Promise<string>;

/** Keeps tokens across a boot. */
export interface LastTokens {
  /** Undefined unless the node has started without a server. The token may have expired. */
  lastToken(podUid: string, key: string): DatedToken | undefined;
  tokenIssued(podUid: string, key: string, token: DatedToken): void;
}

export interface TokenManagerOptions {
  readonly ask: RequestToken;
  readonly saved?: LastTokens | undefined;
  readonly world: Pick<World, 'clock' | 'failures' | 'timers' | 'random'>;
  /** A token of this pod is to be renewed: its volumes have to be prepared again. */
  readonly onDue: (podUid: string) => void;
}

/** Keyed by the volume's projection. */
export type VolumeTokens = ReadonlyMap<ServiceAccountTokenProjection, string>;

type WantedToken = Pick<ServiceAccountTokenProjection, 'audience' | 'expirationSeconds'>;

/** The format that CSI drivers expect. */
export interface DatedToken {
  readonly token: string;
  readonly expirationTimestamp: string;
}

interface CachedToken extends DatedToken {
  readonly podUid: string;
  /** Fires when the token is due for renewal. */
  timer: Disposable;
  isDue: boolean;
}

const secondsDefault = 3600;
/** A token is renewed at least this often, regardless of its lifetime. */
const dayMs = 24 * 3_600_000;
/** A renewal of all tokens is spread over this time. */
const spreadMs = 10_000;

const podFaults: readonly unknown[] = [status.NOT_FOUND, status.PERMISSION_DENIED, status.FAILED_PRECONDITION];

/** False if the server has refused this pod, for example for a deleted service account, or if there is no session. */
function isServerFailure(error: unknown): boolean {
  const cause = error instanceof Error ? error.cause : undefined;
  return cause instanceof Object && 'code' in cause && !podFaults.includes(cause.code);
}

/** Caches the service account tokens of this node's pods in memory, and renews them at 80% of their lifetime. */
export class TokenManager implements Disposable {
  readonly #options: TokenManagerOptions;
  readonly #tokens = new Map<string, CachedToken>();
  readonly #renewals: KeyedWorkStatus;

  constructor(options: TokenManagerOptions) {
    this.#options = options;
    this.#renewals = new KeyedWorkStatus('podTokens', options);
  }

  [Symbol.dispose](): void {
    for (const { timer } of this.#tokens.values()) timer[Symbol.dispose]();
    this.#tokens.clear();
    this.#renewals[Symbol.dispose]();
  }

  /** Returns valid tokens for all projections of a volume. Rejects if one cannot be obtained. */
  async forVolume({ metadata: { uid = '' } }: Pod, { name, projected }: Volume): Promise<VolumeTokens> {
    const tokens = new Map<ServiceAccountTokenProjection, string>();
    for (const { serviceAccountToken: wanted } of projected?.sources ?? []) {
      if (wanted === undefined) continue;
      try {
        tokens.set(wanted, (await this.#validToken(uid, wanted)).token);
      } catch (error) {
        throw mountError(name, `no token for ${wanted.path}: ${messageOf(error)}`);
      }
    }
    return tokens;
  }

  /** Returns valid tokens for a CSI driver's `tokenRequests`, by audience. */
  async forDriver(podUid: string, all: readonly WantedToken[]): Promise<Readonly<Record<string, DatedToken>>> {
    const tokens = new Map<string, DatedToken>();
    for (const wanted of all) {
      const { expirationTimestamp, token } = await this.#validToken(podUid, wanted);
      tokens.set(wanted.audience ?? '', { token, expirationTimestamp });
    }
    return Object.fromEntries(tokens);
  }

  /** Drops the tokens of a deleted pod. */
  forget(podUid: string): void {
    for (const [key, kept] of this.#tokens) {
      if (kept.podUid !== podUid) continue;
      kept.timer[Symbol.dispose]();
      this.#tokens.delete(key);
      this.#renewals.succeeded(key);
    }
  }

  /** Renews all tokens, because their signing key is being rotated or they came from the disk. */
  renewAll(): void {
    const { random } = this.#options.world;
    for (const kept of this.#tokens.values()) {
      kept.timer[Symbol.dispose]();
      kept.timer = this.#dueAfter(kept, random.integer(spreadMs));
    }
  }

  async #validToken(
    podUid: string,
    { audience = '', expirationSeconds = secondsDefault }: WantedToken,
  ): Promise<DatedToken> {
    const key = JSON.stringify([podUid, audience, expirationSeconds]);
    const known = this.#tokens.get(key);
    if (known?.isDue === false) return known;
    const lifeMs = expirationSeconds * 1000;
    const { ask, saved, world } = this.#options;
    const { expirationTimestamp, token } = saved?.lastToken(podUid, key) ?? {
      expirationTimestamp: formatTime(world.clock.wallMs() + lifeMs),
      token: await ask({ podUid, audience, expirationSeconds }).catch((error: unknown) => {
        // A pod that lacks its first token does not start, and is reported itself.
        if (this.#tokens.has(key) && isServerFailure(error)) this.#renewals.failed(key, error);
        else this.#renewals.succeeded(key);
        throw error;
      }),
    };
    this.#renewals.succeeded(key);
    saved?.tokenIssued(podUid, key, { token, expirationTimestamp });
    this.#tokens.get(key)?.timer[Symbol.dispose]();
    const kept: CachedToken = {
      podUid,
      token,
      expirationTimestamp,
      timer: { [Symbol.dispose]: () => undefined },
      isDue: false,
    };
    const spread = this.#options.world.random.integer(Math.ceil(lifeMs / 20));
    kept.timer = this.#dueAfter(kept, Math.min(lifeMs * 0.8, dayMs) - spread);
    this.#tokens.set(key, kept);
    return kept;
  }

  #dueAfter(kept: CachedToken, afterMs: number): Disposable {
    return this.#options.world.timers.after(afterMs, () => {
      kept.isDue = true;
      this.#options.onDue(kept.podUid);
    });
  }
}
