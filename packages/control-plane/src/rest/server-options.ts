import type { ApiObject, Kind } from '@berth/api';
import type { ObjectCache, Registry, Requester } from '@berth/registry';
import type { Store } from '@berth/store';
import type { World } from '@berth/world';
import type { FastifyInstance } from 'fastify';
import type { Logger } from 'pino';
import type { Registry as MetricsRegistry } from 'prom-client';
import type { ExtensionApis } from '../aggregation/extension-apis.ts';
import type { AuditTrail } from '../audit/audit-trail.ts';
import type { ReviewToken } from '../authn/account-authentication.ts';
import type { ServiceAccountTokens } from '../authn/service-account-tokens.ts';
import type { Authenticate, Authorize } from '../authz/access.ts';
import type { RulesOf } from '../authz/authorization.ts';
import type { ShareLimits } from '../fairness/user-shares.ts';
import type { Outbound } from '../http/outbound-port.ts';
import type { Readiness } from '../http/readiness.ts';
import type { OpenStream } from '../http/stream-port.ts';
import type { OpenTunnel } from '../http/tunnel-port.ts';
import type { HandlerDependencies } from './handler-dependencies.ts';

export interface ApiServerOptions {
  /** Made by `createRegistry`. */
  readonly registry: Registry;
  readonly store: Store;
  readonly cache: ObjectCache;
  readonly authenticate: Authenticate;
  readonly authorize: Authorize;
  readonly rulesOf: RulesOf;
  /** Identifies the user of a bearer token, regardless of who presents it. */
  readonly reviewToken: ReviewToken;
  readonly tokens: ServiceAccountTokens;
  /** Absent only in tests that inject requests. */
  readonly tls?: TlsOptions;
  readonly openTunnel: OpenTunnel;
  readonly openStream: OpenStream;
  readonly outbound: Outbound;
  readonly readiness: Readiness;
  readonly metrics: MetricsRegistry;
  readonly world: World;
  readonly log: Logger;
  readonly clusterInfo: ClusterInfo;
  /** Open streams are authenticated again when the OIDC issuers change. */
  readonly issuers?: { onChange(listener: () => void): Disposable };
  /** The command line for `/flagz`, without secrets. */
  readonly flags?: Readonly<Record<string, string>> | undefined;
  /** The aggregated APIs. Absent only in tests that need none. */
  readonly extensions?: ExtensionApis;
  /** If absent, requests appear only in the access log. */
  readonly audit?: AuditTrail;
  /** Adds further routes before the server listens. */
  readonly extend?: RouteExtension;
  readonly limits?: Partial<ServerLimits>;
  /** The features that every server has. If absent, there are no other servers. */
  readonly commonFeatures?: () => Promise<readonly string[]>;
  /** Rejects unless the user may restore the object with its status. Forks have no backups. */
  readonly savedObject?: (request: SavedObjectRequest) => Promise<ApiObject>;
}

/** A custom resource in a backup of `namespace`. */
export interface SavedObjectRequest {
  readonly requester: Requester;
  readonly target: string;
  readonly backup: string;
  readonly snapshot: string;
  readonly namespace: string;
  readonly into: string;
  readonly kind: Kind;
  readonly name: string;
  readonly signal: AbortSignal;
}

/**
 * Additional routes. Bodies are parsed as JSON. A thrown `ApiError` becomes a Status, and any other error an internal
 * error.
 */
export interface RouteExtension {
  /** Routes without authentication. They must identify the client themselves (join, renewal). */
  open?(app: FastifyInstance): void | Promise<void>;
  /** Routes behind authentication and path-based authorization. */
  guarded?(app: FastifyInstance, server: HandlerDependencies): void | Promise<void>;
}

/** PEM texts. */
export interface TlsOptions {
  readonly key: string;
  readonly cert: string;
  /** The CAs that client certificates must chain to. */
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

export interface ServerLimits extends ShareLimits {
  /** The size limit of a request body. Larger bodies get 413. */
  readonly bodyBytes: number;
  /** Requests served at once, long-running and exempt ones aside. The priority levels divide them. */
  readonly requestSeats: number;
  /** The send buffer of one watch. The watch is closed when it overflows. */
  readonly watchBufferBytes: number;
  /** A watch without `timeoutSeconds` ends after a random time between this value and twice this value. */
  readonly watchSecondsMin: number;
}

export const defaultLimits: ServerLimits = {
  bodyBytes: 3 * 1024 * 1024,
  requestSeats: 600,
  longRunningRequests: 10_000,
  bodyBytesInFlight: 32 * 1024 * 1024,
  responseBytesInFlight: 128 * 1024 * 1024,
  namespaceWriteBytesPerHour: 128 * 1024 * 1024,
  watchBufferBytes: 4 * 1024 * 1024,
  watchSecondsMin: 1_800,
};
