/**
 * One step in the handling of a request. A request passes the filters of its route in their order, until one responds.
 * The response passes the filters that the request reached, in reverse order.
 */
export type RouteFilter =
  | SourcesFilter
  | BasicAuthFilter
  | ({ readonly type: 'forwardAuth' } & ExternalAuth)
  | RateLimitFilter
  | ConcurrencyLimitFilter
  | ({ readonly type: 'requestHeaders' } & HeaderChanges)
  | ResponseHeadersFilter
  | ({ readonly type: 'cors' } & CorsPolicy)
  | PathFilter
  | SchemeRedirectFilter
  | UrlRedirectFilter
  /** A larger request body gets 413. 0 means no limit. */
  | { readonly type: 'bodyLimit'; readonly bytesMax: number }
  /** Uses gzip. `contentTypes` are prefixes. Default: the common text formats. */
  | { readonly type: 'compress'; readonly contentTypes?: readonly string[] }
  /** With `pathPattern`, it responds only if a part of the normalized path matches. */
  | { readonly type: 'respond'; readonly status: number; readonly body?: string; readonly pathPattern?: string };

/** Admits the clients that are in `allow`, if it is present, and not in `deny`. Both list addresses or CIDRs. */
export interface SourcesFilter {
  readonly type: 'sources';
  readonly allow?: readonly string[];
  readonly deny?: readonly string[];
  /** Default: 403. */
  readonly status?: number;
}

export interface BasicAuthFilter {
  readonly type: 'basicAuth';
  readonly realm: string;
  /** The hashes are bcrypt, apr1, MD5-crypt, `{SHA}` or SHA-crypt. */
  readonly users: readonly { readonly name: string; readonly hash: string }[];
  /** Without HTTPS, a request gets 403 and no challenge, unless its host is `localhost` or below it. */
  readonly needsTls?: boolean;
  /** Removes `Authorization` from an admitted request. */
  readonly removeHeader?: boolean;
  /** The request header that receives the user's name. */
  readonly userHeader?: string;
  /** CIDRs of clients that need no authentication. */
  readonly exempt?: readonly string[];
}

/** Asks another server first. A 2xx status admits the request. */
export interface ExternalAuth {
  /** An `http` or `https` URL with a fixed host. In the dialect `nginx`, its path may have request variables. */
  readonly url: string;
  /** Absent only in the routes of earlier servers, which may reach every address. */
  readonly destination?: AuthDestination;
  /**
   * With `nginx`, the default, 401 and 403 deny, and any other status gives 500. With `traefik`, the client receives the
   * server's whole denial.
   */
  readonly dialect?: 'nginx' | 'traefik';
  /** `request` stands for the client's method. Default: `GET`. */
  readonly method?: string;
  /** Where a 401 redirects to in the dialect `nginx`. It may have request variables. */
  readonly signInUrl?: string;
  /** The original URL is appended to `signInUrl` as this parameter, unless the URL has it. Default: `rd`. */
  readonly signInParameter?: string;
  /** The client's headers that the server receives. Default: all. */
  readonly requestHeaders?: readonly string[];
  /** Further headers for the server, which replace those of the proxy. */
  readonly setHeaders?: readonly HeaderValue[];
  /** Headers that are copied from the server's response to the request. The client's own are removed. */
  readonly responseHeaders?: readonly string[];
  /** The same, with another name in the request. */
  readonly renamedHeaders?: readonly { readonly from: string; readonly to: string }[];
  /** The same for all headers whose names begin with one of these. */
  readonly responseHeaderPrefixes?: readonly string[];
  /**
   * Which cookies of an admitting server reach the client: those with these names, all, or all if the pod responds with
   * 2xx or 3xx. Default: `onSuccess` in the dialect `nginx`, else none.
   */
  readonly cookies?: readonly string[] | 'always' | 'onSuccess';
  /** Leaves a relative `Location` of a denial as it is. Default: it is resolved against `url`. */
  readonly keepLocation?: boolean;
  /** Accepts any certificate. That of a Service is never verified. */
  readonly skipVerify?: boolean;
  /** CIDRs of clients that need no authentication. */
  readonly exempt?: readonly string[];
}

/** Where the proxy may connect for a URL, as the server has checked it. */
export type AuthDestination =
  /** The endpoints of the Service port. The URL's host is not resolved. */
  | { readonly type: 'service'; readonly service: ServicePortReference }
  /** The address of the URL's host. It may lead into the cluster only if `allowed` has `0.0.0.0/0`. */
  | { readonly type: 'resolved'; readonly allowed?: readonly string[] };

export interface ServicePortReference {
  readonly namespace: string;
  readonly name: string;
  /** `spec.ports[].port` of the Service. */
  readonly port: number;
}

/** Each proxy counts for itself. */
interface Limit {
  /** Text with request variables. Requests with the same value count together. Default: `$remote_addr`. */
  readonly key?: string;
  /** Equal limits with the same scope in one namespace count together. Default: the route's source. */
  readonly scope?: string;
  /** CIDRs of clients without a limit. */
  readonly exempt?: readonly string[];
  /** Default: 429. */
  readonly status?: number;
}

