import type { sectionV1 } from '@berth/wire';
import { framed } from './section-encoder.ts';
import type { AgentPayload, Message, Outgoing, ProtocolContext } from './session-protocol.ts';
import type { DueSection } from './session-sections.ts';

/** With its other fields, a part stays within 64 kB. */
const partBytesMax = 63_900;
/** The bytes that one session may have on their way. The limit starts small, and follows the speed of the link. */
const allowanceBytes = { first: 1_024, min: 256, max: 4 * partBytesMax };
/** The time that a heartbeat's acknowledgement may spend behind them, unless a round trip takes longer. */
const queueMs = 200;
/** An agent that sends no receipt for this many ticks of the gateway no longer counts towards the server's window. */
const heldTicks = 5;

interface Burst {
  readonly bytes: number;
  /** Until its receipt. */
  readonly elapsedMs: number;
}

/** Sends a node's state as a stream of bytes, in parts that are small enough not to delay other messages. */
export class PartSender {
  readonly #context: ProtocolContext;
  #frames: Iterator<Buffer, undefined> = [].values();
  /** What is left of the current message. */
  #rest: Buffer | undefined;
  #sentBytes = 0;
  #receivedBytes = 0;
  /** It has a message of its own, which follows the bytes before it. */
  #synced: Message | undefined;
  /** The position of `synced` in the stream, until the agent has received everything before it. */
  #syncedAtBytes: number | undefined;
  #allowance = allowanceBytes.first;
  /** The bytes that were sent since the last pause. */
  #burstBytes = 0;
  /** Nothing is sent while the receipt for a burst that has used up the allowance is outstanding. */
  #awaited: { readonly sinceMs: number; readonly bytes: number } | undefined;
  readonly #startedMs: number;
  /** The shortest time for a response since the welcome or the last slow burst. */
  #roundTripMs: number | undefined;
  /** While it is set, the next burst has the smallest size. */
  #slowBurst: Burst | undefined;

  constructor(context: ProtocolContext) {
    this.#context = context;
    this.#startedMs = context.world.clock.monotonicMs();
  }

  /** What to write next; undefined if nothing can be sent now. `take` returns the next queued items, if there are any. */
  next(take: () => readonly Outgoing[] | undefined): readonly Message[] | undefined {
    const { heartbeatFactor, window, world } = this.#context;
    if (
      this.#awaited !== undefined ||
      this.#peek(take) === undefined ||
      (this.#burstBytes === 0 && !window.maySend())
    ) {
      const synced = this.#synced;
      this.#synced = undefined;
      this.#burstBytes = 0;
      return synced && [synced];
    }
    const limit = this.#receivedBytes + (this.#slowBurst ? allowanceBytes.min : this.#allowance);
    const end = Math.min(limit, this.#sentBytes + partBytesMax);
    const pieces: Buffer[] = [];
    for (let rest = this.#rest; rest !== undefined && this.#sentBytes < end; rest = this.#peek(take)) {
      const piece = rest.subarray(0, end - this.#sentBytes);
      pieces.push(piece);
      this.#sentBytes += piece.length;
      this.#burstBytes += piece.length;
      this.#rest = piece.length < rest.length ? rest.subarray(piece.length) : undefined;
    }
    const wantsReceipt = this.#sentBytes === limit;
    if (wantsReceipt) this.#awaited = { sinceMs: world.clock.monotonicMs(), bytes: this.#burstBytes };
    window.hold(this.#sentBytes - this.#receivedBytes, heldTicks);
    return [{ $case: 'part', value: { data: Buffer.concat(pieces), wantsReceipt, intervalFactor: heartbeatFactor() } }];
  }

  /** Sees each message of the agent, for its receipts and confirmations. */
  received(message: AgentPayload): void {
    if (message.$case !== 'heartbeat' || message.value.progress === undefined) return;
    const { onSynced, sections, window, world } = this.#context;
    const { applied, receivedBytes } = message.value.progress;
    const nowMs = world.clock.monotonicMs();
    this.#roundTripMs ??= nowMs - this.#startedMs;
    for (const each of applied) sections.applied(each);
    if (this.#syncedAtBytes !== undefined && receivedBytes >= this.#syncedAtBytes) {
      this.#syncedAtBytes = undefined;
      window.synced();
      onSynced();
    }
    if (receivedBytes <= this.#receivedBytes || receivedBytes > this.#sentBytes) return;
    this.#receivedBytes = receivedBytes;
    if (this.#awaited !== undefined && receivedBytes === this.#sentBytes) {
      this.#adapt({ bytes: this.#awaited.bytes, elapsedMs: nowMs - this.#awaited.sinceMs }, this.#roundTripMs);
      this.#awaited = undefined;
    }
    window.hold(this.#sentBytes - receivedBytes, heldTicks);
  }

  /**
   * A busy server or agent delays receipts too, and smaller bursts would make it busier. So a slow burst is judged only
   * after the next one has measured the round trip again.
   */
  #adapt(burst: Burst, knownRoundTripMs: number): void {
    const slow = this.#slowBurst;
    const roundTripMs = slow ? burst.elapsedMs : Math.min(knownRoundTripMs, burst.elapsedMs);
    const { bytes, elapsedMs } = slow ?? burst;
    const ratio = (roundTripMs + Math.max(queueMs, roundTripMs)) / elapsedMs;
    this.#roundTripMs = roundTripMs;
    this.#slowBurst = ratio < 1 && !slow ? burst : undefined;
    if (this.#slowBurst) return;
    const wanted =
      ratio < 1 ? this.#allowance * Math.max(ratio, 1 / 4) : Math.max(this.#allowance, bytes * Math.min(ratio, 8));
    this.#allowance = Math.round(Math.min(allowanceBytes.max, Math.max(allowanceBytes.min, wanted)));
  }

  #peek(take: () => readonly Outgoing[] | undefined): Buffer | undefined {
    for (;;) {
      this.#rest ??= this.#frames.next().value;
      const items = this.#rest === undefined && this.#synced === undefined ? take() : undefined;
      if (items === undefined) return this.#rest;
      this.#frames = this.#framesOf(items);
    }
  }

  *#framesOf(items: readonly Outgoing[]): Generator<Buffer, undefined> {
    for (const item of items) {
      if (item.$case === 'sections') yield* this.#sectionFrames(item.value);
      else if (item.$case !== 'synced') yield framed(item);
      else [this.#synced, this.#syncedAtBytes] = [item, this.#sentBytes];
    }
  }

  *#sectionFrames(due: readonly DueSection[]): Generator<Buffer, undefined> {
    const sections: sectionV1.SectionVersion[] = [];
    for (const { current, feed, sent } of due) {
      const { directsTraffic, encoder, name } = feed;
      const changes = sent && encoder.difference(sent.entries, current.entries);
      if (changes?.length === 0 && !directsTraffic) continue;
      yield* changes ?? encoder.resume(current.entries, this.#context.hello.state?.hashes[name]);
      sections.push({ name, version: current.version, directsTraffic });
    }
    if (sections.length > 0) yield framed({ $case: 'stateComplete', value: { sections } });
  }
}
