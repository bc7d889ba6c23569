import { type ConfigReference, configKey } from '@berth/api';
import type { agentV1, serverV1 } from '@berth/wire';
import type { World } from '@berth/world';
import type { ServerDuplexStream, status } from '@grpc/grpc-js';
import { coalesceMs } from '../sections/paced-announcer.ts';
import { PartSender } from '../sections/part-sender.ts';
import type { SendWindow } from '../sections/send-window.ts';
import type { AgentPayload, Message, Outgoing } from '../sections/session-protocol.ts';
import type { SessionSections } from '../sections/session-sections.ts';
import { type AssignmentSource, NodeAssignment, type OnReference } from './node-assignment.ts';
import { endWithStatus } from './rpc-caller.ts';
import { SessionConditions } from './session-conditions.ts';
import { SessionOutbox } from './session-outbox.ts';

export type SessionCall = ServerDuplexStream<agentV1.AgentMessage, agentV1.ServerMessage>;

export interface AgentSessionOptions {
  readonly call: SessionCall;
  readonly process: serverV1.AgentProcess;
  readonly hello: agentV1.Hello;
  readonly world: World;
  readonly window: SendWindow;
  readonly heartbeatFactor: number;
  /** The session gets one message with changes or an acknowledgement in this time. */
  tickMs(): number;
  onConditionsChange(): void;
  /** Called when the agent has received its first state. */
  onSynced(): void;
  /** Called when the session starts or stops to refer to an object. */
  readonly onReference: OnReference;
  readonly cache: AssignmentSource;
  /** Returns the current server list; called at send time. */
  servers(): agentV1.Servers;
  readonly sections: SessionSections;
  /** Revision up to which a quorum has confirmed what is sent; read when `synced` is sent. */
  confirmedRevision(): number;
}

/** Limits in ticks for receiving no message from the agent, and for the agent not reading what it is sent. */
export interface SilenceLimits {
  readonly silentTicks: number;
  readonly blockedTicks: number;
  /** Multiplies both limits once it has been sent to the agent. */
  readonly heartbeatFactor: number;
}

/** For each heartbeat factor, this is longer than the interval between heartbeats and shorter than the agent's timeout. */
const unacknowledgedTicksMax = 2;

/** The server side of one agent session: its outgoing queue and its liveness. */
export class AgentSession {
  readonly nodeName: string;
  readonly processId: string;
  readonly conditions: SessionConditions;
  readonly sections: SessionSections;
  readonly #call: SessionCall;
  readonly #options: AgentSessionOptions;
  readonly #assignment: NodeAssignment;
  readonly #outbox: SessionOutbox;
  readonly #protocol: PartSender;
  readonly #held: Disposable;
  readonly #ended = new AbortController();
  #reportedImpairment: string | undefined;
  #owesSynced = false;
  #messagesHeard = 0;
  #silentTicks = 0;
  #blockedTicks = 0;
  #writtenAtTick = 0;
  #nextTurnMs = 0;
  #turn: Disposable | undefined;
  #heartbeatFactor: number;
  #sentHeartbeatFactor = 1;
  #unacknowledgedTicks = 0;

