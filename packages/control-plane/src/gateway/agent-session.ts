import { type ConfigReference, configKey } from '@berth/api';
import type { agentV1, serverV1 } from '@berth/wire';
import type { ServerDuplexStream, status } from '@grpc/grpc-js';
import { type AssignmentSource, NodeAssignment } from './node-assignment.ts';
import { endWithStatus } from './rpc-caller.ts';
import { SessionConditions } from './session-conditions.ts';
import { type Message, SessionOutbox } from './session-outbox.ts';

export type SessionCall = ServerDuplexStream<agentV1.AgentMessage, agentV1.ServerMessage>;

export interface AgentSessionOptions {
  readonly call: SessionCall;
  readonly process: serverV1.AgentProcess;
  /** See `Hello.is_duplicate`. */
  readonly understandsRejection: boolean;
  onConditionsChange(): void;
  /** See `Hello.opens_streams`. */
  readonly opensStreams: boolean;
  /** See `Hello.streams_logs`. */
  readonly streamsLogs: boolean;
  /** See `Hello.has_session`. */
  readonly understandsImpairment: boolean;
  readonly cache: AssignmentSource;
  /** Every server of the cluster, at the moment it is sent. */
  servers(): agentV1.Servers;
  networkTable(): agentV1.NetworkTable;
  /** Revision up to which a quorum has confirmed what is sent; read when `synced` is sent. */
  confirmedRevision(): number;
}

/** Ticks without a word from the agent, and ticks during which it did not take what it was sent. */
export interface SilenceLimits {
  readonly silentTicks: number;
  readonly blockedTicks: number;
}

/** An agent of an earlier version takes any server after a goodbye, even this one, so it is not sent away from a session younger than this. */
const goodbyeAfterTicks = 10;

/** The server's half of one agent's session: what is to be sent to it, and whether it still lives. */
export class AgentSession {
  readonly nodeName: string;
  readonly processId: string;
  readonly opensStreams: boolean;
  readonly streamsLogs: boolean;
  readonly understandsRejection: boolean;
  readonly conditions: SessionConditions;
  /** Version of the network table that the node's kernel has taken over; 0 before the first. */
  appliedNetworkVersion = 0;
  readonly #call: SessionCall;
  readonly #options: AgentSessionOptions;
  readonly #assignment: NodeAssignment;
  readonly #outbox: SessionOutbox;
  readonly #ended = new AbortController();
  #sentNetworkVersion = -1;
  #reportedImpairment: string | undefined;
  #messagesHeard = 0;
  #ageTicks = 0;
  #silentTicks = 0;
  #blockedTicks = 0;

  constructor(options: AgentSessionOptions) {
    this.nodeName = options.process.nodeName;
    this.processId = options.process.processId;
    this.understandsRejection = options.understandsRejection;
    this.conditions = new SessionConditions(options.onConditionsChange);
    this.opensStreams = options.opensStreams;
    this.streamsLogs = options.streamsLogs;
    this.#call = options.call;
    this.#options = options;
    this.#assignment = new NodeAssignment(this.nodeName, options.cache);
    this.#outbox = new SessionOutbox(options.call, (mark) => this.#render(mark));
    const ended = (): void => this.#ended.abort(new Error(`the session of node ${this.nodeName} has ended`));
    options.call.once('close', ended);
    options.call.once('cancelled', ended);
  }

  /** Aborted when the session has ended, for whatever reason. */
  get ended(): AbortSignal {
    return this.#ended.signal;
  }

