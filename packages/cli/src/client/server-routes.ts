import { hash } from 'node:crypto';
import { on, once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TLSSocket } from 'node:tls';
import { type CertificateTrust, messageOf, realWorld, writeFileAtomicallySync } from '@berth/world';
import { userCache } from '../machine/user-cache.ts';
import type { SavedServer, SshTarget } from './saved-servers.ts';
import type { ServerSearch } from './server-search.ts';
import { canAsk, openTunnel } from './ssh-tunnel.ts';

/** One way to a server: through SSH if `ssh` is set, and otherwise directly. */
export interface Route {
  readonly url: string;
  readonly ssh?: SshTarget;
}

interface Connection {
  readonly route: Route;
  readonly socket: TLSSocket;
}

/** Every server's certificate has this name, whichever address leads to it. Pods verify the same one. */
const servername = 'kubernetes.default.svc';
/** After this time without an answer, the next route is tried as well. */
const headStartMs = { direct: 500, ssh: 2_000 } as const;
/** After this time, a route has failed. */
const timeoutMs = { direct: 10_000, ssh: 30_000, asking: 120_000 } as const;

/** A server without a leader is taken if no ready one has been found this long after it. */
const unreadyWaitMs = 5_000;

/** After this time, a name counts as having no address. */
const lookupTimeoutMs = 10_000;
/** Further routes of a search are not tried. An address has two. */
const foundRoutesMax = 32;

const labelOf = ({ ssh, url }: Route): string => (ssh === undefined ? url : `ssh ${ssh.destination}`);
const routesOf = ({ ssh, url }: SavedServer): readonly Route[] =>
  ssh === undefined ? [{ url }] : [{ url }, { url, ssh }];

/**
 * Connects to the first ready server that proves its identity: directly, or else through SSH, or else to the next server,
 * or else to one that `search` finds. The route that worked last is tried without delay, also by later commands. If no
 * server is ready, any is taken.
 */
export async function connectToAny(
  servers: readonly SavedServer[],
  trust: CertificateTrust,
  signal: AbortSignal,
  search?: ServerSearch,
): Promise<Connection> {
  const memory = routeMemory(servers);
  const isLast = (route: Route): boolean => labelOf(route) === memory.last;
  const routes = servers
    .map(routesOf)
    .toSorted((a, b) => Number(b.some(isLast)) - Number(a.some(isLast)))
    .flat();
  using race = new RouteRace(trust, signal, { needsReady: servers.length + (search?.names.length ?? 0) > 1, isLast });
  const wasFound = memory.last !== undefined && !routes.some(isLast);
  const early = search && wasFound ? trySearch(race, search, routes) : undefined;
  if (early !== undefined) await atMost(headStartMs.ssh, early);
  await race.startInOrder(routes);
  if (search) await (early ?? trySearch(race, search, routes));
  const connection = await race.result();
  if (race.isReady && !isLast(connection.route)) memory.save(labelOf(connection.route));
  return connection;
}

/** Tries all addresses at the same time, because any of them can be dead. A listed route keeps its host key. */
async function trySearch(race: RouteRace, search: ServerSearch, listed: readonly Route[]): Promise<void> {
  if (race.stop.aborted) return;
  const known = new Set(listed.map(labelOf));
  const knownMax = known.size + foundRoutesMax;
  const isNew = (route: Route): boolean =>
    known.size < knownMax && !known.has(labelOf(route)) && Boolean(known.add(labelOf(route)));
  const tryName = async (name: string): Promise<void> => {
    const servers = await search.serversAt(name);
    const lists = servers.map((server) => routesOf(server).filter(isNew));
    race.failures.set(name, 'it has no other address');
    if (lists.flat().length > 0) race.failures.delete(name);
    const last = lists.flat().filter(race.isLast);
    await race.startInOrder(last);
    await Promise.all(lists.map((routes) => race.startInOrder(routes.filter((route) => !last.includes(route)))));
  };
  const tries = search.names.map((name) => {
    race.failures.set(name, `no address within ${lookupTimeoutMs / 1_000} s`);
    return tryName(name).catch((error: unknown) => void race.failures.set(name, messageOf(error)));
  });
  await atMost(lookupTimeoutMs, Promise.race([Promise.all(tries), race.stopped]));
}

/** The attempts for one connection, which all stop when one has succeeded. */
class RouteRace implements Disposable {
  /** By the label of a route, or by a DNS name. */
  readonly failures = new Map<string, string>();
  readonly isLast: (route: Route) => boolean;
  readonly stop: AbortSignal;
  readonly stopped: Promise<unknown>;
  readonly #trust: CertificateTrust;
  readonly #signal: AbortSignal;
  readonly #needsReady: boolean;
  readonly #found = new AbortController();
  readonly #attempts: Promise<void>[] = [];
  /** Routes whose ssh has given up early, as it does if it needs a password. */
  readonly #refused: Route[] = [];
  #connection: Connection | undefined;
  #unready: { readonly route: Route; readonly timer: NodeJS.Timeout } | undefined;

