import { type ConfigReference, configKey, type Node } from '@berth/api';
import type { agentV1, serverV1 } from '@berth/wire';
import type { ServerDuplexStream, status } from '@grpc/grpc-js';
import { type AssignmentSource, NodeAssignment } from './node-assignment.ts';
import { endWithStatus } from './rpc-caller.ts';
import { SessionConditions } from './session-conditions.ts';
import type { SessionFeeds } from './session-feeds.ts';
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
  /** The Node as the agent's hello describes it. */
  readonly node?: Node | undefined;
  /** Returns the current server list; called at send time. */
  servers(): agentV1.Servers;
  readonly feeds: SessionFeeds;
  /** Revision up to which a quorum has confirmed what is sent; read when `synced` is sent. */
  confirmedRevision(): number;
}

/** Limits in ticks for receiving no message from the agent, and for the agent not reading what it is sent. */
export interface SilenceLimits {
  readonly silentTicks: number;
  readonly blockedTicks: number;
  /** Multiplies `silentTicks` once it has been sent to the agent. */
  readonly heartbeatFactor: number;
}

/**
 * After a goodbye, an older agent may reconnect to the same server, so a session younger than this is not redirected.
 */
const goodbyeAfterTicks = 10;

/** For each heartbeat factor, this is longer than the interval between heartbeats and shorter than the agent's timeout. */
const unacknowledgedTicksMax = 2;

/** The server side of one agent session: its outgoing queue and its liveness. */
export class AgentSession {
  readonly nodeName: string;
  readonly processId: string;
  readonly opensStreams: boolean;
  readonly streamsLogs: boolean;
  readonly understandsRejection: boolean;
  readonly conditions: SessionConditions;
  readonly feeds: SessionFeeds;
  readonly #call: SessionCall;
  readonly #options: AgentSessionOptions;
  readonly #assignment: NodeAssignment;
  readonly #outbox: SessionOutbox;
  readonly #ended = new AbortController();
  #reportedImpairment: string | undefined;
  #owesSynced = false;
  #messagesHeard = 0;
  #ageTicks = 0;
  #silentTicks = 0;
  #blockedTicks = 0;
  #heartbeatFactor = 1;
  #sentHeartbeatFactor = 1;
  #unacknowledgedTicks = 0;

