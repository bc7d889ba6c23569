import { randomUUID } from 'node:crypto';
import { ApiError } from '@berth/api';
import type { Requester } from '@berth/registry';
import type { Authenticate } from '../authz/access.ts';

export interface Delegation extends Disposable {
  /** The Authorization header of a request that this process injects. */
  readonly authorization: string;
}

/** Lets this server send requests to itself as another user. They pass all checks that the user's own requests do. */
export class Delegations {
  readonly #requesters = new Map<string, Requester>();
  readonly #isRevoked: (requester: Requester) => boolean;

  constructor(isRevoked: (requester: Requester) => boolean = () => false) {
    this.#isRevoked = isRevoked;
  }

  open(requester: Requester): Delegation {
    const authorization = `Delegation ${randomUUID()}`;
    this.#requesters.set(authorization, requester);
    return { authorization, [Symbol.dispose]: () => void this.#requesters.delete(authorization) };
  }

  /** A request that has arrived through a connection is never delegated. */
  before(authenticate: Authenticate): Authenticate {
    return (credentials) => {
      const { authorization = '', socket } = credentials;
      const requester = socket === undefined ? this.#requesters.get(authorization) : undefined;
      if (requester === undefined) return authenticate(credentials);
      return this.#isRevoked(requester)
        ? Promise.reject(new ApiError('Unauthorized', `the access of ${requester.user} was revoked`))
        : Promise.resolve(requester);
    };
  }
}
