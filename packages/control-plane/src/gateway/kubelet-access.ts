import { isIPv4 } from 'node:net';
import { ApiError, cidrContains, parseCidr, parseIpv4, resources } from '@berth/api';
import type { ObjectCache, Requester } from '@berth/registry';
import type { agentV1 } from '@berth/wire';
import { messageOf, type World } from '@berth/world';
import { type handleUnaryCall, status } from '@grpc/grpc-js';
import type { ApiAuthenticator } from '../authn/authentication.ts';
import type { Authorize } from '../authz/access.ts';
import { subjectOf } from '../pki/identity.ts';
import { type Issuer, issueCertificate, publicKeyOfRequest } from '../pki/x509.ts';
import { CallError, nodeCall } from './node-call.ts';

/** Short, because a serving certificate cannot be revoked when its node is removed. */
const servingLifetimeMs = 24 * 3_600_000;
const subresourcesMax = 4;

export interface ServingCertificateOptions {
  readonly cache: Pick<ObjectCache, 'of'>;
  readonly issuer: () => Issuer;
  /** Whether clients may expect a server of the cluster at this address. */
  readonly isServerAddress: (ip: string) => boolean;
  readonly serviceCidr: string;
  readonly world: World;
}

/** The gRPC handler `IssueServingCertificate`. */
export function servingCertificates(
  options: ServingCertificateOptions,
): handleUnaryCall<agentV1.ServingCertificateRequest, agentV1.ServingCertificate> {
  const { cache, issuer, world } = options;
  return nodeCall(async (nodeName, { request }, peer) => {
    const node = cache.of(resources.nodes).get(nodeName);
    const ip = node?.status?.addresses?.find(({ type }) => type === 'InternalIP')?.address;
    if (ip === undefined) return new CallError(status.FAILED_PRECONDITION, `node ${nodeName} has no InternalIP yet`);
    const key = await publicKeyOfRequest(request).catch(
      (error: unknown) => new CallError(status.INVALID_ARGUMENT, messageOf(error)),
    );
    if (key instanceof CallError) return key;
    const certificate = await issueCertificate(world, issuer(), key, {
      ...subjectOf({ kind: 'node', name: nodeName }),
      usages: ['serverAuth'],
      alternativeNames: mayBeCertified(options, ip, peer) ? [ip] : [],
      lifetimeMs: servingLifetimeMs,
    });
    return { certificate };
  });
}

/**
 * A node reports its own address, and clients trust the same CA for the API. So a node gets a server's address only when it connects from that
 * address, as an agent on a server's machine does.
 */
export function mayBeCertified(
  { isServerAddress, serviceCidr }: Pick<ServingCertificateOptions, 'isServerAddress' | 'serviceCidr'>,
  ip: string,
  peer: string,
): boolean {
  if (!isIPv4(ip)) return false;
  if (['127.0.0.0/8', serviceCidr].some((range) => cidrContains(parseCidr(range), parseIpv4(ip)))) return false;
  return !isServerAddress(ip) || peer.replace(/^::ffff:/, '').startsWith(`${ip}:`);
}

export interface KubeletReviewOptions {
  readonly authenticator: Pick<ApiAuthenticator, 'admit' | 'authenticate'>;
  readonly authorize: Authorize;
}

/**
 * The gRPC handler `ReviewKubeletRequest`: the equivalent of a kubelet's TokenReview and SubjectAccessReview, limited
 * to the caller's own node.
 */
export function kubeletReviews({
  authorize,
  authenticator,
}: KubeletReviewOptions): handleUnaryCall<agentV1.KubeletRequest, agentV1.KubeletRequestReview> {
  return nodeCall(async (nodeName, request) => {
    const requester = await authenticate(authenticator, request);
    if (requester === undefined) return { user: '', allowed: false };
    for (const subresource of request.subresources.slice(0, subresourcesMax)) {
      const resource = { group: '', version: 'v1', plural: 'nodes', name: nodeName, subresource };
      if ((await authorize(requester, { verb: 'get', path: '', resource })).allowed)
        return { user: requester.user, allowed: true };
    }
    return { user: requester.user, allowed: false };
  });
}

async function authenticate(
  authenticator: KubeletReviewOptions['authenticator'],
  { authorization, certificate }: agentV1.KubeletRequest,
): Promise<Requester | undefined> {
  const asked = { path: '', socket: undefined };
  try {
    if (authorization !== '') return await authenticator.authenticate({ ...asked, authorization });
    return certificate.length === 0 ? undefined : await authenticator.admit(Buffer.from(certificate), asked);
  } catch (error) {
    if (error instanceof ApiError && error.status.reason === 'Unauthorized') return undefined;
    throw error;
  }
}
