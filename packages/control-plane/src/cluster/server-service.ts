import { versionRefusal } from '@berth/api/basics';
import type { Store } from '@berth/store';
import { agentV1, type serverV1 } from '@berth/wire';
import { onSharedTick, type World } from '@berth/world';
import {
  type handleUnaryCall,
  type ServerDuplexStream,
  type ServerUnaryCall,
  type sendUnaryData,
  status,
} from '@grpc/grpc-js';
import type { AgentGateway } from '../gateway/agent-gateway.ts';
import { callerOf, endWithStatus } from '../gateway/rpc-caller.ts';
import type { UsageDirectory } from '../usage/usage-directory.ts';
import { readServerRecords } from './server-records.ts';
import type { SessionDirectory } from './session-directory.ts';

export interface ServerServiceOptions {
  readonly store: Pick<Store, 'onLeadership' | 'range' | 'status'>;
  readonly gateway: Pick<AgentGateway, 'hasSession' | 'askAgent' | 'duplicates' | 'feeds'>;
  readonly directory: SessionDirectory;
  readonly usage: Pick<UsageDirectory, 'put'>;
  readonly world: World;
  /** Multiplies the time for which a server may be silent. Default: 1. */
  heartbeatFactor?(): number;
}

type ReportCall = ServerDuplexStream<serverV1.SessionReport, serverV1.SessionReportAck>;

const tickMs = 200;
/** Counted in ticks, so that a stall of this server does not count as silence (see AgentSession.tick). */
const silentTicksMax = 5;

/** The gRPC service for calls between servers that do not go through the Raft log. */
export class ServerService implements Disposable {
  readonly #options: ServerServiceOptions;
  readonly #reports = new Map<string, Report>();
  readonly #following: Disposable;
  readonly #ticking: Disposable;
  #isLeader = false;

