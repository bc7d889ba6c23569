import { X509Certificate } from 'node:crypto';
import type { PeerCertificate } from 'node:tls';
import { BoundedMap } from '@berth/api';
import type { ServerDuplexStream, ServerUnaryCall, status } from '@grpc/grpc-js';
import { type Identity, identityOf, requesterOf } from '../pki/identity.ts';
import { certifiedKeyHash, issuedMsOf } from '../pki/x509.ts';

/** The caller's identity, as authenticated by TLS. */
export interface RpcCaller {
  readonly identity: Identity;
  readonly keyHash: string;
  readonly issuedMs: number;
  /** DER. */
  readonly certificate: Buffer;
}

type AnyCall<In, Out> = ServerDuplexStream<In, Out> | ServerUnaryCall<In, Out>;

const assignedCallers = new WeakMap<object, RpcCaller>();
/** The other servers call many times a second, and parsing a certificate costs more than most calls. */
const serverCallers = new BoundedMap<string, RpcCaller>(8);

/** Sets the caller of a call that did not arrive over TLS, as in the cluster simulation. */
export function assignCaller(call: object, caller: RpcCaller): void {
  assignedCallers.set(call, caller);
}

export function callerOf<In, Out>(call: AnyCall<In, Out>): RpcCaller | undefined {
  const assigned = assignedCallers.get(call);
  if (assigned !== undefined) return assigned;
  const certificate = call.getAuthContext().sslPeerCertificate;
  if (certificate?.raw === undefined) return undefined;
  const der = certificate.raw.toString('latin1');
  const caller = serverCallers.get(der) ?? parseCaller(certificate);
  if (caller === undefined) return undefined;
  if (caller.identity.kind === 'server') serverCallers.set(der, caller);
  assignCaller(call, caller);
  return caller;
}

function parseCaller(certificate: PeerCertificate): RpcCaller | undefined {
  const requester = requesterOf(certificate);
  const identity = requester === undefined ? undefined : identityOf(requester);
  if (identity === undefined) return undefined;
  return {
    identity,
    keyHash: certifiedKeyHash(certificate.raw),
    issuedMs: issuedMsOf(new X509Certificate(certificate.raw)),
    certificate: certificate.raw,
  };
}

/** Ends a call with a status; grpc-js sends it when its stream emits an error. */
export function endWithStatus<In, Out>(call: ServerDuplexStream<In, Out>, code: status, details: string): void {
  if (call.destroyed || call.writableEnded) return;
  call.emit('error', { code, details });
}
