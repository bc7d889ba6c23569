import { X509Certificate } from 'node:crypto';
import type { TLSSocket } from 'node:tls';
import { ApiError, serviceUnavailable } from '@berth/api';
import type { Requester } from '@berth/registry';
import type { Clock } from '@berth/world';
import type { Authenticate, Credentials } from '../authz/access.ts';
import { type ClusterTrust, isSignedBy } from '../pki/cluster-trust.ts';
import { type Identity, identityOf, requesterOf } from '../pki/identity.ts';
import { certifiedKeyHash, issuedMsOf } from '../pki/x509.ts';
import type { ReviewToken } from './account-authentication.ts';
import type { IdentityCache } from './identity-cache.ts';

/** The certificate of a renewal request, already verified against the CA except for its expiry. */
export interface PresentedCertificate {
  readonly identity: Identity;
  /** The hash of its public key. */
  readonly keyHash: string;
  readonly issuedMs: number;
  readonly notAfterMs: number;
}

/**
 * The client of a connection. It is cached, because parsing a certificate costs as much as a small request and
 * renegotiation is disabled.
 */
interface Peer {
  readonly requester: Requester;
  /** Undefined for a subject that Berth does not issue. */
  readonly identity: Identity | undefined;
  readonly keyHash: string;
  readonly issuedMs: number;
  readonly notAfterMs: number;
  /** In DER. */
  readonly certificate: Buffer;
}

/** The authenticator of the HTTPS API. */
export interface ApiAuthenticator extends Disposable {
  readonly authenticate: Authenticate;
  /**
   * Authenticates a browser session by the certificate that opened it, as if the connection had presented that
   * certificate.
   */
  admit(certificate: Buffer, asked: Pick<Credentials, 'path' | 'socket'>): Promise<Requester | undefined>;
}

export interface ApiAuthenticatorOptions {
  readonly identityCache: IdentityCache;
  readonly trust: Pick<ClusterTrust, 'trusts' | 'onChange'>;
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly reviewToken: ReviewToken;
  /** Called whenever a certificate is accepted, with the time until it expires. */
  readonly onCertificate?: (remainingSeconds: number) => void;
}

/**
 * Paths that work before the revocations are up to date. After permanent quorum loss an administrator must compare the
 * servers, and a removed server must be able to report its removal.
 */
const servedWhileStale: ReadonlySet<string> = new Set(['/berth/v1/members', '/berth/v1/servers']);

/**
 * Authenticates a client by its certificate, which must be verified by TLS against the cluster CA, unexpired and not
 * revoked. Revocation closes the client's connections immediately. A bearer token takes precedence: if it is invalid,
 * the certificate is not considered.
 */
