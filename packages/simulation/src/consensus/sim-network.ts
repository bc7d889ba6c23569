import { decodeMessage, encodeMessage, type Message } from '@berth/raft';
import type { EventQueue, SeededRandom } from '@berth/world';
import { checksum } from './checksum.ts';
import type { PartitionShape } from './fault.ts';
import type { NetworkPlan } from './plan.ts';

/** A message with the sender's directory from the connection's handshake. */
export interface Packet {
  readonly message: Message;
  readonly directory: string;
}

/** Loses, delays, duplicates and reorders messages between members, and simulates partitions. */
export class SimNetwork {
  readonly #queue: EventQueue;
  readonly #random: SeededRandom;
  readonly #plan: NetworkPlan;
  readonly #arrive: (packet: Packet) => void;
  readonly #sites = new Map<number, number>();
  /** Directed links that carry nothing, each with the number of partitions that cut it. */
  readonly #cut = new Map<string, number>();
  #healed = false;

  constructor(queue: EventQueue, random: SeededRandom, plan: NetworkPlan, arrive: (packet: Packet) => void) {
    this.#queue = queue;
    this.#random = random;
    this.#plan = plan;
    this.#arrive = arrive;
  }

  send(packet: Packet): void {
    const { from, to } = packet.message;
    if (this.#cut.has(`${from}>${to}`)) return;
    if (this.#healed) {
      this.#queue.after(this.#delayUs(from, to) / 4, () => this.#arrive(packet));
      return;
    }
    if (this.#random.chance(this.#plan.loss)) return;
    const sent = this.#plan.encoded ? encodeAndDecode(packet) : packet;
    this.#queue.after(this.#delayUs(from, to), () => this.#arrive(sent));
    if (!this.#random.chance(this.#plan.duplicate)) return;
    const lateUs = this.#random.logUniform(1, this.#plan.duplicateMs) * 1000;
    this.#queue.after(this.#delayUs(from, to) + lateUs, () => this.#arrive(sent));
  }

  /** Stops loss, duplication and partitions, for the liveness phase. */
  heal(): void {
    this.#healed = true;
    this.#cut.clear();
  }

  #delayUs(from: number, to: number): number {
    const { delayMs, jitter, sites, siteDelayMs } = this.#plan;
    const far = sites > 1 && this.#siteOf(from) !== this.#siteOf(to) ? siteDelayMs : 0;
    return (far + delayMs * this.#random.logUniform(1, jitter)) * 1000;
  }

  #siteOf(member: number): number {
    let site = this.#sites.get(member);
    if (site === undefined) {
      site = member % this.#plan.sites;
      this.#sites.set(member, site);
    }
    return site;
  }

  partition(members: readonly number[], shape: PartitionShape, random: SeededRandom, forMs: number): void {
    if (shape === 'swizzle') this.#swizzle(members, random, forMs);
    else this.#cutLinks(cutLinks(members, shape, random), forMs);
  }

  #swizzle(members: readonly number[], random: SeededRandom, forMs: number): void {
    for (const member of random.shuffled(members).slice(0, random.between(1, members.length))) {
      const fromMs = random.fraction() * 0.5 * forMs;
      const untilMs = (0.5 + random.fraction() * 0.5) * forMs;
      this.#queue.after(fromMs * 1000, () => {
        if (!this.#healed) this.cutOff(member, members, untilMs - fromMs);
      });
    }
  }

  /** Nothing reaches the member. */
  blockInbound(member: number, members: readonly number[], forMs: number): void {
    this.#cutLinks(
      members.map((other) => `${other}>${member}`),
      forMs,
    );
  }

  /** Nothing reaches the member, and nothing leaves it. */
  cutOff(member: number, members: readonly number[], forMs: number): void {
    this.#cutLinks(
      members.flatMap((other) => [`${other}>${member}`, `${member}>${other}`]),
      forMs,
    );
  }

  /** Cuts links for a while; overlapping partitions add up. */
  #cutLinks(links: readonly string[], forMs: number): void {
    for (const link of links) this.#cut.set(link, (this.#cut.get(link) ?? 0) + 1);
    this.#queue.after(forMs * 1000, () => {
      for (const link of links) {
        const left = (this.#cut.get(link) ?? 1) - 1;
        if (left > 0) this.#cut.set(link, left);
        else this.#cut.delete(link);
      }
    });
  }
}

function cutLinks(
  members: readonly number[],
  shape: Exclude<PartitionShape, 'swizzle'>,
  random: SeededRandom,
): string[] {
  const [first = 0, ...rest] = random.shuffled(members);
  const half = new Set(rest.slice(0, Math.floor(rest.length / 2)));
  const inward = random.chance(0.5);
  const isCut = (from: number, to: number): boolean => {
    switch (shape) {
      case 'halves':
        return (half.has(from) || from === first) !== (half.has(to) || to === first);
      case 'one-way':
        return inward ? to === first : from === first;
      case 'isolate':
        return from === first || to === first;
      case 'bridge':
        return from !== first && to !== first && half.has(from) !== half.has(to);
      case 'random':
        return random.chance(0.4);
    }
  };
  const links: string[] = [];
  for (const from of members) for (const to of members) if (from !== to && isCut(from, to)) links.push(`${from}>${to}`);
  return links;
}

function encodeAndDecode(packet: Packet): Packet {
  const decoded = decodeMessage(encodeMessage(packet.message), checksum);
  if (!decoded.ok) throw new Error(`a message does not survive encoding: ${decoded.fault}`);
  return { ...packet, message: decoded.message };
}
