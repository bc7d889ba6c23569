import type { TLSSocket } from 'node:tls';
import type { Access } from '@berth/api';
import type { Requester } from '@berth/registry';

/** The credentials of a request. */
export interface Credentials {
  /** The connection, for its client certificate; undefined in requests injected by tests. */
  readonly socket: TLSSocket | undefined;
  /** The Authorization header as sent. */
  readonly authorization: string | undefined;
  /** The request path, without the query. */
  readonly path: string;
  /** The browser session, if the request comes from one of this server's own pages. */
  readonly session?: string | undefined;
}

/**
 * Identifies the requester. Undefined results in 401. Rejects with an `ApiError` if there is a specific reason, or if
 * the identity cannot be determined.
 */
export type Authenticate = (credentials: Credentials) => Promise<Requester | undefined>;

export interface Decision {
  readonly allowed: boolean;
  /** The reason for a denial, appended to the Forbidden message. */
  readonly reason?: string;
  /** Only a RoleBinding allows it. Such a permission does not cover history from before the namespace was created. */
  readonly isNamespaced?: true;
}

/** A denial is normally confirmed against the latest cluster state. With `cached`, only the cached roles are used. */
export type Authorize = (requester: Requester, access: Access, freshness?: 'cached') => Promise<Decision>;
