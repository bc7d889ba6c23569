import { clockResetCause, type Store } from '@berth/store';
import { onSharedTick, type World } from '@berth/world';
import type { Logger } from 'pino';
import { Gauge, type Registry } from 'prom-client';
import { clockSkewMsMax, offsetText } from '../gateway/clock-skew.ts';
import { earliestPlausibleMs } from '../pki/x509.ts';

/** Another server whose clock can be read. */
export interface ClockPeer {
  readonly name: string;
  /** Resolves to the server's wall clock time, or undefined on a timeout. */
  readClock(): Promise<number | undefined>;
}

export interface ServerClocksOptions {
  readonly store: Pick<Store, 'status' | 'history' | 'txn'>;
  readonly world: World;
  readonly log: Logger;
  readonly metrics: Registry;
  peers(): readonly ClockPeer[];
}

export interface ClockOffset {
  /** The name of the other server. */
  readonly name: string;
  /** Positive when its clock is ahead of this server's. */
  readonly offsetMs: number;
}

const measureEveryMs = 2_000;
/** While all clocks agree, only every so many rounds are measured. A server whose own clock jumps measures at once. */
const roundsWhileAgreed = 5;
const jumpMs = 1_000;
/** An offset is accurate to half the round trip, so slower responses are ignored. */
const roundTripMsMax = 2_000;
/** Smaller differences resolve themselves quickly. */
const historyAheadMsMax = 60_000;

/** Compares this server's clock with those of the other servers, and with the time of the store's history. */
export class ServerClocks implements AsyncDisposable {
  readonly #options: ServerClocksOptions;
  readonly #timer: Disposable;
  #offsets: readonly ClockOffset[] = [];
  #round: Promise<void> | undefined;
  #roundsToSkip = 0;
  /** The wall clock minus the monotonic clock, in the last round. */
  #epochMs = 0;

  constructor(options: ServerClocksOptions) {
    this.#options = options;
    const gauge: Gauge<'peer'> = new Gauge({
      name: 'berth_server_clock_offset_seconds',
      help: 'How far the clock of another server is ahead of this one; negative when it is behind.',
      labelNames: ['peer'],
      registers: [options.metrics],
      collect: () => {
        gauge.reset();
        for (const { name, offsetMs } of this.#offsets) gauge.set({ peer: name }, offsetMs / 1_000);
      },
    });
    this.#timer = onSharedTick(options.world.timers, measureEveryMs, () => {
      if (!this.#isDue()) return;
      this.#round ??= this.#measure().finally(() => {
        this.#round = undefined;
      });
    });
  }

  /**
   * The servers whose clocks differed from this one's by 5 seconds or more at the last measurement. Unreachable servers
   * are omitted.
   */
  skewedServers(): readonly ClockOffset[] {
    return this.#offsets.filter(({ offsetMs }) => Math.abs(offsetMs) >= clockSkewMsMax);
  }

  /** Returns a skewed server if most reachable servers are skewed, which suggests that this server's clock is wrong. */
  majorityOffset(): ClockOffset | undefined {
    const skewed = this.skewedServers();
    return 2 * skewed.length > this.#offsets.length ? skewed[0] : undefined;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#timer[Symbol.dispose]();
    await this.#round;
  }

  #isDue(): boolean {
    const { clock } = this.#options.world;
    const beforeMs = this.#epochMs;
    this.#epochMs = clock.wallMs() - clock.monotonicMs();
    if (Math.abs(this.#epochMs - beforeMs) > jumpMs) this.#roundsToSkip = 0;
    return this.#roundsToSkip-- <= 0;
  }

  async #measure(): Promise<void> {
    const { log } = this.#options;
    const peers = this.#options.peers();
    const before = new Set(this.skewedServers().map(({ name }) => name));
    this.#offsets = (await Promise.all(peers.map((peer) => this.#offsetOf(peer)))).flat();
    const skewed = this.skewedServers();
    for (const { name, offsetMs } of skewed.filter((each) => !before.has(each.name)))
      log.warn(
        { peer: name },
        `the clock of server ${name} is ${offsetText(offsetMs)} this one: check the time service of both`,
      );
    const agree = skewed.length === 0 && this.#offsets.length === peers.length;
    this.#roundsToSkip = agree ? roundsWhileAgreed - 1 : 0;
    const isConfirmed = skewed.length === 0 && 2 * (this.#offsets.length + 1) > peers.length + 1;
    if (isConfirmed)
      await this.#resetHistoryTime().catch((error: unknown) =>
        log.debug({ err: error }, 'failed to check the history timestamp'),
      );
  }

  async #offsetOf(peer: ClockPeer): Promise<ClockOffset[]> {
    const { clock } = this.#options.world;
    const askedMs = clock.monotonicMs();
    const wallMs = await peer.readClock();
    const roundTripMs = clock.monotonicMs() - askedMs;
    if (wallMs === undefined || roundTripMs > roundTripMsMax) return [];
    return [{ name: peer.name, offsetMs: wallMs + roundTripMs / 2 - clock.wallMs() }];
  }

  /** On the leader, resets a history timestamp that a fast clock has left in the future. */
  async #resetHistoryTime(): Promise<void> {
    const { log, store, world } = this.#options;
    const { leadership, revision } = store.status();
    if (leadership.kind !== 'leader') return;
    const [last] = (await store.history({ from: revision, limit: 1 })).transactions;
    const nowMs = world.clock.wallMs();
    if (last === undefined || last.wallMs < nowMs + historyAheadMsMax || nowMs < earliestPlausibleMs) return;
    const from = new Date(last.wallMs).toISOString();
    await store.txn({
      compare: [],
      success: [{ kind: 'put', key: '/berth/clock-reset', value: Buffer.from(JSON.stringify({ from })) }],
      fence: leadership.fence,
      cause: clockResetCause,
    });
    log.warn({ from }, 'the history had timestamps in the future: new changes use the current time again');
  }
}
