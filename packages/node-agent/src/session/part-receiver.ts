import { agentV1, type sectionV1 } from '@berth/wire';

type ServerPayload = NonNullable<agentV1.ServerMessage['message']>;

/** The size limit for messages in either direction. A network table of 10,000 services is well below it. */
export const messageBytesMax: number = 64 * 2 ** 20;
const lengthBytes = 4;

/** Joins the parts of one session into messages, and collects what the next heartbeat reports about them. */
export class PartReceiver {
  #unread: Buffer[] = [];
  #missingBytes = lengthBytes;
  #receivedBytes = 0;
  readonly #applied = new Map<string, sectionV1.SectionApplied>();
  /** The sections that barriers wait for, and whether the confirmation of each is outstanding. */
  readonly #awaited = new Map<string, boolean>();
  #hasProgress = false;

  /** Whether the server waits for something that `progress` would report. */
  get hasProgress(): boolean {
    return this.#hasProgress;
  }

  /** The messages that this part completes. Throws if one is invalid. */
  take(data: Buffer): readonly ServerPayload[] {
    this.#hasProgress = true;
    this.#receivedBytes += data.length;
    this.#missingBytes -= data.length;
    this.#unread.push(data);
    if (this.#missingBytes > 0) return [];
    const messages: ServerPayload[] = [];
    for (let rest = Buffer.concat(this.#unread); ;) {
      const end = lengthBytes + (rest.length < lengthBytes ? 0 : rest.readUInt32BE());
      if (end > messageBytesMax) throw new Error(`a message has ${end} bytes, expected at most ${messageBytesMax}`);
      if (end > rest.length) {
        this.#unread = rest.length === 0 ? [] : [rest];
        this.#missingBytes = end - rest.length;
        return messages;
      }
      const { message } = agentV1.ServerMessage.decode(rest.subarray(lengthBytes, end));
      if (message !== undefined) messages.push(message);
      if (message?.$case === 'stateComplete')
        for (const { directsTraffic, name } of message.value.sections)
          if (directsTraffic) this.#awaited.set(name, true);
      rest = rest.subarray(end);
    }
  }

  /** Returns true if this is the last confirmation that the server waits for. */
  confirm(applied: sectionV1.SectionApplied): boolean {
    this.#applied.set(applied.name, applied);
    if (!this.#awaited.has(applied.name)) return false;
    this.#hasProgress = true;
    return !this.#awaited.set(applied.name, false).values().some(Boolean);
  }

  progress(): sectionV1.Progress {
    const applied = [...this.#applied.values()];
    this.#applied.clear();
    this.#hasProgress = false;
    return { receivedBytes: this.#receivedBytes, applied };
  }
}
