import { clusterSubject, type HealthProblem, healthProblem } from '@berth/api/health';
import { type MemberAddress, membersBeforeRecoveries, readEpoch, type Store } from '@berth/store';
import { abandonmentMessage, type agentV1, epochHeader, isAbandoned, parseEpoch } from '@berth/wire';
import type { Clock } from '@berth/world';
import { Metadata, status } from '@grpc/grpc-js';
import { callerOf, endWithStatus } from '../gateway/rpc-caller.ts';
import type { RpcAuthenticator } from './rpc-authenticator.ts';
import type { ServerClients } from './server-clients.ts';

/** A refusal is reported for this long. */
const reportedMs = 600_000;
/** Further refused servers are not reported. */
const refusedMax = 16;
/** For this long after a recovery, health checks look for the lost servers. */
const searchedMs = 30 * 24 * 3_600_000;
/** A lost server that takes longer counts as stopped. */
const responseTimeoutMs = 2_000;

type Authenticator = Pick<RpcAuthenticator, 'stream' | 'unary'>;

export interface ServerEpochOptions {
  readonly store: Pick<Store, 'range' | 'status'>;
  readonly serverName: string;
  readonly clients: Pick<ServerClients, 'connect'>;
  readonly clock: Clock;
}

/** States the epoch of this server, and reports the servers of abandoned ones. */
export class ServerEpoch {
  readonly #options: ServerEpochOptions;
  #epoch: agentV1.Epoch | undefined;
  /** The last refusal of each server by a node, by address. */
  readonly #refused = new Map<string, { readonly node: string; readonly atMs: number }>();
  #ownRefusal: { readonly message: string; readonly atMs: number } | undefined;

  constructor(options: ServerEpochOptions) {
    this.#options = options;
  }

  /** Undefined until this server has a state. Its epoch never changes after that. */
  async read(): Promise<agentV1.Epoch | undefined> {
    const epoch = this.#epoch ?? (await readEpoch(this.#options.store).catch(() => undefined));
    this.#epoch ??= epoch;
    return this.#epoch;
  }

  /** States the epoch before the authentication, so that the caller also knows which history a rejection comes from. */
  stating(authenticator: Authenticator): Authenticator {
    const loading = { code: status.UNAVAILABLE, details: 'this server is still loading its state' };
    const state = async (call: { sendMetadata(headers: Metadata): void }): Promise<boolean> => {
      const epoch = await this.read();
      if (epoch !== undefined) call.sendMetadata(Metadata.fromHttp2Headers({ [epochHeader]: [JSON.stringify(epoch)] }));
      return epoch !== undefined;
    };
    return {
      stream: (handler) => (call) => {
        call.on('error', () => undefined);
        void state(call).then((isStated) =>
          isStated ? authenticator.stream(handler)(call) : endWithStatus(call, loading.code, loading.details),
        );
      },
      unary: (handler) => (call, respond) => void state(call).then(() => authenticator.unary(handler)(call, respond)),
    };
  }

  /** Lost servers still have valid certificates, and would otherwise reach the nodes through this one. */
  membersOnly(authenticator: Authenticator): Authenticator {
    const refusal = { code: status.UNAVAILABLE, details: 'the caller is not a member of the recovered cluster' };
    const isLost = (call: Parameters<typeof callerOf>[0]): boolean => {
      if ((this.#epoch?.revision ?? 0) === 0) return false;
      const caller = callerOf(call)?.identity;
      return (
        caller?.kind === 'server' && !this.#options.store.status().members.some(({ name }) => name === caller.name)
      );
    };
    return {
      stream: (handler) =>
        authenticator.stream((call) =>
          isLost(call) ? endWithStatus(call, refusal.code, refusal.details) : handler(call),
        ),
      unary: (handler) =>
        authenticator.unary((call, respond) => (isLost(call) ? respond(refusal) : handler(call, respond))),
    };
  }

  /** Records what an authenticated agent reports. Returns the reason if its node has left this server's epoch. */
  takeHello({
    epoch: seen,
    nodeName: node,
    refused,
  }: Pick<agentV1.Hello, 'epoch' | 'nodeName' | 'refused'>): string | undefined {
    const { clock, serverName } = this.#options;
    const nowMs = clock.monotonicMs();
    if (this.#epoch === undefined || seen === undefined) return undefined;
    if (isAbandoned(this.#epoch, seen)) {
      const message = `node ${node} refuses server ${serverName}: ${abandonmentMessage(this.#epoch, seen)}`;
      this.#ownRefusal = { message, atMs: nowMs };
      return message;
    }
    for (const [address, ageMs] of Object.entries(refused?.ageMs ?? {}).slice(0, refusedMax)) {
      const atMs = nowMs - ageMs;
      const isLatest = atMs > (this.#refused.get(address)?.atMs ?? nowMs - reportedMs);
      if (isLatest && /^[\w.:[\]-]{1,260}$/.test(address)) this.#refused.set(address, { node, atMs });
    }
    for (const address of [...this.#refused.keys()].slice(0, -refusedMax)) this.#refused.delete(address);
    return undefined;
  }

  async problems(): Promise<readonly HealthProblem[]> {
    const sinceMs = this.#options.clock.monotonicMs() - reportedMs;
    const messages = new Map<string, string>();
    for (const [address, { atMs, node }] of this.#refused)
      if (atMs > sinceMs && !this.#isMember(address))
        messages.set(
          address,
          `node ${node} has refused the server at ${address} in the last ${reportedMs / 60_000} minutes`,
        );
    for (const { gatewayAddress: address, name } of await this.#returnedServers())
      messages.set(address, `server ${name} at ${address} runs with its state from before the recovery`);
    const own = this.#ownRefusal !== undefined && this.#ownRefusal.atMs > sinceMs ? [this.#ownRefusal.message] : [];
    return [...own, ...messages.values()].map((message) => healthProblem('AbandonedServer', clusterSubject, message));
  }

  #isMember(address: string): boolean {
    return this.#options.store
      .status()
      .members.some((each) => [each.apiAddress, each.gatewayAddress].includes(address));
  }

  /** Only after a recovery: a restore may be a rehearsal, whose original servers are meant to run. */
  async #returnedServers(): Promise<readonly MemberAddress[]> {
    const { clock, store } = this.#options;
    const epoch = store.status().leadership.kind === 'leader' ? await this.read() : undefined;
    if (epoch === undefined || epoch.revision === 0) return [];
    const members = await membersBeforeRecoveries(store, clock.wallMs() - searchedMs);
    const lost = members.filter(({ gatewayAddress }) => !this.#isMember(gatewayAddress));
    const stated = await Promise.all(
      lost.map(({ gatewayAddress }) => this.#epochAt(gatewayAddress).catch(() => undefined)),
    );
    return lost.filter((_, index) => isAbandoned(stated[index] ?? epoch, epoch));
  }

  async #epochAt(address: string): Promise<agentV1.Epoch | undefined> {
    const client = this.#options.clients.connect(address);
    const { promise, resolve } = Promise.withResolvers<agentV1.Epoch | undefined>();
    // gRPC compares deadlines with the system clock.
    const deadline = Date.now() + responseTimeoutMs;
    client
      .readClock({}, new Metadata(), { deadline }, () => resolve(undefined))
      .on('metadata', (headers: Metadata) => resolve(parseEpoch(String(headers.get(epochHeader)[0]))));
    return await promise.finally(() => client.close());
  }
}
