import { formatTime, type Pod, type ServiceAccountTokenProjection, type Volume } from '@berth/api';
import type { agentV1 } from '@berth/wire';
import type { World } from '@berth/world';
import { messageOf } from '../engine/engine-error.ts';
import { mountError } from './volume-payload.ts';

/** Asks a server for a token; rejects with a sentence when none can be had. */
export type AskToken = (request: agentV1.PodTokenRequest) => Promise<string>;

export interface TokenBookOptions {
  readonly ask: AskToken;
  readonly world: Pick<World, 'clock' | 'timers' | 'random'>;
  /** A token of this pod is to be renewed: its volumes have to be prepared again. */
  readonly onDue: (podUid: string) => void;
}

/** By what the volume asks for. */
export type VolumeTokens = ReadonlyMap<ServiceAccountTokenProjection, string>;

type WantedToken = Pick<ServiceAccountTokenProjection, 'audience' | 'expirationSeconds'>;

/** As storage drivers read it. */
interface DatedToken {
  readonly token: string;
  readonly expirationTimestamp: string;
}

interface KeptToken extends DatedToken {
  readonly podUid: string;
  /** Runs until it is to be renewed. */
  timer: Disposable;
  isDue: boolean;
}

const secondsDefault = 3600;
/** The longest that a token stays in a volume, whatever its life. */
const dayMs = 24 * 3_600_000;
/** When all have to be renewed, they are over this time. */
const spreadMs = 10_000;

/** The tokens of service accounts that pods of this node have in their volumes, renewed at four fifths of their life. They are kept in memory alone. */
export class TokenBook implements Disposable {
  readonly #options: TokenBookOptions;
  readonly #tokens = new Map<string, KeptToken>();

  constructor(options: TokenBookOptions) {
    this.#options = options;
  }

  [Symbol.dispose](): void {
    for (const { timer } of this.#tokens.values()) timer[Symbol.dispose]();
    this.#tokens.clear();
  }

  /** Good tokens for all that a volume asks for; rejects when one cannot be had. */
  async forVolume({ metadata: { uid = '' } }: Pod, { name, projected }: Volume): Promise<VolumeTokens> {
    const tokens = new Map<ServiceAccountTokenProjection, string>();
    for (const { serviceAccountToken: wanted } of projected?.sources ?? []) {
      if (wanted === undefined) continue;
      try {
        tokens.set(wanted, (await this.#good(uid, wanted)).token);
      } catch (error) {
        throw mountError(name, `no token for ${wanted.path}: ${messageOf(error)}`);
      }
    }
    return tokens;
  }

  /** Good tokens for all that a storage driver asks for, by audience. */
  async forDriver(podUid: string, all: readonly WantedToken[]): Promise<Readonly<Record<string, DatedToken>>> {
    const tokens = new Map<string, DatedToken>();
    for (const wanted of all) {
      const { expirationTimestamp, token } = await this.#good(podUid, wanted);
      tokens.set(wanted.audience ?? '', { token, expirationTimestamp });
    }
    return Object.fromEntries(tokens);
  }

  /** Of a pod that is gone. */
  forget(podUid: string): void {
    for (const [key, kept] of this.#tokens) {
      if (kept.podUid !== podUid) continue;
      kept.timer[Symbol.dispose]();
      this.#tokens.delete(key);
    }
  }

  /** The key that signed them is about to be replaced. */
  renewAll(): void {
    const { random } = this.#options.world;
    for (const kept of this.#tokens.values()) {
      kept.timer[Symbol.dispose]();
      kept.timer = this.#dueAfter(kept, random.integer(spreadMs));
    }
  }

  async #good(podUid: string, { audience = '', expirationSeconds = secondsDefault }: WantedToken): Promise<DatedToken> {
    const key = JSON.stringify([podUid, audience, expirationSeconds]);
    const known = this.#tokens.get(key);
    if (known?.isDue === false) return known;
    const lifeMs = expirationSeconds * 1000;
    const expirationTimestamp = formatTime(this.#options.world.clock.wallMs() + lifeMs);
    const token = await this.#options.ask({ podUid, audience, expirationSeconds });
    this.#tokens.get(key)?.timer[Symbol.dispose]();
    const kept: KeptToken = {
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

  #dueAfter(kept: KeptToken, afterMs: number): Disposable {
    return this.#options.world.timers.after(afterMs, () => {
      kept.isDue = true;
      this.#options.onDue(kept.podUid);
    });
  }
}
