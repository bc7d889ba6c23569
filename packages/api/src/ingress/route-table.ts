import type {
  HeaderChanges,
  PathRewrite,
  RedirectStatus,
  RouteAffinity,
  RouteFilter,
  ServicePortReference,
} from './route-filters.ts';

/**
 * The route table: everything that the ingress proxy serves, as plain JSON. Entries refer to each other by key, and
 * keys are opaque text that is unique in the table. All text in it is data; the proxy never reads it as syntax.
 */
export type RouteTable = Readonly<Record<string, RouteTableEntry>>;

export type RouteTableEntry =
  ProxyFrontend | ProxyTlsHost | ProxyHost | ProxyRoute | ProxyCertificate | ProxyChallenge | ProxyClusterAddresses;

/** One port of a Gateway, or port 80 or 443 of all Ingresses. */
export interface ProxyFrontend {
  readonly kind: 'frontend';
  /** `namespace/name` of the Gateway. Absent for Ingresses. */
  readonly gateway?: string;
  /** The port that clients connect to. */
  readonly port: number;
  /** `tls` covers HTTPS and TLS listeners; its `ProxyTlsHost` entries decide by server name. */
  readonly protocol: 'http' | 'tls';
  /** CIDRs of proxies whose `X-Forwarded-*` headers give the client's address and scheme. */
  readonly trustedProxies?: readonly string[];
  /** The header in which they send the client's address. Default: `X-Forwarded-For`. */
  readonly clientAddressHeader?: string;
  /** CIDRs. Connections from these addresses must begin with the PROXY protocol, and others must not. */
  readonly proxyProtocolSources?: readonly string[];
  /** CIDRs. Other clients get 403, except for ACME challenges, and their TLS streams are closed. */
  readonly allowSources?: readonly string[];
  /** The key of the `ProxyCertificate` for server names without a `ProxyTlsHost`. */
  readonly defaultCertificate?: string;
}

/**
 * A lower-case host name, `*.example.com`, or `*` for every host. A request goes to the exact name, else to the longest
 * wildcard, else to `*`.
 */
export type HostPattern = string;

/** What a `tls` frontend does with one server name (SNI). A connection that matches no entry is closed. */
export interface ProxyTlsHost {
  readonly kind: 'tlsHost';
  readonly frontend: string;
  readonly host: HostPattern;
  /** The key of a `ProxyCertificate`. Without one, the connection is passed through to `route`, or else closed. */
  readonly certificate?: string;
  /** Certificates for the same name with other types of key. The client's abilities decide among them. */
  readonly otherCertificates?: readonly string[];
  /**
   * The key of a `ProxyRoute` that receives the byte stream; only its `forward` targets apply. Without one, the
   * decrypted connection is HTTP, and the frontend's `ProxyHost` entries apply.
   */
  readonly route?: string;
  /** If this and the requested `ProxyHost` name different listeners, the response is 421. */
  readonly listener?: string;
}

/** The rules of one host. The first rule that matches wins. If none matches, the response is 404: no other host is tried. */
export interface ProxyHost {
  readonly kind: 'host';
  readonly frontend: string;
  readonly host: HostPattern;
  /** A wildcard covers exactly one label, as in an Ingress. Default: one or more, as in Gateway API. */
  readonly singleLabel?: boolean;
  readonly listener?: string;
  readonly rules: readonly ProxyRule[];
}

/** All conditions must hold. */
export interface ProxyRule {
  /** The key of a `ProxyRoute`. */
  readonly route: string;
  readonly path: PathMatch;
  readonly method?: string;
  readonly headers?: readonly ValueMatch[];
  readonly query?: readonly ValueMatch[];
}

/**
 * `prefix` matches whole segments and ignores a trailing slash. `regex` has RE2 syntax and must match the whole path;
 * append `.*` for a prefix. Paths are compared after normalization.
 */
export interface PathMatch {
  readonly type: 'exact' | 'prefix' | 'regex';
  readonly value: string;
  /** Only for `regex`. */
  readonly ignoreCase?: boolean;
}

/** A `regex` must match the whole value. */
export interface ValueMatch {
  readonly name: string;
  readonly type: 'exact' | 'regex';
  readonly value: string;
}

export interface RouteSource {
  /** `Ingress`, `HTTPRoute`, `GRPCRoute` or `TLSRoute`. */
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
}

/** What happens to a matched request. It passes the filters in their order, and then reaches the action. */
export interface ProxyRoute {
  readonly kind: 'route';
  /** Labels the route's metrics, and receives its events. */
  readonly source: RouteSource;
  readonly filters?: readonly RouteFilter[];
  readonly action: RouteAction;
  /** How long the backend may stay silent before the response is 504. 0 means no limit. Default: 60 s. */
  readonly timeoutMs?: number;
  readonly affinity?: RouteAffinity;
  /** The pod receives the path with the client's escapes and repeated slashes, where that cannot change the route. */
  readonly keepPath?: boolean;
}

export type RouteAction =
  | { readonly type: 'forward'; readonly targets: readonly RouteTarget[] }
  | {
      readonly type: 'redirect';
      readonly status: RedirectStatus;
      readonly scheme?: 'http' | 'https';
      readonly host?: string;
      /** Default: the scheme's port if `scheme` is set, else the frontend's. Default ports are left out of the URL. */
      readonly port?: number;
      readonly path?: PathRewrite;
    }
  | { readonly type: 'respond'; readonly status: number };

/** If all weights are 0, the response is 500. A Service without ready endpoints responds with 503. */
export interface RouteTarget {
  readonly weight: number;
  /** Absent for an invalid reference: its share of the requests gets 500. */
  readonly service?: ServicePortReference;
  /** A host outside the cluster, in place of `service`. An address in `ProxyClusterAddresses` gives 502. */
  readonly external?: { readonly host: string; readonly port: number };
  /** Default: `http1`, which includes WebSocket. Use `http2` for h2c and gRPC. */
  readonly protocol?: 'http1' | 'http2';
  /** Encrypts the connection to the pod. Without `caPem`, the pod's certificate is not verified. */
  readonly tls?: { readonly serverName?: string; readonly caPem?: string };
  readonly requestHeaders?: HeaderChanges;
  readonly responseHeaders?: HeaderChanges;
}

/** The addresses that a resolved name must not lead to. Packet rules cover those that no object names. */
export interface ProxyClusterAddresses {
  readonly kind: 'clusterAddresses';
  /** The addresses or CIDRs of pods, Services, nodes and load balancers. */
  readonly ranges: readonly string[];
  /** The public ports of the proxy itself, which authentication requests may use. */
  readonly entrances: readonly { readonly addresses: readonly string[]; readonly ports: readonly number[] }[];
}

export interface ProxyCertificate {
  readonly kind: 'certificate';
  /** PEM, leaf first. */
  readonly chainPem: string;
  readonly keyPem: string;
}

/** An ACME HTTP-01 response. It is served before any rule. */
export interface ProxyChallenge {
  readonly kind: 'challenge';
  /** Default: every `http` frontend on port 80. */
  readonly frontend?: string;
  readonly token: string;
  readonly keyAuthorization: string;
  /** On a `tls` frontend: the key of a `ProxyCertificate` that serves the host if no other certificate or route does. */
  readonly temporary?: { readonly host: string; readonly certificate: string };
}
