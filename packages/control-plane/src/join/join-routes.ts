import type { TLSSocket } from 'node:tls';
import { ApiError, type ServerEntry, serverEntries, unauthorized } from '@berth/api';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { presentedCertificate } from '../authn/authentication.ts';
import type { CertificateAuthority } from '../pki/certificate-authority.ts';
import { type Parsed, parseJoinRequest, parseRenewRequest } from './join-messages.ts';
import type { JoinService, Rejection } from './join-service.ts';

export interface JoinRoutesOptions {
  /** Install checks test its addresses. Its certificate shows their hosts to everyone anyway. */
  readonly self?: ServerEntry;
  readonly service: JoinService;
  /** The CA that signs the current serving certificates. */
  servingCa(): Pick<CertificateAuthority, 'certificate' | 'trusted'>;
}

const bodyBytesMax = 64 * 1024;

/** The routes of proto/join-protocol.md that bypass API authentication. Each verifies the caller itself. */
export function joinRoutes(app: FastifyInstance, { self, service, servingCa }: JoinRoutesOptions): void {
  app.get('/berth/v1/ca', async () => ({ caCertificate: servingCa().certificate, server: serverEntries([self])[0] }));

  app.post('/berth/v1/join', { bodyLimit: bodyBytesMax }, async (request, reply) => {
    const outcome = await service.join(accept(parseJoinRequest(request.body)), request.ip);
    if (outcome.kind === 'rejected') throw rejection(outcome, reply);
    return outcome.response;
  });

  app.post('/berth/v1/certificates/renew', { bodyLimit: bodyBytesMax }, async (request, reply) => {
    const presented = presentedCertificate(tlsSocket(request), servingCa().trusted);
    if (presented === undefined) throw unauthorized();
    const outcome = await service.renew(presented, accept(parseRenewRequest(request.body)));
    if (outcome.kind === 'rejected') throw rejection(outcome, reply);
    return outcome.response;
  });
}

function accept<T>(parsed: Parsed<T>): T {
  if ('error' in parsed) throw new ApiError('BadRequest', parsed.error);
  return parsed.value;
}

function rejection({ reason, message, retryAfterSeconds }: Rejection, reply: FastifyReply): ApiError {
  if (retryAfterSeconds === undefined) return new ApiError(reason, message);
  void reply.header('retry-after', String(retryAfterSeconds));
  return new ApiError(reason, message, { retryAfterSeconds });
}

/** With HTTP/2, the socket belongs to the session. */
function tlsSocket(request: FastifyRequest): TLSSocket {
  const stream = (request.raw as { readonly stream?: { readonly session?: { readonly socket?: TLSSocket } } }).stream;
  return stream?.session?.socket ?? (request.raw.socket as TLSSocket);
}
