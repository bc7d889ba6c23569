import {
  type handleBidiStreamingCall,
  type handleUnaryCall,
  type ServerDuplexStream,
  type ServerErrorResponse,
  status,
} from '@grpc/grpc-js';
import type { Logger } from 'pino';
import { callerOf, endWithStatus, type RpcCaller } from '../gateway/rpc-caller.ts';
import type { ClusterTrust } from '../security/cluster-trust.ts';
import type { IdentityLedger } from '../security/identity-ledger.ts';

export interface RpcDoorOptions {
  readonly ledger: IdentityLedger;
  readonly trust: Pick<ClusterTrust, 'vouchesFor' | 'onChange'>;
  readonly log: Pick<Logger, 'warn'>;
}

type Refusal = Required<Pick<ServerErrorResponse, 'code' | 'details'>>;

/**
 * Authenticates all gRPC calls from agents and other servers. It rejects revoked identities and closes their open
 * streams. The handlers do the authorization.
 */
export class RpcDoor implements Disposable {
  readonly #options: RpcDoorOptions;
  readonly #open = new Map<Pick<ServerDuplexStream<unknown, unknown>, 'emit'>, () => void>();
  readonly #following = new DisposableStack();

  constructor(options: RpcDoorOptions) {
    this.#options = options;
    const lookAtAll = (): void => {
      for (const look of [...this.#open.values()]) look();
    };
    this.#following.use(options.ledger.onChange(lookAtAll));
    this.#following.use(options.trust.onChange(lookAtAll));
  }

  [Symbol.dispose](): void {
    this.#following[Symbol.dispose]();
  }

  stream<In, Out>(handler: handleBidiStreamingCall<In, Out>): handleBidiStreamingCall<In, Out> {
    return (call) => {
      call.on('error', () => undefined);
      this.#ask(callerOf(call), (refusal, caller) => {
        if (call.cancelled || call.destroyed) return;
        if (refusal !== undefined) {
          endWithStatus(call, refusal.code, refusal.details);
          return;
        }
        if (caller !== undefined) this.#watch(call, caller);
        handler(call);
      });
    };
  }

  unary<In, Out>(handler: handleUnaryCall<In, Out>): handleUnaryCall<In, Out> {
    return (call, answer) =>
      this.#ask(callerOf(call), (refusal) => {
        if (refusal === undefined) handler(call, answer);
        else answer(refusal);
      });
  }

  /** Decides immediately, unless this server has not loaded the revocations yet. */
  #ask(
    caller: RpcCaller | undefined,
    answer: (refusal: Refusal | undefined, caller: RpcCaller | undefined) => void,
  ): void {
    const { ledger } = this.#options;
    const decide = (): void => {
      const settle = (): void => answer(caller === undefined ? undefined : this.#refusalOf(caller), caller);
      const isKnown =
        caller === undefined || ledger.standing(caller.identity, caller.keyHash, caller.issuedMs).kind === 'valid';
      if (isKnown) settle();
      else void ledger.readNewest().then(settle);
    };
    if (ledger.isCurrent) decide();
    else
      void ledger.caughtUp().then((isCurrent) => {
        if (isCurrent) decide();
        else answer({ code: status.UNAVAILABLE, details: 'this server is still loading its state' }, caller);
      });
  }

  #refusalOf({ certificate, identity, issuedMs, keyHash }: RpcCaller): Refusal | undefined {
    if (!this.#options.trust.vouchesFor(certificate))
      return { code: status.UNAVAILABLE, details: 'the CA that issued this certificate has been retired: renew the certificate and reconnect' };
    const standing = this.#options.ledger.standing(identity, keyHash, issuedMs);
    if (standing.kind === 'valid') return undefined;
    const { message: details, isRevoked } = standing;
    this.#options.log.warn({ caller: `${identity.kind} ${identity.name}` }, `rejected a connection: ${details}`);
    return { code: isRevoked ? status.UNAUTHENTICATED : status.PERMISSION_DENIED, details };
  }

  #watch<In, Out>(call: ServerDuplexStream<In, Out>, caller: RpcCaller): void {
    this.#open.set(call, () => {
      const refusal = this.#refusalOf(caller);
      if (refusal === undefined) return;
      this.#open.delete(call);
      endWithStatus(call, refusal.code, refusal.details);
      // Notify the handler now, without waiting for the peer to close the stream.
      call.emit('cancelled', 'cancelled');
    });
    call.once('close', () => this.#open.delete(call));
  }
}