  constructor(options: ServerServiceOptions) {
    this.#options = options;
    this.#following = options.store.onLeadership((leadership) => {
      this.#isLeader = leadership.kind === 'leader';
      if (!this.#isLeader) this.#closeReports();
    });
    this.#ticking = onSharedTick(options.world.timers, tickMs, () => {
      const limit = silentTicksMax * (options.heartbeatFactor?.() ?? 1);
      for (const report of [...this.#reports.values()]) if (++report.silentTicks > limit) report.end();
    });
  }

  [Symbol.dispose](): void {
    this.#following[Symbol.dispose]();
    this.#ticking[Symbol.dispose]();
    this.#closeReports();
  }

  /** The gRPC handler `ReportSessions`. */
  readonly reportSessions = (call: ReportCall): void => {
    call.on('error', () => undefined);
    const serverName = serverNameOf(call);
    if (serverName === undefined) {
      endWithStatus(call, status.PERMISSION_DENIED, 'for servers only');
      return;
    }
    if (!this.#isLeader) {
      endWithStatus(call, status.FAILED_PRECONDITION, 'this server is not the leader');
      return;
    }
    const { directory, store } = this.#options;
    // The nodes of a server that is too old count as lost, so that they get no pods.
    void this.#versionRefusal(serverName).then((refusal) => {
      if (refusal !== undefined) endWithStatus(call, status.FAILED_PRECONDITION, refusal);
    });
    const report: Report = {
      silentTicks: 0,
      end: () => endWithStatus(call, status.ABORTED, 'the session report stream was closed'),
    };
    const replaced = this.#reports.get(serverName);
    this.#reports.set(serverName, report);
    replaced?.end();
    const lost = (): void => {
      if (this.#reports.get(serverName) !== report) return;
      this.#reports.delete(serverName);
      directory.lose(serverName);
    };
    call.on('data', ({ whole, sessions }: serverV1.SessionReport) => {
      if (this.#reports.get(serverName) !== report) return;
      report.silentTicks = 0;
      if (whole) directory.replace(serverName, sessions);
      else directory.update(serverName, sessions);
      call.write({ revision: store.status().revision });
    });
    call.once('end', () => call.end());
    call.once('error', lost);
    call.once('close', lost);
  };

  /** The gRPC handler `AskNode`. */
  readonly askNode = (
    call: ServerUnaryCall<serverV1.AskNodeRequest, serverV1.AskNodeResponse>,
    respond: sendUnaryData<serverV1.AskNodeResponse>,
  ): void => {
    const { nodeName, openTunnel } = call.request;
    if (serverNameOf(call) === undefined) respond({ code: status.PERMISSION_DENIED, details: 'for servers only' });
    else respond(null, this.#options.gateway.askAgent(nodeName, agentV1.OpenTunnel.decode(openTunnel)));
  };

  /** The gRPC handler `ShareUsage`. */
  readonly shareUsage = (
    call: ServerUnaryCall<serverV1.UsageShare, serverV1.UsageShareAck>,
    respond: sendUnaryData<serverV1.UsageShareAck>,
  ): void => {
    if (serverNameOf(call) === undefined) {
      respond({ code: status.PERMISSION_DENIED, details: 'for servers only' });
      return;
    }
    for (const { nodeName, usage } of call.request.nodes) this.#options.usage.put(nodeName, usage);
    respond(null, {});
  };

  /** The gRPC handler `ShareReports`. */
  readonly shareReports: handleUnaryCall<serverV1.SharedReports, serverV1.SharedReportsAck> = (call, respond) => {
    if (serverNameOf(call) === undefined)
      return respond({ code: status.PERMISSION_DENIED, details: 'for servers only' });
    const { gateway } = this.#options;
    // After an agent has moved to this server, its previous server may still share an older report.
    for (const report of call.request.reports)
      if (!gateway.hasSession(report.nodeName)) gateway.feeds.reports.put(report);
    respond(null, {});
  };

  /** The gRPC handler `AwaitApplied`. */
  readonly awaitApplied: handleUnaryCall<serverV1.AwaitAppliedRequest, serverV1.AwaitAppliedResponse> = (
    call,
    respond,
  ) => {
    if (serverNameOf(call) === undefined)
      return respond({ code: status.PERMISSION_DENIED, details: 'for servers only' });
    void this.#options.gateway.feeds.awaitOwnNodes(call.request.revision).then((applied) => respond(null, { applied }));
  };

  /** The gRPC handler `FindRivals`. */
  readonly findRivals: handleUnaryCall<serverV1.AgentProcesses, serverV1.AgentProcesses> = (call, respond) => {
    if (serverNameOf(call) === undefined) respond({ code: status.PERMISSION_DENIED, details: 'for servers only' });
    else respond(null, { processes: [...this.#options.gateway.duplicates.rivalsOf(call.request.processes)] });
  };

  /** The gRPC handler `ReadClock`. */
  readonly readClock: handleUnaryCall<serverV1.ReadClockRequest, serverV1.ClockReading> = (call, respond) => {
    if (serverNameOf(call) === undefined) respond({ code: status.PERMISSION_DENIED, details: 'for servers only' });
    else respond(null, { wallMs: this.#options.world.clock.wallMs() });
  };

  /** A server records its build when it starts. */
  async #versionRefusal(serverName: string): Promise<string | undefined> {
    const records = await readServerRecords(this.#options.store).catch(() => []);
    const record = records.find(({ name }) => name === serverName);
    return record && versionRefusal(`server ${serverName}`, record.build?.version);
  }

  #closeReports(): void {
    const reports = [...this.#reports.values()];
    this.#reports.clear();
    for (const report of reports) report.end();
  }
}

interface Report {
  silentTicks: number;
  end(): void;
}

function serverNameOf<In, Out>(call: ServerDuplexStream<In, Out> | ServerUnaryCall<In, Out>): string | undefined {
  const identity = callerOf(call)?.identity;
  return identity?.kind === 'server' ? identity.name : undefined;
}
