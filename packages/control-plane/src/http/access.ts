import type { TLSSocket } from 'node:tls';
import type { Access } from '@berth/api';
import type { Requester } from '@berth/registry';

/** What a request brings to prove who sends it. */
export interface Credentials {
  /** The connection, for its client certificate; undefined in requests injected by tests. */
  readonly socket: TLSSocket | undefined;
  /** The Authorization header as sent. */
  readonly authorization: string | undefined;
  /** What is asked for, without the query. */
  readonly path: string;
  /** What a browser was given when it was let in, sent by a page of this very server. */
  readonly session?: string | undefined;
}

/** Says who asks; undefined is answered with 401. Rejects with an `ApiError` when it can say why not, or cannot know. */
export type Authenticate = (credentials: Credentials) => Promise<Requester | undefined>;

export interface Decision {
  readonly allowed: boolean;
  /** Of a refusal, shown to the client after the sentence that says what was refused. */
  readonly reason?: string;
  /** Only a RoleBinding allows it. Such a right does not reach back before the creation of its namespace. */
  readonly isNamespaced?: true;
}

/** A refusal is normally confirmed against the newest state of the cluster. With `cached`, the roles that this server has read decide. */
export type Authorize = (requester: Requester, access: Access, freshness?: 'cached') => Promise<Decision>;