  constructor(
    trust: CertificateTrust,
    signal: AbortSignal,
    { isLast, needsReady }: { readonly needsReady: boolean; readonly isLast: (route: Route) => boolean },
  ) {
    this.#trust = trust;
    this.#signal = signal;
    this.#needsReady = needsReady;
    this.isLast = isLast;
    this.stop = AbortSignal.any([signal, this.#found.signal]);
    this.stopped = once(this.stop, 'abort');
  }

  /** Whether the result is more than a last resort. */
  get isReady(): boolean {
    return this.#connection !== undefined;
  }

  /** Gives each route a head start, unless the one that worked last is still to come. */
  async startInOrder(routes: readonly Route[]): Promise<void> {
    for (const [index, route] of routes.entries()) {
      const started = this.#attempt(route);
      this.#attempts.push(started);
      if (!routes.slice(index + 1).some(this.isLast)) await atMost(headStartMs[route.ssh ? 'ssh' : 'direct'], started);
    }
  }

  async result(): Promise<Connection> {
    // A late answer for a name adds attempts.
    for (const attempt of this.#attempts) await attempt;
    if (this.#connection === undefined && this.#unready !== undefined) {
      const { route } = this.#unready;
      const options = { mayAsk: false, signal: this.#signal, needsReady: false };
      return { route, socket: await handshake(route, this.#trust, options) };
    }
    // Questions for passwords must come one at a time.
    if (this.#connection === undefined && canAsk()) for (const route of this.#refused) await this.#attempt(route, true);
    if (this.#connection !== undefined) return this.#connection;
    throw new Error(['no route works', ...this.failures.entries().map((each) => each.join(': '))].join('\n  '));
  }

  [Symbol.dispose](): void {
    clearTimeout(this.#unready?.timer);
    this.#found.abort();
  }

  async #attempt(route: Route, mayAsk = false): Promise<void> {
    const startMs = realWorld.clock.monotonicMs();
    // The error lists the routes in the order of their start.
    this.failures.set(labelOf(route), 'no response');
    try {
      const options = { mayAsk, signal: this.stop, needsReady: this.#needsReady && !mayAsk };
      const socket = await handshake(route, this.#trust, options);
      if (this.stop.aborted) return void socket.destroy();
      this.#connection = { route, socket };
      this.#found.abort();
    } catch (error) {
      this.failures.set(labelOf(route), messageOf(error));
      const isEarly = realWorld.clock.monotonicMs() - startMs < timeoutMs.direct;
      if (error instanceof NotReady)
        this.#unready ??= { route, timer: setTimeout(() => this.#found.abort(), unreadyWaitMs) };
      else if (route.ssh && !route.ssh.isUnverified && !mayAsk && isEarly) this.#refused.push(route);
    }
  }
}

async function atMost(milliseconds: number, work: Promise<unknown>): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  using _timer = setTimeout(resolve, milliseconds);
  await Promise.race([work, promise]);
}

async function handshake(
  { ssh, url }: Route,
  trust: CertificateTrust,
  {
    mayAsk,
    needsReady,
    signal,
  }: { readonly mayAsk: boolean; readonly needsReady: boolean; readonly signal: AbortSignal },
): Promise<TLSSocket> {
  signal.throwIfAborted();
  const { hostname, port } = new URL(url);
  const tunnel = ssh && openTunnel(ssh, { mayAsk });
  const place = tunnel ? { socket: tunnel } : { host: hostname.replaceAll(/[[\]]/g, ''), port: Number(port || 443) };
  const socket = trust.connect({ ...place, servername });
  socket.on('error', () => undefined).once('close', () => tunnel?.destroy());
  // Over a tunnel, Node.js sometimes never completes its own half of the close, for which a WebSocket would wait 30 s.
  if (tunnel) socket.once('end', () => socket.destroy());
  const limitMs = mayAsk ? timeoutMs.asking : timeoutMs[ssh ? 'ssh' : 'direct'];
  using _timer = setTimeout(() => socket.destroy(new Error(`no response within ${limitMs / 1_000} s`)), limitMs);
  try {
    await once(socket, 'secureConnect', { signal });
    // The verification runs in an earlier listener of the same event.
    if (socket.destroyed) throw socket.errored;
    if (needsReady) await expectReady(socket, signal);
    return socket;
  } catch (error) {
    socket.destroy();
    tunnel?.destroy();
    throw error;
  }
}

class NotReady extends Error {}

/**
 * A server that is cut off or removed still completes handshakes. The connection stays usable, which the HTTP client
 * of Node.js would allow only within an agent's pool.
 */
async function expectReady(socket: TLSSocket, signal: AbortSignal): Promise<void> {
  socket.write(`GET /readyz HTTP/1.1\r\nHost: ${servername}\r\n\r\n`);
  let response = '';
  for await (const [chunk] of on(socket, 'data', { signal, close: ['close'] })) {
    response += chunk;
    const [head = '', body] = response.split('\r\n\r\n');
    if (body === undefined) continue;
    if (!head.startsWith('HTTP/1.1 200') || /^connection: close|^transfer-encoding:/im.test(head)) break;
    if (body.length >= Number(/^content-length: (\d+)/im.exec(head)?.[1] ?? 0)) return;
  }
  throw new NotReady('the server is not ready');
}

/** Without a usable cache, commands only take longer to connect. */
function routeMemory(servers: readonly SavedServer[]): { readonly last?: string; save(label: string): void } {
  const path = (): string => join(userCache('routes'), hash('sha256', JSON.stringify(servers)).slice(0, 16));
  const save = (label: string): void => {
    try {
      writeFileAtomicallySync(path(), label, { concurrent: true });
    } catch {
      // The next command searches again.
    }
  };
  try {
    return { last: readFileSync(path(), 'utf8'), save };
  } catch {
    return { save };
  }
}
