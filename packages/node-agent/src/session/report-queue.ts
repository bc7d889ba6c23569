import { type agentV1, networkSection, type sectionV1 } from '@berth/wire';

type Message = NonNullable<agentV1.AgentMessage['message']>;

/** Events are best effort. Beyond this limit the oldest are dropped. */
const eventsMax = 500;

/** Sees each pod status when it is queued, and can delay it. Whoever releases a status must wake the sender. */
export interface StatusGate {
  queued(report: agentV1.PodStatus): void;
  holds(uid: string): boolean;
}

/**
 * The reports waiting to be sent to a server. Only the latest status of each pod is kept, so the queue is bounded by
 * the number of pods however long the servers are unreachable.
 */
export class ReportQueue {
  /** The latest status of each pod by UID, sent or not. A new session gets all of them. */
  readonly #pods = new Map<string, Message>();
  readonly #waiting = new Set<string>();
  /** The latest report for each local volume, expanded claim and section. A new session gets all of them. */
  readonly #latest = new Map<string, Message>();
  readonly #latestWaiting = new Set<string>();
  readonly #events: Message[] = [];
  #nodeStatus: Message | undefined;
  #drivers: Message | undefined;
  #driversSent: Message | undefined;
  #usage: Message | undefined;
  #barrierRevision = 0;
  readonly #wake: () => void;
  readonly #gate: StatusGate | undefined;

  constructor(wake: () => void, gate?: StatusGate) {
    this.#gate = gate;
    this.#wake = wake;
  }

  get depth(): number {
    return this.#waiting.size + this.#latestWaiting.size + this.#events.length;
  }

  podStatus(value: agentV1.PodStatus): void {
    this.#gate?.queued(value);
    this.#pods.set(value.uid, { $case: 'podStatus', value });
    this.#waiting.add(value.uid);
    this.#wake();
  }

  /** Queues the pod's last status again. */
  repeatPod(uid: string): void {
    if (!this.#pods.has(uid)) return;
    this.#waiting.add(uid);
    this.#wake();
  }

  /** The server will not ask about this pod any more. */
  forgetPod(uid: string): void {
    this.#pods.delete(uid);
    this.#waiting.delete(uid);
  }

  /** Drops the statuses of pods that are not in the server's full list. */
  retainOnly(uids: ReadonlySet<string>): void {
    for (const uid of this.#pods.keys()) if (!uids.has(uid)) this.forgetPod(uid);
  }

  drivers(value: agentV1.NodeDrivers): void {
    this.#drivers = { $case: 'drivers', value };
    this.#wake();
  }

  folder(value: agentV1.FolderReport): void {
    this.#replace(value.uid, { $case: 'folder', value });
  }

  expansion(value: agentV1.ExpansionReport): void {
    this.#replace(value.uid, { $case: 'expansion', value });
  }

  sectionApplied(value: sectionV1.SectionApplied): void {
    this.#replace(`applied:${value.name}`, { $case: 'sectionApplied', value });
  }

  sectionReport(value: sectionV1.SectionReport): void {
    this.#replace(`report:${value.name}`, { $case: 'sectionReport', value });
  }

  /** Asks for the confirmation that all nodes have applied the revision, unless a request covers it already. */
  barrier(revision: number): void {
    if (revision <= this.#barrierRevision) return;
    this.#barrierRevision = revision;
    this.#replace('barrier', { $case: 'barrier', value: { revision } });
  }

  #replace(key: string, message: Message): void {
    this.#latest.set(key, message);
    this.#latestWaiting.add(key);
    this.#wake();
  }

  event(value: agentV1.AgentEvent): void {
    if (this.#events.length >= eventsMax) this.#events.shift();
    this.#events.push({ $case: 'event', value });
    this.#wake();
  }

  nodeStatus(value: agentV1.NodeStatus): void {
    this.#nodeStatus = { $case: 'nodeStatus', value };
    this.#wake();
  }

  networkApplied(version: number): void {
    this.sectionApplied({ name: networkSection.name, version });
  }

  /** Only the latest usage is sent, and never resent, because the next one follows soon. */
  usage(value: agentV1.NodeUsage): void {
    this.#usage = { $case: 'usage', value };
    this.#wake();
  }

  /** Queues all statuses again. Call when a new session has its state, so that one which fails earlier costs no writes. */
  repeatPods(): void {
    for (const uid of this.#pods.keys()) this.#waiting.add(uid);
    this.#wake();
  }

  /** Queues the other known state again for a new session. */
  restart(): void {
    for (const key of this.#latest.keys()) this.#latestWaiting.add(key);
    this.#driversSent = undefined;
    this.#wake();
  }

  /** The next message to send. Undefined if the queue is empty. */
  next(): Message | undefined {
    const uid = this.#waiting.values().find((each) => this.#gate?.holds(each) !== true);
    if (uid !== undefined) {
      this.#waiting.delete(uid);
      return this.#pods.get(uid);
    }
    const { value: key } = this.#latestWaiting.values().next();
    if (key !== undefined) {
      this.#latestWaiting.delete(key);
      return this.#latest.get(key);
    }
    if (this.#nodeStatus !== undefined) {
      const status = this.#nodeStatus;
      this.#nodeStatus = undefined;
      return status;
    }
    if (this.#drivers !== this.#driversSent) {
      this.#driversSent = this.#drivers;
      return this.#drivers;
    }
    const event = this.#events.shift();
    if (event !== undefined) return event;
    const usage = this.#usage;
    this.#usage = undefined;
    return usage;
  }
}
