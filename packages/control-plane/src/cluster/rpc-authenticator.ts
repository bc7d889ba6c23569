import {
  type handleBidiStreamingCall,
  type handleUnaryCall,
  type ServerDuplexStream,
  type ServerErrorResponse,
  status,
} from '@grpc/grpc-js';
import type { Logger } from 'pino';
import type { IdentityCache } from '../authn/identity-cache.ts';
import { recordKey } from '../authn/identity-records.ts';
import { callerOf, endWithStatus, type RpcCaller } from '../gateway/rpc-caller.ts';
import type { ClusterTrust } from '../pki/cluster-trust.ts';

export interface RpcAuthenticatorOptions {
  readonly identityCache: IdentityCache;
  readonly trust: Pick<ClusterTrust, 'trusts' | 'onChange'>;
  readonly log: Pick<Logger, 'warn'>;
}

type Rejection = Required<Pick<ServerErrorResponse, 'code' | 'details'>>;

/**
 * Authenticates all gRPC calls from agents and other servers. It rejects revoked identities and closes their open
 * streams. The handlers do the authorization.
 */
export class RpcAuthenticator implements Disposable {
  readonly #options: RpcAuthenticatorOptions;
  /** By identity, a function for each open stream that checks it again. */
  readonly #open = new Map<string, Set<() => void>>();
  readonly #following = new DisposableStack();

  constructor(options: RpcAuthenticatorOptions) {
    this.#options = options;
    const recheck = (keys: readonly string[]): void => {
      for (const check of keys.flatMap((key) => [...(this.#open.get(key) ?? [])])) check();
    };
    this.#following.use(options.identityCache.onChange((changed) => recheck([...new Set(changed.map(recordKey))])));
    this.#following.use(options.trust.onChange(() => recheck([...this.#open.keys()])));
  }

  [Symbol.dispose](): void {
    this.#following[Symbol.dispose]();
  }

  stream<In, Out>(handler: handleBidiStreamingCall<In, Out>): handleBidiStreamingCall<In, Out> {
    return (call) => {
      call.on('error', () => undefined);
      this.#authenticate(callerOf(call), (rejection, caller) => {
        if (call.cancelled || call.destroyed) return;
        if (rejection !== undefined) {
          endWithStatus(call, rejection.code, rejection.details);
          return;
        }
        if (caller !== undefined) this.#watch(call, caller);
        handler(call);
      });
    };
  }

  unary<In, Out>(handler: handleUnaryCall<In, Out>): handleUnaryCall<In, Out> {
    return (call, respond) =>
      this.#authenticate(callerOf(call), (rejection) => {
        if (rejection === undefined) handler(call, respond);
        else respond(rejection);
      });
  }

  /** Decides immediately, unless this server has not loaded the revocations yet. */
  #authenticate(
    caller: RpcCaller | undefined,
    respond: (rejection: Rejection | undefined, caller: RpcCaller | undefined) => void,
  ): void {
    const { identityCache } = this.#options;
    const decide = (): void => {
      const settle = (): void => respond(caller === undefined ? undefined : this.#rejectionOf(caller), caller);
      const isKnown =
        caller === undefined ||
        identityCache.validity(caller.identity, caller.keyHash, caller.issuedMs).kind === 'valid';
      if (isKnown) settle();
      else void identityCache.readNewest().then(settle);
    };
    if (identityCache.isCurrent) decide();
    else
      void identityCache.caughtUp().then((isCurrent) => {
        if (isCurrent) decide();
        else respond({ code: status.UNAVAILABLE, details: 'this server is still loading its state' }, caller);
      });
  }

  #rejectionOf({ certificate, identity, issuedMs, keyHash }: RpcCaller): Rejection | undefined {
    if (!this.#options.trust.trusts(certificate))
      return {
        code: status.UNAVAILABLE,
        details: 'the CA that issued this certificate has been retired: renew the certificate and reconnect',
      };
    const validity = this.#options.identityCache.validity(identity, keyHash, issuedMs);
    if (validity.kind === 'valid') return undefined;
    const { message: details, isRevoked } = validity;
    this.#options.log.warn({ caller: `${identity.kind} ${identity.name}` }, `rejected a connection: ${details}`);
    return { code: isRevoked ? status.UNAUTHENTICATED : status.PERMISSION_DENIED, details };
  }

  #watch<In, Out>(call: ServerDuplexStream<In, Out>, caller: RpcCaller): void {
    const key = recordKey(caller.identity);
    const checks = this.#open.get(key) ?? new Set();
    const forget = (): void => {
      if (checks.delete(check) && checks.size === 0) this.#open.delete(key);
    };
    const check = (): void => {
      const rejection = this.#rejectionOf(caller);
      if (rejection === undefined) return;
      forget();
      endWithStatus(call, rejection.code, rejection.details);
      // Notify the handler now, without waiting for the peer to close the stream.
      call.emit('cancelled', 'cancelled');
    };
    this.#open.set(key, checks.add(check));
    call.once('close', forget);
  }
}