  constructor(options: AgentSessionOptions) {
    this.nodeName = options.process.nodeName;
    this.processId = options.process.processId;
    this.understandsRejection = options.understandsRejection;
    this.conditions = new SessionConditions(options.onConditionsChange);
    this.opensStreams = options.opensStreams;
    this.streamsLogs = options.streamsLogs;
    this.feeds = options.feeds;
    this.#call = options.call;
    this.#options = options;
    this.#assignment = new NodeAssignment(this.nodeName, options.cache, options.node);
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

  /** The number of marks and messages queued for the agent. */
  get waiting(): number {
    return this.#outbox.waiting;
  }

  /** Sends everything that is assigned to the node. */
  sendAll(): void {
    const localVolumes = this.#assignment.localVolumesToRemove().map(localVolumeMark);
    const sections = this.feeds.sectionNames().map(sectionMark);
    const pods = this.#assignment.podKeys().map(podMark);
    this.#outbox.mark('node', 'volumes', ...sections, ...pods, ...localVolumes, 'network');
  }

  /** Tells the agent of a large cluster its heartbeat factor, and sends it no state until `turn` has resolved. */
  async awaitTurn(heartbeatFactor: number, turn: Promise<void>): Promise<void> {
    this.#heartbeatFactor = heartbeatFactor;
    this.acknowledge({ sequence: 0 });
    using _held = this.#outbox.holdMarks();
    this.sendAll();
    await turn;
  }

  /** Sends everything that is out of date, followed by `synced`. */
  sendSynced(): void {
    this.sendAll();
    this.#outbox.mark('synced');
  }

  serversChanged(): void {
    this.#outbox.mark('servers');
  }

  /** Asks the agent to report a pod again, because its status was overwritten. */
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

  /** Called when a PersistentVolume changes that may be a local volume of this node. */
  volumeChanged(name: string): void {
    if (this.#assignment.concernsVolume(name)) this.#outbox.mark('volumes');
    if (this.#assignment.removal(name).length > 0) this.#outbox.mark(localVolumeMark(name));
  }

  networkChanged(): void {
    this.#outbox.mark('network');
  }

  sectionChanged(name: string): void {
    this.#outbox.mark(sectionMark(name));
    if (this.#owesSynced) this.sendSynced();
  }

  /** Sends a message ahead of all state. Returns false if the agent's queue is full. */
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

  /** Records a message from the agent as a sign of life. */
  recordMessage(): void {
    this.#messagesHeard += 1;
    this.#silentTicks = 0;
    // After a reconnection, heartbeats wait behind the agent's reports, while its state may still wait for its turn.
    const factor = this.#sentHeartbeatFactor;
    if (factor > 1 && this.#unacknowledgedTicks > unacknowledgedTicksMax * factor) this.acknowledge({ sequence: 0 });
  }

  acknowledge({ sequence }: agentV1.Heartbeat): void {
    this.#unacknowledgedTicks = 0;
    const intervalFactor = this.#heartbeatFactor;
    const value = intervalFactor > 1 ? { sequence, intervalFactor } : { sequence };
    if (this.send({ $case: 'heartbeatAck', value })) this.#sentHeartbeatFactor = intervalFactor;
  }

  /**
   * Advances the session's timeouts and returns the reason if it must be closed. It counts ticks instead of clock time:
   * a stalled server misses both ticks and messages, and must not blame the agent for that.
   */
  tick(limits: SilenceLimits): string | undefined {
    this.conditions.tick();
    this.#ageTicks += 1;
    this.#silentTicks += 1;
    this.#unacknowledgedTicks += 1;
    this.#blockedTicks = this.#outbox.isBlocked ? this.#blockedTicks + 1 : 0;
    this.#heartbeatFactor = limits.heartbeatFactor;
    if (this.#silentTicks > limits.silentTicks * this.#sentHeartbeatFactor)
      return 'no message was received from the agent in time';
    if (this.#blockedTicks > limits.blockedTicks) return 'the agent is not reading its messages';
    return undefined;
  }

  end(code: status, details: string): void {
    endWithStatus(this.#call, code, details);
    this.#ended.abort(new Error(details));
  }

  #render(mark: string): readonly Message[] {
    if (this.#ended.signal.aborted) return [];
    if (mark === 'node') return this.#assignment.node();
    if (mark === 'volumes') return this.#assignment.volumes();
    if (mark === 'servers') return [{ $case: 'servers', value: this.#options.servers() }];
    if (mark === 'network') return this.feeds.renderNetwork();
    if (mark.startsWith('section:')) return this.feeds.renderSection(mark.slice('section:'.length));
    if (mark === 'synced') {
      // The agent would take a section that has not arrived for an empty one.
      this.#owesSynced = this.feeds.hasUnsentSection;
      return this.#owesSynced ? [] : [{ $case: 'synced', value: { revision: this.#options.confirmedRevision() } }];
    }
    if (mark.startsWith('report:')) return [{ $case: 'reportPod', value: { uid: mark.slice('report:'.length) } }];
    if (mark.startsWith('folder:')) return this.#assignment.removal(mark.slice('folder:'.length));
    if (mark.startsWith('pod:')) return this.#assignment.pod(mark.slice('pod:'.length));
    if (mark.startsWith('selected:')) return this.#assignment.selected(mark.slice('selected:'.length));
    return this.#assignment.config(mark.slice('config:'.length));
  }
}

function sectionMark(name: string): string {
  return `section:${name}`;
}

function podMark(key: string): string {
  return `pod:${key}`;
}

function localVolumeMark(volume: string): string {
  return `folder:${volume}`;
}
