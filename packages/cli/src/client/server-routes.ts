import { hash } from 'node:crypto';
import { on, once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TLSSocket } from 'node:tls';
import { type CertificateTrust, messageOf, realWorld, writeFileAtomicallySync } from '@berth/world';
import { userCache } from '../machine/user-cache.ts';
import type { SavedServer, SshTarget } from './saved-servers.ts';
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

const labelOf = ({ ssh, url }: Route): string => (ssh === undefined ? url : `ssh ${ssh.destination}`);

/**
 * Connects to the first ready server that proves its identity: directly, or else through SSH, or else to the next server.
 * The route that worked last is tried without delay, also by later commands. If no server is ready, any is taken.
 */
export async function connectToAny(
  servers: readonly SavedServer[],
  trust: CertificateTrust,
  signal: AbortSignal,
): Promise<Connection> {
  const memory = routeMemory(servers);
  const isLast = (route: Route): boolean => labelOf(route) === memory.last;
  const routes = servers
    .map(({ ssh, url }): readonly Route[] => (ssh === undefined ? [{ url }] : [{ url }, { url, ssh }]))
    .toSorted((a, b) => Number(b.some(isLast)) - Number(a.some(isLast)))
    .flat();
  const failures = new Map<Route, string>();
  /** Routes whose ssh has given up early, as it does if it needs a password. */
  const refused: Route[] = [];
  const found = new AbortController();
  const stop = AbortSignal.any([signal, found.signal]);
  let connection: Connection | undefined;
  let unready: Route | undefined;
  using timers = new DisposableStack();
  const attempt = async (route: Route, mayAsk = false): Promise<void> => {
    const startMs = realWorld.clock.monotonicMs();
    try {
      const socket = await handshake(route, trust, { mayAsk, signal: stop, needsReady: servers.length > 1 && !mayAsk });
      if (stop.aborted) return void socket.destroy();
      connection = { route, socket };
      found.abort();
    } catch (error) {
      failures.set(route, messageOf(error));
      if (error instanceof NotReady) {
        if (unready === undefined) timers.use(setTimeout(() => found.abort(), unreadyWaitMs));
        unready ??= route;
      } else if (route.ssh && !mayAsk && realWorld.clock.monotonicMs() - startMs < timeoutMs.direct)
        refused.push(route);
    }
  };
  const attempts: Promise<void>[] = [];
  for (const [index, route] of routes.entries()) {
    const started = attempt(route);
    attempts.push(started);
    if (!routes.slice(index + 1).some(isLast)) await atMost(headStartMs[route.ssh ? 'ssh' : 'direct'], started);
  }
  await Promise.all(attempts);
  if (connection === undefined && unready !== undefined)
    return { route: unready, socket: await handshake(unready, trust, { mayAsk: false, signal, needsReady: false }) };
  // Questions for passwords must come one at a time.
  if (connection === undefined && canAsk()) for (const route of refused) await attempt(route, true);
  if (connection === undefined)
    throw new Error(
      ['no route works', ...routes.map((each) => `${labelOf(each)}: ${failures.get(each)}`)].join('\n  '),
    );
  if (!isLast(connection.route)) memory.save(labelOf(connection.route));
  return connection;
}

async function atMost(milliseconds: number, work: Promise<void>): Promise<void> {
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