  get process(): serverV1.AgentProcess {
    return { ...this.#options.process, messagesHeard: this.#messagesHeard };
  }

  /** Marks and messages that wait for the agent. */
  get waiting(): number {
    return this.#outbox.waiting;
  }

  /** Sends everything that is assigned to the node. */
  sendAll(): void {
    const folders = this.#assignment.foldersToRemove().map(folderMark);
    this.#outbox.mark('node', 'volumes', ...this.#assignment.podKeys().map(podMark), ...folders, 'network');
  }

  /** Sends everything again that is not up to date, and behind it `synced`. */
  sendSynced(): void {
    this.sendAll();
    this.#outbox.mark('synced');
  }

  serversChanged(): void {
    this.#outbox.mark('servers');
  }

  /** Somebody else has written over what the agent reported of this pod. */
  reportAgain(podUid: string): void {
    this.#outbox.mark(`report:${podUid}`);
  }

  nodeChanged(): void {
    this.#outbox.mark('node');
  }

  podChanged(key: string): void {
    this.#outbox.mark(podMark(key));
  }

  configChanged(reference: ConfigReference): void {
    const key = configKey(reference);
    if (this.#assignment.refersTo(key)) this.#outbox.mark(`config:${key}`);
    for (const pod of this.#assignment.selecting(reference)) this.#outbox.mark(`selected:${pod}`);
  }

  /** A persistent volume has changed that may be a folder of this node. */
  volumeChanged(name: string): void {
    if (this.#assignment.concernsVolume(name)) this.#outbox.mark('volumes');
    if (this.#assignment.removal(name).length > 0) this.#outbox.mark(folderMark(name));
  }

  networkChanged(): void {
    this.#outbox.mark('network');
  }

  /** Ahead of all state. False when the agent has too much to read already. */
  send(message: Message): boolean {
    return !this.#ended.signal.aborted && this.#outbox.send(message);
  }

  /** Sends only what has changed. `reason` is undefined while the server is healthy. */
  reportImpairment(reason: string | undefined): void {
    if (reason === this.#reportedImpairment) return;
    const { servers, understandsImpairment } = this.#options;
    if (understandsImpairment) {
      if (this.send({ $case: 'impairment', value: { reason: reason ?? '' } })) this.#reportedImpairment = reason;
    } else if (reason !== undefined && this.#ageTicks >= goodbyeAfterTicks && servers().servers.length > 1) {
      if (this.send({ $case: 'goodbye', value: { reason } })) this.#reportedImpairment = reason;
    }
  }

  /** A word from the agent: it lives. */
  heard(): void {
    this.#messagesHeard += 1;
    this.#silentTicks = 0;
  }

  /**
   * Counts time in ticks rather than by the clock: after a stall of this server it has missed ticks as well as
   * messages, and must not take its own silence for the agent's. Says why the session has to end, if it has to.
   */
  tick(limits: SilenceLimits): string | undefined {
    this.conditions.tick();
    this.#ageTicks += 1;
    this.#silentTicks += 1;
    this.#blockedTicks = this.#outbox.isBlocked ? this.#blockedTicks + 1 : 0;
    if (this.#silentTicks > limits.silentTicks) return 'nothing was heard from the agent';
    if (this.#blockedTicks > limits.blockedTicks) return 'the agent does not read what it is sent';
    return undefined;
  }

  end(code: status, details: string): void {
    endWithStatus(this.#call, code, details);
    this.#ended.abort(new Error(details));
  }

  #render(mark: string): readonly Message[] {
    if (mark === 'node') return this.#assignment.node();
    if (mark === 'volumes') return this.#assignment.volumes();
    if (mark === 'servers') return [{ $case: 'servers', value: this.#options.servers() }];
    if (mark === 'network') return this.#renderNetwork();
    if (mark === 'synced') return [{ $case: 'synced', value: { revision: this.#options.confirmedRevision() } }];
    if (mark.startsWith('report:')) return [{ $case: 'reportPod', value: { uid: mark.slice('report:'.length) } }];
    if (mark.startsWith('folder:')) return this.#assignment.removal(mark.slice('folder:'.length));
    if (mark.startsWith('pod:')) return this.#assignment.pod(mark.slice('pod:'.length));
    if (mark.startsWith('selected:')) return this.#assignment.selected(mark.slice('selected:'.length));
    return this.#assignment.config(mark.slice('config:'.length));
  }

  #renderNetwork(): readonly Message[] {
    const table = this.#options.networkTable();
    if (table.version === this.#sentNetworkVersion) return [];
    this.#sentNetworkVersion = table.version;
    return [{ $case: 'network', value: table }];
  }
}

function podMark(key: string): string {
  return `pod:${key}`;
}

function folderMark(volume: string): string {
  return `folder:${volume}`;
}
