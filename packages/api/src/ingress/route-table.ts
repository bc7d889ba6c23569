/**
 * The route table: everything that the ingress proxy serves, as plain JSON. Entries refer to each other by key, and
 * keys are opaque text that is unique in the table. All text in it is data; the proxy never reads it as syntax.
 */
export type RouteTable = Readonly<Record<string, RouteTableEntry>>;

export type RouteTableEntry = ProxyFrontend | ProxyTlsHost | ProxyHost | ProxyRoute | ProxyCertificate | ProxyChallenge;

/** One port of a Gateway, or port 80 or 443 of all Ingresses. */
export interface ProxyFrontend {
  readonly kind: 'frontend';
  /** `namespace/name` of the Gateway. Absent for Ingresses. */
  readonly gateway?: string;
  /** The port that clients connect to. */
  readonly port: number;
  /** `tls` covers HTTPS and TLS listeners; its `ProxyTlsHost` entries decide by server name. */
  readonly protocol: 'http' | 'tls';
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
  /** The key of a `ProxyCertificate`. Without one, the connection is passed through. */
  readonly certificate?: string;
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

/** What happens to a matched request. The steps apply in the order of the fields. */
export interface ProxyRoute {
  readonly kind: 'route';
  /** Labels the route's metrics, and receives its events. */
  readonly source: RouteSource;
  /** CIDRs. Other clients get 403. */
  readonly allowSources?: readonly string[];
  /** CIDRs. These clients get 403. */
  readonly denySources?: readonly string[];
  /** A request that declares a larger body gets 413. */
  readonly bodyBytesMax?: number;
  readonly cors?: CorsPolicy;
  readonly auth?: ExternalAuth;
  readonly requestHeaders?: HeaderChanges;
  readonly rewrite?: { readonly host?: string; readonly path?: PathRewrite };
  readonly action: RouteAction;
  readonly responseHeaders?: HeaderChanges;
  /** How long the backend may stay silent before the response is 504. 0 means no limit. Default: 60 s. */
  readonly timeoutMs?: number;
}

export type RouteAction =
  | { readonly type: 'forward'; readonly targets: readonly RouteTarget[] }
  | {
      readonly type: 'redirect';
      readonly status: 301 | 302 | 303 | 307 | 308;
      readonly scheme?: 'http' | 'https';
      readonly host?: string;
      /** Default: the scheme's port if `scheme` is set, else the frontend's. Default ports are left out of the URL. */
      readonly port?: number;
      readonly path?: PathRewrite;
    }
  | { readonly type: 'respond'; readonly status: number };

/** `prefix` replaces the segments `from`. In `regex`, `value` is the whole new path, with `$1` to `$9` for groups. */
export type PathRewrite =
  | { readonly type: 'full'; readonly value: string }
  | { readonly type: 'prefix'; readonly from: string; readonly value: string }
  | { readonly type: 'regex'; readonly pattern: string; readonly ignoreCase?: boolean; readonly value: string };

/** If all weights are 0, the response is 500. A Service without ready endpoints responds with 503. */
export interface RouteTarget {
  readonly weight: number;
  /** Absent for an invalid reference: its share of the requests gets 500. */
  readonly service?: ServicePortReference;
  /** Default: `http1`, which includes WebSocket. Use `http2` for h2c and gRPC. */
  readonly protocol?: 'http1' | 'http2';
  /** Encrypts the connection to the pod. Without `caPem`, the pod's certificate is not verified. */
  readonly tls?: { readonly serverName?: string; readonly caPem?: string };
  readonly requestHeaders?: HeaderChanges;
  readonly responseHeaders?: HeaderChanges;
}

export interface ServicePortReference {
  readonly namespace: string;
  readonly name: string;
  /** `spec.ports[].port` of the Service. */
  readonly port: number;
}

export interface HeaderChanges {
  readonly set?: readonly HeaderValue[];
  readonly add?: readonly HeaderValue[];
  readonly remove?: readonly string[];
}

export interface HeaderValue {
  readonly name: string;
  readonly value: string;
}

/** As the CORS filter of Gateway API. Each list may contain `*`, and an origin may have a wildcard host. */
export interface CorsPolicy {
  readonly allowOrigins: readonly string[];
  readonly allowMethods?: readonly string[];
  readonly allowHeaders?: readonly string[];
  readonly exposeHeaders?: readonly string[];
  readonly allowCredentials?: boolean;
  readonly maxAgeSeconds?: number;
}

/** Asks another server first, as `auth-url` of ingress-nginx does: 2xx admits, 401 and 403 deny, all else is 500. */
export interface ExternalAuth {
  /** An `http` or `https` URL. A host `NAME.NAMESPACE.svc[.DOMAIN]` is a Service; other names are resolved by DNS. */
  readonly url: string;
  /** Where a 401 redirects to. The original URL is appended as `rd`, unless the URL has that parameter. */
  readonly signInUrl?: string;
  /** Headers that are copied from the server's response to the request. */
  readonly responseHeaders?: readonly string[];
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
}
