import type { World } from '@berth/world';
import {
  type Answer,
  AUTHORITATIVE_ANSWER,
  decode,
  encode,
  type Packet,
  RECURSION_AVAILABLE,
  TRUNCATED_RESPONSE,
} from 'dns-packet';
import type { SealedClient } from '../seal/placeholder-addresses.ts';
import type { ClusterZone } from './cluster-zone.ts';
import { dnsAnswer, dnsRcode } from './dns-answer.ts';
import type { DnsForwarder, ForwardedQuery } from './dns-forwarder.ts';
import type { DockerClient } from './docker-names.ts';
import { type Edns, optRecords, readEdns, responseBytesMax, responseCodes } from './edns.ts';
import { encodeResponse } from './response-encoding.ts';
import { sealedAnswer } from './sealed-answer.ts';

interface Query extends Packet {
  readonly edns: Edns | undefined;
}

/** The next agent opens an address only after another query. */
const allowedTtlSeconds = 5;

export interface DnsResponderOptions {
  readonly zone: () => ClusterZone;
  readonly forwarder: DnsForwarder;
  /** The pod with this address, if it resolves names as in Docker. */
  readonly dockerClient?: ((address: string) => DockerClient | undefined) | undefined;
  /** The pod with this address, if its namespace is sealed. Only the names that it may reach are looked up. */
  readonly sealedClient?: ((address: string) => SealedClient | undefined) | undefined;
  readonly world: World;
}

/** Produces the response to a DNS message, independent of the transport. */
export class DnsResponder {
  readonly #options: DnsResponderOptions;

  constructor(options: DnsResponderOptions) {
    this.#options = options;
  }

  /** Returns undefined if the message is not a query. */
  async respond(message: Uint8Array, overTcp: boolean, client = ''): Promise<Uint8Array | undefined> {
    const query = decodeQuery(message);
    const question = query?.questions?.[0];
    if (query === undefined || question === undefined) return undefined;
    if (query.edns?.error !== undefined) return this.#reply(query, { rcode: responseCodes[query.edns.error] }, overTcp);
    if (query.questions?.length !== 1) return this.#reply(query, { rcode: dnsRcode.notImplemented }, overTcp);
    const { zone, forwarder, dockerClient, sealedClient } = this.#options;
    const shuffle = <T>(items: readonly T[]): readonly T[] => this.#shuffled(items);
    const [asking, sealed] = [dockerClient?.(client) ?? client, sealedClient?.(client)];
    if (sealed !== undefined) {
      const answers =
        question.type === 'A' ? await this.#allowedAnswers(query, sealed, { name: question.name, client }) : [];
      const own =
        answers.length > 0
          ? { rcode: dnsRcode.noError, answers }
          : sealedAnswer(zone(), question, shuffle, asking, sealed);
      return this.#reply(query, own, overTcp);
    }
    const answer = dnsAnswer(zone(), question, shuffle, asking);
    switch (answer.kind) {
      case 'own':
        return this.#reply(query, answer, overTcp);
      case 'ask-others': {
        const forwarded = await forwarder.ask(message, overTcp, { name: question.name, client });
        return forwarded ?? this.#reply(query, { rcode: dnsRcode.serverFailure }, overTcp);
      }
      case 'follow': {
        const followed = await this.#follow(query, question.type, { name: answer.target, client }, overTcp);
        return this.#reply(query, { rcode: dnsRcode.noError, answers: [...answer.answers, ...followed] }, overTcp);
      }
    }
  }

  /** The query is built again, so that nothing but the allowed name leaves the node. */
  async #allowedAnswers(
    query: Packet,
    sealed: SealedClient,
    { client, name }: ForwardedQuery,
  ): Promise<readonly Answer[]> {
    const plain = name.replace(/\.$/, '').toLowerCase();
    const open = sealed.openerFor?.(plain);
    if (open === undefined) return [];
    const found = await this.#follow(query, 'A', { name: plain, client }, false);
    const addresses = await open(found.flatMap((each) => (each.type === 'A' ? each.data : [])));
    return addresses.map((data) => ({ type: 'A', name, ttl: allowedTtlSeconds, data }));
  }

  async #follow(
    query: Packet,
    type: Answer['type'],
    target: ForwardedQuery,
    overTcp: boolean,
  ): Promise<readonly Answer[]> {
    const name = target.name.replace(/\.$/, '');
    const asked = encode({
      type: 'query',
      id: query.id ?? 0,
      flags: 0x0100,
      questions: [{ type: type as 'A', name }],
    });
    const answered = await this.#options.forwarder.ask(asked, overTcp, target);
    const { answers = [], flags = 0 } = (answered && decodeMessage(answered)) ?? {};
    if (overTcp || (flags & TRUNCATED_RESPONSE) === 0) return answers;
    // The client would take the records of a truncated response for all.
    const whole = await this.#follow(query, type, target, true);
    return whole.length > 0 ? whole : answers;
  }

  #reply(
    query: Query,
    content: {
      readonly rcode: number;
      readonly answers?: readonly Answer[];
      readonly authorities?: readonly Answer[];
    },
    overTcp: boolean,
  ): Uint8Array {
    const wantsRecursion = (query.flags ?? 0) & 0x0100;
    const response: Packet = {
      type: 'response',
      id: query.id ?? 0,
      flags: AUTHORITATIVE_ANSWER | RECURSION_AVAILABLE | wantsRecursion | (content.rcode & 0xf),
      questions: [...(query.questions ?? [])],
      answers: [...(content.answers ?? [])],
      authorities: [...(content.authorities ?? [])],
      additionals: optRecords(query.edns, content.rcode),
    };
    return encodeResponse(response, responseBytesMax(query.edns, overTcp ? 'tcp' : 'udp'));
  }

  #shuffled<T>(items: readonly T[]): readonly T[] {
    if (items.length < 2) return items;
    const start = this.#options.world.random.integer(items.length);
    return [...items.slice(start), ...items.slice(0, start)];
  }
}

function decodeQuery(message: Uint8Array): Query | undefined {
  const packet = decodeMessage(message);
  return packet?.type === 'query' ? { ...packet, edns: readEdns(Buffer.from(message)) } : undefined;
}

function decodeMessage(message: Uint8Array): Packet | undefined {
  try {
    return decode(Buffer.from(message));
  } catch {
    return undefined;
  }
}
