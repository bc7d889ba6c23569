import { type ApiError, tooManyRequests } from '@berth/api';
import type { Store } from '@berth/store';
import type { World } from '@berth/world';
import { Counter, Gauge, type Registry as MetricsRegistry } from 'prom-client';
import { BytesInFlight } from './bytes-in-flight.ts';
import { HourlyBudget } from './hourly-budget.ts';
import { SharedCapacity } from './shared-capacity.ts';

/** The user whose limits a request counts against. */
export interface ShareHolder {
  readonly name: string;
  /** Users of an exempt priority level have separate capacities, which other users cannot exhaust. */
  readonly isExempt: boolean;
}

export interface ShareLimits {
  /**
   * Concurrent watches, followed logs and streams. Exempt users have a separate limit of the same size, also for the
   * next two.
   */
  readonly longRunningRequests: number;
  /** Bytes of large request bodies that are being received or stored. Further requests wait. */
  readonly bodyBytesInFlight: number;
  /** Bytes of large responses that clients have not read yet. Further requests wait. */
  readonly responseBytesInFlight: number;
  /**
   * Bytes that users may write to a namespace with permissions from its RoleBindings. Further writes get 429. Infinity
   * disables the limit.
   */
  readonly namespaceWriteBytesPerHour: number;
}

export interface UserSharesOptions {
  readonly limits: ShareLimits;
  readonly store: Pick<Store, 'status'>;
  readonly world: Pick<World, 'clock' | 'timers'>;
  readonly metrics: MetricsRegistry;
}

/** Streams to one node from all servers, for users who are not exempt. An agent serves 1,000, which leaves some for administrators and webhooks. */
const nodeStreamsMax = 900;
/** A server computes one explanation at a time, and each can take a second in a large cluster. */
const explanationsMax = 8;

type Direction = 'bodies' | 'answers';
type Limit = Direction | 'long-running' | 'node-streams' | 'explanations' | 'namespace-writes';

/** The server's limits other than priority level seats, each with a share per user. Every rejection is a 429. */
export class UserShares {
  readonly #options: UserSharesOptions;
  readonly #longRunning: Readonly<Record<'exempt' | 'limited', SharedCapacity>>;
  readonly #bytes: Readonly<Record<Direction, Readonly<Record<'exempt' | 'limited', BytesInFlight>>>>;
  readonly #nodeStreams = new Map<string, SharedCapacity>();
  readonly #explanations = new SharedCapacity(explanationsMax);
  readonly #writes: HourlyBudget;
  readonly #rejections: Counter<'limit'>;

  constructor(options: UserSharesOptions) {
    const { limits, metrics, world } = options;
    const both = <T>(make: () => T) => ({ exempt: make(), limited: make() });
    this.#options = options;
    this.#longRunning = both(() => new SharedCapacity(limits.longRunningRequests));
    const bytes = {
      bodies: both(() => new BytesInFlight(limits.bodyBytesInFlight, world.timers)),
      answers: both(() => new BytesInFlight(limits.responseBytesInFlight, world.timers)),
    };
    this.#bytes = bytes;
    this.#writes = new HourlyBudget(limits.namespaceWriteBytesPerHour, world.clock);
    const registers = [metrics];
    this.#rejections = new Counter({
      name: 'berth_api_share_rejections_total',
      help: 'Requests rejected because a user or a namespace had used up its share of a limit.',
      labelNames: ['limit'],
      registers,
    });
    new Gauge({
      name: 'berth_api_bytes_in_flight',
      help: 'Bytes reserved for large request and response bodies.',
      labelNames: ['direction'],
      registers,
      collect() {
        for (const [direction, { exempt, limited }] of Object.entries(bytes))
          this.set({ direction }, exempt.used + limited.used);
      },
    });
  }

  /** A watch, a followed log or a stream. */
  takeLongRunning({ isExempt, name }: ShareHolder): Disposable {
    const taken = isExempt ? this.#longRunning.exempt.takeUnshared(name) : this.#longRunning.limited.take(name);
    if (taken === undefined)
      throw this.#rejection('long-running', `${name} has too many watches and streams open on this server`);
    return taken;
  }

  /** One connection to the agent of a node. */
  takeNodeStream({ isExempt, name }: ShareHolder, nodeName: string): Disposable | undefined {
    if (isExempt) return undefined;
    const streams = this.#nodeStreams.get(nodeName) ?? new SharedCapacity(0);
    streams.capacity = Math.ceil(nodeStreamsMax / Math.max(1, this.#options.store.status().members.length));
    const taken = streams.take(name);
    if (taken === undefined)
      throw this.#rejection('node-streams', `${name} has too many streams open to the node ${nodeName}`);
    this.#nodeStreams.set(nodeName, streams);
    return {
      [Symbol.dispose]: () => {
        taken[Symbol.dispose]();
        if (streams.used === 0) this.#nodeStreams.delete(nodeName);
      },
    };
  }

  takeExplanation({ isExempt, name }: ShareHolder): Disposable | undefined {
    if (isExempt) return undefined;
    const taken = this.#explanations.take(name);
    if (taken === undefined) throw this.#rejection('explanations', `${name} has too many pending explanations`);
    return taken;
  }

  /** Waits until the user may hold this many additional bytes in memory. */
  async reserveBytes(
    { isExempt, name }: ShareHolder,
    direction: Direction,
    bytes: number,
    signal: AbortSignal,
  ): Promise<Disposable> {
    const outcome = await this.#bytes[direction][isExempt ? 'exempt' : 'limited'].reserve(name, bytes, signal);
    if (typeof outcome !== 'string') return outcome;
    throw this.#rejection(
      direction,
      `${name} has too many large ${direction === 'bodies' ? 'request bodies' : 'responses'} in flight`,
    );
  }

  /**
   * Counts the bytes that a namespace's users add to the history, and rejects writes above the limit. Leases have a
   * separate budget, so that leader elections continue. A deletion is counted but never rejected.
   */
  countWrite(
    namespace: string,
    bytes: number,
    { isDeletion, isLease }: { readonly isDeletion: boolean; readonly isLease: boolean },
  ): void {
    const limitBytes = this.#options.limits.namespaceWriteBytesPerHour;
    if (limitBytes === Number.POSITIVE_INFINITY) return;
    const budget = isLease ? `${namespace}/leases` : namespace;
    const waitSeconds = isDeletion ? 0 : this.#writes.waitSeconds(budget);
    if (waitSeconds > 0) {
      const message = `the users of the namespace ${namespace} have written more than ${limitBytes / 2 ** 20} MiB in an hour (server flag --namespace-write-limit)`;
      throw this.#rejection('namespace-writes', message, waitSeconds);
    }
    this.#writes.spend(budget, bytes);
  }

  #rejection(limit: Limit, reason: string, retryAfterSeconds = 1): ApiError {
    this.#rejections.inc({ limit });
    return tooManyRequests(`Too many requests, please try again later: ${reason}.`, retryAfterSeconds);
  }
}