export function createApiAuthenticator({
  clock,
  onCertificate,
  reviewToken,
  identityCache,
  trust,
}: ApiAuthenticatorOptions): ApiAuthenticator {
  const peers = new WeakMap<TLSSocket, Peer | null>();
  const connected = new Map<TLSSocket, Peer>();
  const connect = (socket: TLSSocket, peer: Peer): void => {
    if (!connected.has(socket)) socket.once('close', () => connected.delete(socket));
    connected.set(socket, peer);
  };
  const enter = (socket: TLSSocket): Peer | null => {
    const peer = peerOf(socket.getPeerCertificate().raw);
    peers.set(socket, peer);
    if (peer !== null) connect(socket, peer);
    return peer;
  };
  const verify = async (peer: Peer | null, path: string): Promise<Requester | undefined> => {
    if (peer === null || clock.wallMs() > peer.notAfterMs) return undefined;
    if (!identityCache.isCurrent && !servedWhileStale.has(path) && !(await identityCache.caughtUp()))
      throw revocationsNotLoaded();
    if (rejectionOf(peer, identityCache) !== undefined) await identityCache.readNewest();
    const rejection = rejectionOf(peer, identityCache);
    if (rejection !== undefined) throw new ApiError('Unauthorized', rejection);
    onCertificate?.((peer.notAfterMs - clock.wallMs()) / 1000);
    return peer.requester;
  };
  const following = new DisposableStack();
  following.use(
    identityCache.onChange(() => {
      for (const [socket, peer] of connected) if (rejectionOf(peer, identityCache) !== undefined) socket.destroy();
    }),
  );
  // Certificates of a retired CA also become invalid on open connections.
  following.use(
    trust.onChange(() => {
      for (const [socket, { certificate }] of connected) if (!trust.trusts(certificate)) socket.destroy();
    }),
  );
  return {
    async authenticate({ authorization, path, socket }: Credentials) {
      if (authorization !== undefined) {
        if (!identityCache.isCurrent && !(await identityCache.caughtUp())) throw revocationsNotLoaded();
        return await bearerOf(authorization, reviewToken);
      }
      if (socket === undefined || !socket.authorized) return undefined;
      return await verify(peers.get(socket) ?? enter(socket), path);
    },
    async admit(certificate, { path, socket }) {
      if (!trust.trusts(certificate)) return undefined;
      const peer = peerOf(certificate);
      if (peer !== null && socket !== undefined) connect(socket, peer);
      return await verify(peer, path);
    },
    [Symbol.dispose]: () => following[Symbol.dispose](),
  };
}

async function bearerOf(authorization: string, reviewToken: ReviewToken): Promise<Requester | undefined> {
  const token = /^Bearer +(\S+)$/i.exec(authorization)?.[1];
  const verdict = token === undefined ? undefined : await reviewToken(token);
  if (verdict?.kind === 'rejected') throw new ApiError('Unauthorized', verdict.reason);
  return verdict?.requester;
}

function rejectionOf({ identity, issuedMs, keyHash }: Peer, identityCache: IdentityCache): string | undefined {
  if (identity === undefined) return undefined;
  const validity = identityCache.validity(identity, keyHash, issuedMs);
  return validity.kind === 'valid' ? undefined : validity.message;
}

function revocationsNotLoaded(): ApiError {
  return serviceUnavailable(
    'this server cannot reach a quorum to load the list of revoked certificates: try another server',
  );
}

const clientAuthOid = '1.3.6.1.5.5.7.3.2';

/**
 * TLS checks this too, but not every certificate comes through TLS. A node's serving certificate has the node's name
 * and must not authenticate it.
 */
function isForClients({ keyUsage }: X509Certificate): boolean {
  return (keyUsage as readonly string[] | undefined)?.includes(clientAuthOid) ?? true;
}

function peerOf(raw: Buffer | undefined): Peer | null {
  if (raw === undefined) return null;
  const certificate = new X509Certificate(raw);
  const requester = requesterOf(certificate.toLegacyObject());
  if (requester === undefined || !isForClients(certificate)) return null;
  const notAfterMs = certificate.validToDate.getTime();
  return {
    requester,
    identity: identityOf(requester),
    keyHash: certifiedKeyHash(raw),
    issuedMs: issuedMsOf(certificate),
    notAfterMs,
    certificate: raw,
  };
}

/**
 * The client certificate of a renewal request. It may have expired, in which case TLS has not verified it, so its
 * signature is verified here.
 */
export function presentedCertificate(socket: TLSSocket, authorities: string): PresentedCertificate | undefined {
  const raw = socket.getPeerCertificate().raw as Buffer | undefined;
  if (raw === undefined) return undefined;
  const certificate = new X509Certificate(raw);
  if (!isSignedBy(raw, authorities) || certificate.ca || !isForClients(certificate)) return undefined;
  const requester = requesterOf(socket.getPeerCertificate());
  const identity = requester === undefined ? undefined : identityOf(requester);
  if (identity === undefined) return undefined;
  return {
    identity,
    keyHash: certifiedKeyHash(raw),
    issuedMs: issuedMsOf(certificate),
    notAfterMs: certificate.validToDate.getTime(),
  };
}
