import type { ObjectCache, Registry } from '@berth/registry';
import type { Store } from '@berth/store';
import type { World } from '@berth/world';
import type { FastifyInstance } from 'fastify';
import type { Logger } from 'pino';
import type { Registry as MetricsRegistry } from 'prom-client';
import type { ExtensionApis } from '../aggregation/extension-apis.ts';
import type { AuditTrail } from '../audit/audit-trail.ts';
import type { JudgeToken } from '../security/account-authentication.ts';
import type { RulesOf } from '../security/authorization.ts';
import type { ServiceAccountTokens } from '../security/service-account-tokens.ts';
import type { Authenticate, Authorize } from './access.ts';
import type { Readiness } from './readiness.ts';
import type { ServerParts } from './server-parts.ts';
import type { OpenStream } from './stream-port.ts';
import type { OpenTunnel } from './tunnel-port.ts';

export interface ApiServerOptions {
  /** Made by `createRegistry`. */
  readonly registry: Registry;
  readonly store: Store;
  readonly cache: ObjectCache;
  readonly authenticate: Authenticate;
  readonly authorize: Authorize;
  readonly rulesOf: RulesOf;
  /** Whom a bearer token stands for, whoever sends it. */
  readonly judgeToken: JudgeToken;
  readonly tokens: ServiceAccountTokens;
  /** Absent only in tests that inject requests. */
  readonly tls?: TlsOptions;
  readonly openTunnel: OpenTunnel;
  readonly openStream: OpenStream;
  readonly readiness: Readiness;
  readonly metrics: MetricsRegistry;
  readonly world: World;
  readonly log: Logger;
  readonly clusterInfo: ClusterInfo;
  /** APIs that services of the cluster serve; absent only in tests that need none. */
  readonly extensions?: ExtensionApis;
  /** Absent: nothing is written down of requests but the access log. */
  readonly audit?: AuditTrail;
  /** Adds routes beside the API before the server listens. */
  readonly extend?: RouteExtension;
  readonly limits?: Partial<ServerLimits>;
}

/** Routes of others. Bodies are parsed as JSON; thrown `ApiError`s are answered as Status, all else as internal error. */
export interface RouteExtension {
  /** Answered to everybody: the route itself must establish who asks (join, renewal). */
  open?(app: FastifyInstance): void | Promise<void>;
  /** Behind authentication and authorisation, by path. */
  guarded?(app: FastifyInstance, server: ServerParts): void | Promise<void>;
}

/** PEM texts. */
export interface TlsOptions {
  readonly key: string;
  readonly cert: string;
  /** Certificates that client certificates must come from. */
  readonly ca: string;
  /** Offers HTTP/2 by ALPN beside HTTP/1.1. Default false. */
  readonly http2?: boolean;
}

export interface ClusterInfo {
  /** Named in the `Berth-Served-By` header. */
  readonly serverName: string;
  /** `host:port` under which clients reach this server; part of the legacy discovery document. */
  readonly advertisedAddress: string;
}

export interface ServerLimits {
  /** Of a request body; more is answered 413. */
  readonly bodyBytes: number;
  /** Requests served at once, long-running and exempt ones aside. The priority levels divide them. */
  readonly requestSeats: number;
  /** Watches, followed logs and streams at once. Exempt users have as many again, and so of the next two. */
  readonly longRunningRequests: number;
  /** Of large request bodies that are being received or stored; more wait. */
  readonly bodyBytesInFlight: number;
  /** Of large answers that clients have not taken yet; more wait. */
  readonly answerBytesInFlight: number;
  /** What may be stored in one namespace by permissions from its RoleBindings; more is answered 429. Infinity: no limit. */
  readonly namespaceWriteBytesPerHour: number;
  /** Waiting to be sent to one watcher; at more the watch is closed. */
  readonly watchBufferBytes: number;
  /** A watch without `timeoutSeconds` ends after a random time between this and its double. */
  readonly watchSecondsMin: number;
}

export const defaultLimits: ServerLimits = {
  bodyBytes: 3 * 1024 * 1024,
  requestSeats: 600,
  longRunningRequests: 10_000,
  bodyBytesInFlight: 32 * 1024 * 1024,
  answerBytesInFlight: 128 * 1024 * 1024,
  namespaceWriteBytesPerHour: 128 * 1024 * 1024,
  watchBufferBytes: 4 * 1024 * 1024,
  watchSecondsMin: 1_800,
};
