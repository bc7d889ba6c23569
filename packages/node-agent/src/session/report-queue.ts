import type { agentV1 } from '@berth/wire';

type Message = NonNullable<agentV1.AgentMessage['message']>;

/** Events are best effort. Beyond this limit the oldest are dropped. */
const eventsMax = 500;

/**
 * The reports waiting to be sent to a server. Only the latest status of each pod is kept, so the queue is bounded by
 * the number of pods however long the servers are unreachable.
 */
export class ReportQueue {
  /** The latest status of each pod by UID, sent or not. A new session gets all of them. */
  readonly #pods = new Map<string, Message>();
  readonly #waiting = new Set<string>();
  /** The latest report for each local volume and each claim expanded here. A new session gets all of them. */
  readonly #volumes = new Map<string, Message>();
  readonly #volumesWaiting = new Set<string>();
  readonly #events: Message[] = [];
  #nodeStatus: Message | undefined;
  #network: Message | undefined;
  #networkSent: Message | undefined;
  #drivers: Message | undefined;
  #driversSent: Message | undefined;
  #usage: Message | undefined;
  #dropped = 0;
  readonly #wake: () => void;

  constructor(wake: () => void) {
    this.#wake = wake;
  }

  get depth(): number {
    return this.#waiting.size + this.#volumesWaiting.size + this.#events.length;
  }

  get droppedEvents(): number {
    return this.#dropped;
  }

  podStatus(value: agentV1.PodStatus): void {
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
    this.#volume(value.uid, { $case: 'folder', value });
  }

  expansion(value: agentV1.ExpansionReport): void {
    this.#volume(value.uid, { $case: 'expansion', value });
  }

  #volume(uid: string, message: Message): void {
    this.#volumes.set(uid, message);
    this.#volumesWaiting.add(uid);
    this.#wake();
  }

  event(value: agentV1.AgentEvent): void {
    if (this.#events.length >= eventsMax) {
      this.#events.shift();
      this.#dropped += 1;
    }
    this.#events.push({ $case: 'event', value });
    this.#wake();
  }

  nodeStatus(value: agentV1.NodeStatus): void {
    this.#nodeStatus = { $case: 'nodeStatus', value };
    this.#wake();
  }

  networkApplied(version: number): void {
    this.#network = { $case: 'networkApplied', value: { version } };
    this.#wake();
  }

  /** Only the latest usage is sent, and never resent, because the next one follows soon. */
  usage(value: agentV1.NodeUsage): void {
    this.#usage = { $case: 'usage', value };
    this.#wake();
  }

  /** Queues all known state again for a new session. */
  restart(): void {
    for (const uid of this.#pods.keys()) this.#waiting.add(uid);
    for (const uid of this.#volumes.keys()) this.#volumesWaiting.add(uid);
    this.#networkSent = undefined;
    this.#driversSent = undefined;
    this.#wake();
  }

  /** The next message to send. Undefined if the queue is empty. */
  next(): Message | undefined {
    const { value: uid } = this.#waiting.values().next();
    if (uid !== undefined) {
      this.#waiting.delete(uid);
      return this.#pods.get(uid);
    }
    const { value: volume } = this.#volumesWaiting.values().next();
    if (volume !== undefined) {
      this.#volumesWaiting.delete(volume);
      return this.#volumes.get(volume);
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
    if (this.#network !== undefined && this.#network !== this.#networkSent) {
      this.#networkSent = this.#network;
      return this.#network;
    }
    const event = this.#events.shift();
    if (event !== undefined) return event;
    const usage = this.#usage;
    this.#usage = undefined;
    return usage;
  }
}
