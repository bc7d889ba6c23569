import { createSocket } from 'node:dgram';
import { connect } from 'node:net';
import type { World } from '@berth/world';
import { decode } from 'dns-packet';
import { SharedSlots } from '../concurrency/shared-slots.ts';
import { framed, readFramed } from './dns-framing.ts';
import { type NameServer, parseNameServer } from './upstream-servers.ts';

const attemptMs = 2000;
/** The limit of concurrent queries. Further queries fail, so that a flood cannot exhaust the sockets. */
const inFlightMax = 512;
/** A client gets this many even when other clients have reached the limit. */
const inFlightPerClient = 16;

export interface ForwardedQuery {
  /** The queried name, which selects the upstream servers. */
  readonly name: string;
  /** Address of the client. */
  readonly client: string;
}

/** Forwards a query to the upstream servers in order, and returns the first response unchanged. */
export class DnsForwarder {
  readonly #world: World;
  readonly #upstreams: (name: string, client: string) => Promise<readonly string[]>;
  readonly #behindStub: (server: string) => Promise<readonly string[]>;
  readonly #slots = new SharedSlots({ shared: inFlightMax, guaranteed: inFlightPerClient });

  /** `upstreams` returns addresses in the format of `parseNameServer`, and `behindStub` those that a stub asks. */
  constructor(
    world: World,
    upstreams: (name: string, client: string) => Promise<readonly string[]>,
    behindStub: (server: string) => Promise<readonly string[]> = async () => [],
  ) {
    this.#behindStub = behindStub;
    this.#world = world;
    this.#upstreams = upstreams;
  }

  /** Returns undefined if no server responds. Uses the client's transport, so that long responses are not truncated. */
  async ask(message: Uint8Array, overTcp: boolean, query?: ForwardedQuery): Promise<Uint8Array | undefined> {
    using slot = this.#slots.take(query?.client ?? '');
    if (slot === undefined) return undefined;
    const upstreams = await this.#upstreams(query?.name ?? '', query?.client ?? '');
    const first = await this.#firstAnswer(upstreams, message, overTcp);
    if (first === undefined || !isMachineName(first.answer)) return first?.answer;
    return ((await this.#firstAnswer(await this.#behindStub(first.upstream), message, overTcp)) ?? first).answer;
  }

  async #firstAnswer(
    upstreams: readonly string[],
    message: Uint8Array,
    overTcp: boolean,
  ): Promise<{ answer: Uint8Array; upstream: string } | undefined> {
    for (const upstream of upstreams) {
      const answer = await this.#attempt(parseNameServer(upstream), message, overTcp).catch(() => undefined);
      if (answer !== undefined) return { answer, upstream };
    }
    return undefined;
  }

  async #attempt(upstream: NameServer, message: Uint8Array, overTcp: boolean): Promise<Uint8Array | undefined> {
    const limit = new AbortController();
    using _timer = this.#world.timers.after(attemptMs, () => limit.abort());
    return overTcp
      ? await askOverTcp(upstream, message, limit.signal)
      : await askOverUdp(upstream, message, limit.signal);
  }
}

const ownNameAddresses: ReadonlySet<unknown> = new Set(['127.0.1.1', '127.0.0.1', '::1']);

/** cloud-init maps the machine's full name to loopback in /etc/hosts. In a pod, that address is the pod itself. */
function isMachineName(answer: Uint8Array): boolean {
  try {
    const { answers = [] } = decode(Buffer.from(answer));
    return answers.some((each) => 'data' in each && ownNameAddresses.has(each.data) && !/localhost/i.test(each.name));
  } catch {
    return false;
  }
}

/** Uses a new socket per query: a random source port is part of the protection against spoofed responses. */
function askOverUdp(upstream: NameServer, message: Uint8Array, signal: AbortSignal): Promise<Uint8Array | undefined> {
  const { promise, resolve, reject } = Promise.withResolvers<Uint8Array | undefined>();
  const socket = createSocket(upstream.host.includes(':') ? 'udp6' : 'udp4');
  signal.addEventListener('abort', () => resolve(undefined), { once: true });
  socket.on('error', reject);
  socket.on('message', (answer) => {
    if (answer.length >= 12 && answer[0] === message[0] && answer[1] === message[1]) resolve(answer);
  });
  // A connected socket accepts responses from this server only, and fails at once if the port is closed. Do not send
  // from the `connect` callback: it also runs if the server is unreachable, and sending would crash the process.
  socket.once('connect', () => socket.send(message));
  socket.connect(upstream.port, upstream.host);
  return promise.finally(() => socket.close());
}

async function askOverTcp(
  upstream: NameServer,
  message: Uint8Array,
  signal: AbortSignal,
): Promise<Uint8Array | undefined> {
  const socket = connect({ ...upstream, signal });
  socket.on('error', () => undefined);
  socket.write(framed(message));
  try {
    for await (const answer of readFramed(socket)) return answer;
    return undefined;
  } finally {
    socket.destroy();
  }
}