  constructor(options: AgentSessionOptions) {
    const { hello, onSynced, sections, world } = options;
    this.nodeName = options.process.nodeName;
    this.processId = options.process.processId;
    this.conditions = new SessionConditions(options.onConditionsChange);
    this.sections = sections;
    this.#heartbeatFactor = options.heartbeatFactor;
    this.#call = options.call;
    this.#options = options;
    this.#assignment = new NodeAssignment(this.nodeName, options.cache, options.onReference);
    const window = options.window.share(() => this.#outbox.flush());
    const context = { hello, sections, window, world, onSynced, heartbeatFactor: () => this.#heartbeatFactor };
    this.#protocol = new PartSender(context);
    const next: PartSender['next'] = (take) => {
      const messages = this.ended.aborted ? undefined : this.#protocol.next(take);
      if (messages?.[0]?.$case === 'part') this.#acknowledged();
      return messages;
    };
    this.#outbox = new SessionOutbox(options.call, { next }, (mark) => this.#render(mark));
    this.#held = this.#outbox.holdMarks();
    // A pod that changes before `sendAll` must not get ahead of its policies.
    this.#outbox.mark('node', 'volumes', 'sections');
    this.ended.addEventListener('abort', () => {
      for (const part of [window, this.#turn, this.#assignment]) part?.[Symbol.dispose]();
    });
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

  /** Sends everything of the node that is out of date. Nothing of it is sent before the first call. */
  sendAll(...then: readonly 'synced'[]): void {
    const localVolumes = this.#assignment.localVolumesToRemove().map(localVolumeMark);
    const pods = this.#assignment.podKeys().map(podMark);
    this.#outbox.mark('node', 'volumes', 'sections', ...pods, ...localVolumes, ...then);
    this.#held[Symbol.dispose]();
  }

  serversChanged(): void {
    this.send({ $case: 'servers', value: this.#options.servers() });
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

  /** The changes go with the next pod or acknowledgement, or else in the session's next turn. */
  sectionsChanged(): void {
    const { clock, timers } = this.#options.world;
    this.#outbox.defer('sections');
    const waitMs = this.#nextTurnMs - clock.monotonicMs();
    if (this.#owesSynced) this.sendAll('synced');
    else if (waitMs <= coalesceMs) this.#takeTurn();
    else this.#turn ??= timers.after(waitMs, () => this.#takeTurn());
  }

  /** Sends the deferred changes. A turn that a heartbeat brings forward delays the next one. */
  #takeTurn(): void {
    const [nowMs, tickMs] = [this.#options.world.clock.monotonicMs(), this.#options.tickMs()];
    this.#turn?.[Symbol.dispose]();
    this.#turn = undefined;
    this.#nextTurnMs = Math.min(Math.max(this.#nextTurnMs, nowMs), nowMs + tickMs) + tickMs;
    this.#outbox.mark();
  }

  /** Sends a message ahead of all state. Returns false if the agent's queue is full. */
  send(message: Message): boolean {
    return !this.#ended.signal.aborted && this.#outbox.send(message);
  }

  /** Sends only what has changed. `reason` is undefined while the server is healthy. */
  reportImpairment(reason: string | undefined): void {
    if (reason === this.#reportedImpairment) return;
    if (this.send({ $case: 'impairment', value: { reason: reason ?? '' } })) this.#reportedImpairment = reason;
  }

  /** Records a message from the agent as a sign of life, and responds to it if it is a heartbeat. */
  recordMessage(message: AgentPayload | undefined): void {
    this.#messagesHeard += 1;
    this.#silentTicks = 0;
    const { written } = this.#outbox;
    const heartbeat = message?.$case === 'heartbeat' ? message.value : undefined;
    if (message !== undefined) this.#protocol.received(message);
    if (heartbeat !== undefined && heartbeat.sequence > 0) {
      this.#takeTurn();
      if (this.#outbox.written === written) this.acknowledge(heartbeat);
      return;
    }
    if (heartbeat !== undefined) this.#outbox.flush();
    // On a slow link, heartbeats wait behind the agent's reports.
    if (this.#unacknowledgedTicks > unacknowledgedTicksMax * this.#sentHeartbeatFactor)
      this.acknowledge({ sequence: 0 });
  }

  acknowledge({ sequence }: agentV1.Heartbeat): void {
    const intervalFactor = this.#heartbeatFactor;
    const value = intervalFactor > 1 ? { sequence, intervalFactor } : { sequence };
    if (this.send({ $case: 'heartbeatAck', value })) this.#acknowledged();
  }

  #acknowledged(): void {
    this.#unacknowledgedTicks = 0;
    this.#sentHeartbeatFactor = this.#heartbeatFactor;
  }

  /**
   * Advances the session's timeouts and returns the reason if it must be closed. It counts ticks instead of clock time:
   * a stalled server misses both ticks and messages, and must not blame the agent for that.
   */
  tick(limits: SilenceLimits): string | undefined {
    this.conditions.tick();
    this.#silentTicks += 1;
    this.#unacknowledgedTicks += 1;
    const { isBlocked, written } = this.#outbox;
    this.#blockedTicks = isBlocked && written === this.#writtenAtTick ? this.#blockedTicks + 1 : 0;
    this.#writtenAtTick = written;
    this.#heartbeatFactor = limits.heartbeatFactor;
    if (this.#silentTicks > limits.silentTicks * this.#sentHeartbeatFactor)
      return 'no message was received from the agent in time';
    if (this.#blockedTicks > limits.blockedTicks * this.#sentHeartbeatFactor)
      return 'the agent is not reading its messages';
    return undefined;
  }

  end(code: status, details: string): void {
    endWithStatus(this.#call, code, details);
    this.#ended.abort(new Error(details));
  }

  #render(mark: string): readonly Outgoing[] {
    if (mark === 'node') return this.#assignment.node();
    if (mark === 'volumes') return this.#assignment.volumes();
    if (mark === 'sections') return [{ $case: 'sections', value: this.sections.takeDue() }];
    if (mark === 'synced') {
      const due = this.#render('sections');
      // The agent would take a section that has not arrived for an empty one.
      this.#owesSynced = this.sections.hasUnsent;
      return this.#owesSynced
        ? due
        : [...due, { $case: 'synced', value: { revision: this.#options.confirmedRevision() } }];
    }
    if (mark.startsWith('report:')) return [{ $case: 'reportPod', value: { uid: mark.slice('report:'.length) } }];
    if (mark.startsWith('folder:')) return this.#assignment.removal(mark.slice('folder:'.length));
    if (mark.startsWith('pod:')) return this.#assignment.pod(mark.slice('pod:'.length));
    if (mark.startsWith('selected:')) return this.#assignment.selected(mark.slice('selected:'.length));
    return this.#assignment.config(mark.slice('config:'.length));
  }
}

function podMark(key: string): string {
  return `pod:${key}`;
}

function localVolumeMark(volume: string): string {
  return `folder:${volume}`;
}