/** A token bucket that holds `burst` requests, and gains `requests` in each period. */
export interface RateLimitFilter extends Limit {
  readonly type: 'rateLimit';
  readonly requests: number;
  readonly periodMs: number;
  readonly burst: number;
}

/** A route may have two of these. */
export interface ConcurrencyLimitFilter extends Limit {
  readonly type: 'concurrencyLimit';
  readonly requestsMax: number;
}

export interface HeaderChanges {
  readonly set?: readonly HeaderValue[];
  readonly add?: readonly HeaderValue[];
  readonly remove?: readonly string[];
}

export interface HeaderValue {
  readonly name: string;
  readonly value: string;
  /** The value has request variables, such as `$host`. */
  readonly hasVariables?: boolean;
}

export interface ResponseHeadersFilter extends HeaderChanges {
  readonly type: 'responseHeaders';
  /** Applies only if the client uses HTTPS, as HSTS requires. */
  readonly httpsOnly?: boolean;
  /** Applies only to the statuses 2xx and 3xx. */
  readonly successOnly?: boolean;
  /** `set` leaves a header that the response already has. */
  readonly keepExisting?: boolean;
}

/** As the CORS filter of Gateway API. Each list may contain `*`, and an origin may have a wildcard host. */
export interface CorsPolicy {
  readonly allowOrigins: readonly string[];
  /** Regular expressions that match a part of further origins. */
  readonly allowOriginPatterns?: readonly string[];
  readonly allowMethods?: readonly string[];
  readonly allowHeaders?: readonly string[];
  readonly exposeHeaders?: readonly string[];
  readonly allowCredentials?: boolean;
  readonly maxAgeSeconds?: number;
  /** Sends `*` and the lists as they are and to every origin, answers a preflight with 200, and keeps the pod's headers. */
  readonly dialect?: 'traefik';
  /** Adds `Vary: Origin` in the dialect `traefik`. */
  readonly addVary?: boolean;
}

/** `prefix` replaces the segments `from`. In `regex`, `value` is the whole new path, with `$1` to `$9` for groups. */
export type PathRewrite =
  | { readonly type: 'full'; readonly value: string }
  | { readonly type: 'prefix'; readonly from: string; readonly value: string }
  | { readonly type: 'regex'; readonly pattern: string; readonly ignoreCase?: boolean; readonly value: string };

export type PathFilter =
  /** If the rewrite applies, `originalHeader` receives the earlier path. */
  | { readonly type: 'rewritePath'; readonly path: PathRewrite; readonly originalHeader?: string }
  /** Replaces each match in the path. `value` has `$1` to `$9` for groups. */
  | {
      readonly type: 'replaceInPath';
      readonly pattern: string;
      readonly value: string;
      readonly originalHeader?: string;
    }
  /** Removes the first text or expression that the path begins with, and adds it to `X-Forwarded-Prefix`. */
  | { readonly type: 'stripPrefix'; readonly prefixes?: readonly string[]; readonly patterns?: readonly string[] };

export type RedirectStatus = 301 | 302 | 303 | 307 | 308;

interface Redirect {
  readonly status: RedirectStatus;
  /** For methods other than GET. Default: `status`. */
  readonly otherMethodsStatus?: RedirectStatus;
}

/** Redirects unless the client uses the scheme, also as a trusted proxy reports it. */
export interface SchemeRedirectFilter extends Redirect {
  readonly type: 'redirectScheme';
  readonly scheme: 'http' | 'https';
  /** Default: that of the scheme. */
  readonly port?: number;
  /** Paths that begin with one of these texts are not redirected. */
  readonly exceptPrefixes?: readonly string[];
  /** Only frontends of the other scheme use the route, so agents from before route filters redirect all its requests. */
  readonly isCertain?: boolean;
}

/** Replaces each match in `SCHEME://HOST/PATH?QUERY`, and redirects if that changes the URL. */
export interface UrlRedirectFilter extends Redirect {
  readonly type: 'redirectUrl';
  readonly pattern: string;
  /** Has `$1` to `$9` for groups. */
  readonly value: string;
  /** The value also has request variables, and replaces the whole URL. */
  readonly hasVariables?: boolean;
}

/** Sends a client's requests to the same pod of a target, on every proxy. */
export type RouteAffinity =
  | CookieAffinity
  | { readonly type: 'clientAddress' }
  /** `key` is text with request variables. */
  | { readonly type: 'hash'; readonly key: string };

export interface CookieAffinity {
  readonly type: 'cookie';
  readonly name: string;
  /** Default: `/`. */
  readonly path?: string;
  readonly domain?: string;
  readonly maxAgeSeconds?: number;
  readonly secure?: boolean;
  readonly httpOnly?: boolean;
  readonly sameSite?: 'None' | 'Lax' | 'Strict';
}
