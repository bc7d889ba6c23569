import { constants } from 'node:crypto';
import type { Http2SecureServer, Http2Server, Http2ServerRequest, ServerHttp2Session } from 'node:http2';
import { nodeImages, serviceUnavailable, volumeArchivesPath } from '@berth/api';
import { packagesPath } from '@berth/upgrade';
import { aeadCipherSuites } from '@berth/wire';
import type { Timers } from '@berth/world';
import { type FastifyInstance, type FastifyReply, type FastifyRequest, fastify, LogController } from 'fastify';
import { stateOf } from '../http/request-state.ts';
import type { ApiServerOptions, ServerLimits, TlsOptions } from './server-options.ts';

/** The timeout for the headers, and again for the body. It does not apply to idle connections. */
const requestTimeoutMs = 60_000;
/** The limit for the URL and all headers together, as in Kubernetes. Larger requests get 431. */
const headerBytesMax = 1024 * 1024;
/** Longer than the 90 s of Go's clients: a write that is sent just as the server closes is lost, and not sent again. */
const keepAliveMs = 120_000;
/** TCP keepalive detects peers that disappeared without closing the connection. */
const tcpKeepAliveMs = 30_000;

/** Creates the Fastify instance for the API, without routes. */
export function listeningApp(options: ApiServerOptions, limits: ServerLimits): FastifyInstance {
  const app = createApp(options, limits);
  // With HTTP/2 offered, Node reads these from the server for its HTTP/1 connections.
  Object.assign(app.server, {
    headersTimeout: requestTimeoutMs,
    keepAliveTimeout: keepAliveMs,
    requestTimeout: 0,
    maxHeaderSize: headerBytesMax,
  });
  let isClosing = false;
  app.addHook('preClose', (done) => {
    isClosing = true;
    done();
  });
  app.addHook('onRequest', (request, reply, done) => {
    if (isClosing) {
      // The hooks of a response need the state of an admitted request.
      const { raw } = reply.hijack();
      raw.writeHead(503, { 'content-type': 'application/json', 'retry-after': '1' });
      raw.end(JSON.stringify(serviceUnavailable('the server is shutting down', 1).status));
      return;
    }
    // An empty Content-Type means none, but Fastify would respond with 415.
    if (request.headers['content-type'] === '') delete request.headers['content-type'];
    limitBodyTime(request, reply, options.world.timers);
    done();
  });
  return app;
}

/**
 * Aborts a request whose body is incomplete after the timeout. Uploads of images, packages and volumes, and through a proxy may continue while
 * their target keeps reading.
 */
function limitBodyTime(request: FastifyRequest, reply: FastifyReply, timers: Timers): void {
  const { headers, raw } = request;
  if (
    (headers['content-length'] ?? '0') === '0' &&
    headers['transfer-encoding'] === undefined &&
    raw.httpVersionMajor === 1
  )
    return;
  const timer = timers.every(requestTimeoutMs, () => {
    const hasResponded = reply.raw.writableEnded;
    const { group, subresource } = stateOf(request).target.path ?? {};
    if (!hasResponded && (subresource === 'proxy' || (group === nodeImages.group && subresource === 'load'))) return;
    const isUpload = [packagesPath, volumeArchivesPath].some((path) => request.routeOptions.url?.startsWith(path));
    if (!hasResponded && request.method === 'PUT' && isUpload) return;
    timer[Symbol.dispose]();
    if (raw.complete || (raw as unknown as Partial<Http2ServerRequest>).stream?.endAfterHeaders === true) return;
    if (reply.raw.headersSent) raw.destroy();
    else
      reply
        .hijack()
        .raw.writeHead(408, { 'content-length': 0 })
        .end(() => raw.destroy());
  });
  const stop = (): void => {
    timer[Symbol.dispose]();
    socket.off('close', stop);
  };
  // After the response is sent, the request no longer emits an event when the connection closes.
  const { socket } = raw;
  raw.once('end', stop).once('close', stop);
  if (raw.httpVersionMajor === 1) socket.once('close', stop);
}

function noSchemas(): never {
  throw new Error('routes of the API server cannot have Fastify schemas');
}

function createApp(options: ApiServerOptions, limits: ServerLimits): FastifyInstance {
  const { tls, log, world } = options;
  const common = {
    loggerInstance: log,
    logController: new LogController({ disableRequestLogging: true }),
    bodyLimit: limits.bodyBytes,
    forceCloseConnections: true,
    // Fastify's own response is not a Status and has no Retry-After, so clients would not try again.
    return503OnClosing: false,
    // Node's limit would also abort uploads through a proxy; see `limitBodyTime`.
    requestTimeout: 0,
    exposeHeadRoutes: false,
    // No route has a schema. Without this, Fastify would load its schema compilers.
    schemaController: { compilersFactory: { buildValidator: noSchemas, buildSerializer: noSchemas } },
    genReqId: () => world.random.uuid(),
    routerOptions: { maxParamLength: 1_000, ignoreTrailingSlash: true },
  } as const;
  if (tls === undefined) return fastify(common) as unknown as FastifyInstance;
  const https = {
    ...secureContext(tls),
    // Joining machines have no certificate yet, so unverified clients are rejected by authentication and not by TLS.
    requestCert: true,
    rejectUnauthorized: false,
    keepAlive: true,
    keepAliveInitialDelay: tcpKeepAliveMs,
  } as const;
  if (tls.http2 !== true) return fastify({ ...common, https }) as unknown as FastifyInstance;
  return fastify({
    ...common,
    http2: true,
    https: { ...https, allowHTTP1: true, settings: { maxHeaderListSize: headerBytesMax } },
  }) as unknown as FastifyInstance;
}

export function secureContext({ key, cert, ca }: TlsOptions): {
  readonly key: string;
  readonly cert: string;
  readonly ca: string;
  readonly minVersion: 'TLSv1.2';
  readonly ciphers: string;
  readonly secureOptions: number;
} {
  return {
    key,
    cert,
    ca,
    minVersion: 'TLSv1.2',
    ciphers: aeadCipherSuites,
    secureOptions: constants.SSL_OP_NO_RENEGOTIATION,
  };
}

/** Tracks HTTP/2 sessions so that shutdown can close them. An open session would keep the server from closing. */
export function trackSessions(app: FastifyInstance): { endAll(): void } {
  const sessions = new Set<ServerHttp2Session>();
  const server = app.server as unknown as Http2SecureServer | Http2Server;
  server.on('session', (session) => {
    sessions.add(session);
    session.once('close', () => sessions.delete(session));
  });
  return {
    endAll() {
      for (const session of sessions) session.close();
    },
  };
}
