import type { Leadership, MemberAddress, Store } from '@berth/store';
import type { serverV1 } from '@berth/wire';
import type { World } from '@berth/world';
import type { ClientDuplexStream } from '@grpc/grpc-js';
import type { AgentGateway, SessionChange } from '../gateway/agent-gateway.ts';
import type { ServerClients } from './server-clients.ts';
import type { SessionDirectory } from './session-directory.ts';

export interface SessionReporterOptions {
  readonly store: Pick<Store, 'onLeadership'>;
  readonly gateway: Pick<AgentGateway, 'sessions' | 'onSession'>;
  readonly directory: SessionDirectory;
  readonly clients: ServerClients;
  readonly world: World;
  readonly serverName: string;
  onAcknowledged?(ack: serverV1.SessionReportAck): void;
}

/**
 * The interval of empty reports, which act as heartbeats. The leader treats the agents of a silent server as
 * disconnected.
 */
const reportIntervalMs = 300;

const retryMs = 200;

/**
 * gRPC sends one message of a stream in each turn of the event loop, so on a busy server a long queue would delay a
 * report beyond a node's grace period. At this limit, one report of all sessions replaces the further changes.
 */
const unacknowledgedReportsMax = 4;

type ReportStream = ClientDuplexStream<serverV1.SessionReport, serverV1.SessionReportAck>;

/** Reports the agents that are connected to this server to the leader: first all of them, then each change. */
export function startSessionReporter(options: SessionReporterOptions): Disposable {
  const { directory, gateway, serverName, store } = options;
  let reporter: Disposable | undefined;
  let term = '';
  const following = store.onLeadership((leadership) => {
    // Keep the directory on a repeated notification of the same term: the sessions would not be reported again.
    if (termKeyOf(leadership) === term) return;
    term = termKeyOf(leadership);
    reporter?.[Symbol.dispose]();
    reporter = undefined;
    directory.clear();
    if (leadership.kind === 'leader') reporter = reportToSelf(directory, gateway, serverName);
    if (leadership.kind === 'follower') reporter = new LeaderReport(options, leadership.leader);
  });
  return {
    [Symbol.dispose]: () => {
      following[Symbol.dispose]();
      reporter?.[Symbol.dispose]();
    },
  };
}

function termKeyOf(leadership: Leadership): string {
  switch (leadership.kind) {
    case 'leader':
      return `leader ${leadership.fence.token}`;
    case 'follower':
      return `follower ${leadership.leader.memberId} ${leadership.leader.gatewayAddress}`;
    case 'leaderless':
      return 'leaderless';
  }
}

function reportToSelf(
  directory: SessionDirectory,
  gateway: SessionReporterOptions['gateway'],
  serverName: string,
): Disposable {
  directory.replace(serverName, gateway.sessions());
  return gateway.onSession((change) => directory.update(serverName, [change]));
}

/** The report stream to one leader for its term. It reconnects whenever the stream breaks. */
class LeaderReport implements Disposable {
  readonly #options: SessionReporterOptions;
  readonly #leader: MemberAddress;
  readonly #changes: Disposable;
  readonly #heartbeat: Disposable;
  #stream: ReportStream | undefined;
  #retry: Disposable | undefined;
  #isClosed = false;
  #unacknowledged = 0;
  #needsWholeReport = true;

  constructor(options: SessionReporterOptions, leader: MemberAddress) {
    this.#options = options;
    this.#leader = leader;
    this.#changes = options.gateway.onSession((change) => this.#send([change]));
    this.#heartbeat = options.world.timers.every(reportIntervalMs, () => this.#send([]));
    this.#open();
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#changes[Symbol.dispose]();
    this.#heartbeat[Symbol.dispose]();
    this.#retry?.[Symbol.dispose]();
    this.#stream?.cancel();
  }

  #open(): void {
    const { clients, world } = this.#options;
    const stream = clients.to(this.#leader.gatewayAddress).reportSessions();
    this.#stream = stream;
    this.#unacknowledged = 0;
    this.#needsWholeReport = true;
    stream.on('data', (ack: serverV1.SessionReportAck) => {
      this.#options.onAcknowledged?.(ack);
      if (this.#stream !== stream) return;
      this.#unacknowledged -= 1;
      if (this.#needsWholeReport) this.#send([]);
    });
    // A status other than OK is also emitted as an error. Every call ends with `status`, but `close` may never fire.
    stream.on('error', () => undefined);
    stream.once('status', () => {
      if (this.#stream === stream) this.#stream = undefined;
      if (!this.#isClosed) this.#retry = world.timers.after(retryMs, () => this.#open());
    });
    this.#send([]);
  }

  #send(changes: readonly SessionChange[]): void {
    const { gateway, serverName } = this.#options;
    const stream = this.#stream;
    if (stream === undefined || stream.destroyed || this.#isClosed) return;
    if (this.#unacknowledged >= unacknowledgedReportsMax) {
      this.#needsWholeReport ||= changes.length > 0;
      return;
    }
    const whole = this.#needsWholeReport;
    const sessions = whole ? gateway.sessions() : changes;
    this.#needsWholeReport = false;
    this.#unacknowledged += 1;
    stream.write({
      serverName,
      whole,
      sessions: sessions.map((session) => ({ ...session, silentMs: 0 })),
    });
  }
}
