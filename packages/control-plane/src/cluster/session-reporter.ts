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

  constructor(options: SessionReporterOptions, leader: MemberAddress) {
    this.#options = options;
    this.#leader = leader;
    this.#changes = options.gateway.onSession((change) => this.#send(false, [change]));
    this.#heartbeat = options.world.timers.every(reportIntervalMs, () => this.#send(false, []));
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
    const { clients, gateway, world } = this.#options;
    const stream = clients.to(this.#leader.gatewayAddress).reportSessions();
    this.#stream = stream;
    stream.on('data', (ack: serverV1.SessionReportAck) => this.#options.onAcknowledged?.(ack));
    // A status other than OK is also emitted as an error. Every call ends with `status`, but `close` may never fire.
    stream.on('error', () => undefined);
    stream.once('status', () => {
      if (this.#stream === stream) this.#stream = undefined;
      if (!this.#isClosed) this.#retry = world.timers.after(retryMs, () => this.#open());
    });
    this.#send(true, gateway.sessions());
  }

  #send(whole: boolean, sessions: readonly SessionChange[]): void {
    const { serverName } = this.#options;
    const stream = this.#stream;
    if (stream === undefined || stream.destroyed) return;
    // Cancel the stream if the leader does not read. The next stream begins with a full report.
    if (stream.writableNeedDrain && sessions.length > 0) {
      stream.cancel();
      return;
    }
    if (stream.writableNeedDrain) return;
    stream.write({
      serverName,
      whole,
      sessions: sessions.map(({ nodeName, processId, connected }) => ({ nodeName, processId, connected, silentMs: 0 })),
    });
  }
}
