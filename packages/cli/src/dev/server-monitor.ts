import { connect, type Socket } from 'node:net';
import { ServerProbe } from '../machine/server-probe.ts';

/** After this time without a response to a probe, new connections prefer another server. */
const overdueMs = 1_000;
/** A server whose address accepts no TCP connection for this long is lost. The kernel accepts them for a slow process. */
const unreachableMaxMs = 1_500;
/** A server that accepts connections but sends nothing on any of them for this long is frozen, and counts as lost. */
const silentMaxMs = 30_000;
/**
 * A server that fails this many probes in a row is lost. It usually lacks a leader only briefly, and exec and log
 * streams need no leader.
 */
const failuresMax = 20;
/** A probe is repeated on a new connection after this time. Doing so earlier would cost a slow server a TLS handshake. */
const probeTimeoutMs = 40_000;

/**
 * Distinguishes a ready, a slow and a lost server. Time is counted in calls of `check`, so that a pause of this process
 * is not held against the server.
 */
export class ServerMonitor implements Disposable {
  /** `host:port`. */
  readonly server: string;
  readonly #probe: ServerProbe;
  /** The age of the unanswered probe. */
  #waitedMs: number | undefined;
  #silentMs = 0;
  /** The time since the first TCP connection that has not succeeded. */
  #unreachableMs: number | undefined;
  #connection: Socket | undefined;

  constructor(server: string, ca: string) {
    this.server = server;
    this.#probe = new ServerProbe(server, ca, { timeoutMs: probeTimeoutMs });
  }

  get isOverdue(): boolean {
    return (this.#waitedMs ?? 0) >= overdueMs;
  }

  get isReady(): boolean {
    return this.#probe.isReady && !this.isOverdue;
  }

  /** Whether its clients are better off reconnecting to another server. */
  get isLost(): boolean {
    const isUnreachable = (this.#unreachableMs ?? 0) >= unreachableMaxMs;
    return isUnreachable || this.#silentMs >= silentMaxMs || this.#probe.failures >= failuresMax;
  }

  trust(ca: string): void {
    this.#probe.trust(ca);
  }

  /** Records that the server has sent something. */
  noteActivity(): void {
    this.#silentMs = 0;
    this.#unreachableMs = undefined;
  }

  /**
   * Starts the next probe, unless the last one is unanswered, and resolves when the new one has ended. `elapsedMs` is
   * the nominal time since the last call.
   */
  async check(elapsedMs: number): Promise<void> {
    this.#silentMs += elapsedMs;
    if (this.#unreachableMs !== undefined) this.#unreachableMs += elapsedMs;
    const isInDoubt = this.#waitedMs !== undefined || this.#unreachableMs !== undefined || !this.#probe.isReady;
    if (isInDoubt) this.#connect();
    if (this.#waitedMs !== undefined) {
      this.#waitedMs += elapsedMs;
      return;
    }
    this.#waitedMs = 0;
    const hasResponded = await this.#probe.ask();
    this.#waitedMs = undefined;
    if (hasResponded) this.noteActivity();
  }

  [Symbol.dispose](): void {
    this.#probe[Symbol.dispose]();
    this.#connection?.destroy();
  }

  #connect(): void {
    this.#connection?.destroy();
    this.#unreachableMs ??= 0;
    const connection = connect(addressOf(this.server), () => {
      this.#unreachableMs = undefined;
      connection.destroy();
    });
    this.#connection = connection.on('error', () => undefined);
  }
}

export function addressOf(server: string): { readonly host: string; readonly port: number } {
  const { hostname, port } = new URL(`tcp://${server}`);
  return { host: hostname, port: Number(port) };
}
