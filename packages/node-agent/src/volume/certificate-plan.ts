import { type PodCertificateRequest, pemBlocks, pemText, podCertificateOutcome } from '@berth/api';
import { parseTime } from '@berth/api/basics';

/** A private key and its certificate chain, in PEM. */
export interface IssuedCertificate {
  readonly privateKey: string;
  readonly chain: string;
  readonly renewAtMs: number;
}

/** A pending request to a signer. */
export interface PendingCertificate {
  readonly privateKey: string;
  /** The name of the PodCertificateRequest. */
  readonly request: string;
  readonly askedAtMs: number;
}

/** The state of one certificate of a volume. */
export type Credential =
  | { readonly kind: 'none' }
  | { readonly kind: 'asked'; readonly asked: PendingCertificate }
  | { readonly kind: 'issued'; readonly issued: IssuedCertificate }
  | { readonly kind: 'renewing'; readonly issued: IssuedCertificate; readonly asked: PendingCertificate }
  | { readonly kind: 'rejected'; readonly why: string };

/** A request that has not appeared after this long counts as deleted. */
export const lostMs = 60_000;

/**
 * The next state, given the latest PodCertificateRequest (undefined while it has not arrived). As in Kubernetes, a
 * signer's decision is final: after a denied renewal, no other certificate is requested.
 */
export function nextCredential(
  credential: Credential,
  request: PodCertificateRequest | undefined,
  nowMs: number,
): Credential {
  if (credential.kind !== 'asked' && credential.kind !== 'renewing') return credential;
  const { asked } = credential;
  if (request === undefined) {
    if (nowMs - asked.askedAtMs < lostMs) return credential;
    return credential.kind === 'renewing' ? { kind: 'issued', issued: credential.issued } : { kind: 'none' };
  }
  const answer = podCertificateOutcome(request);
  if (answer === undefined) return credential;
  const { beginRefreshAt = '', certificateChain = '', conditions = [] } = request.status;
  if (answer !== 'Issued') {
    const { message = '', reason = '' } = conditions.find(({ type }) => type === answer) ?? {};
    return { kind: 'rejected', why: `signer ${request.spec.signerName}: ${answer}: ${reason}: ${message}` };
  }
  const chain = pemBlocks(certificateChain).map(({ body }) => pemText('CERTIFICATE', body));
  const renewAtMs = parseTime(beginRefreshAt) ?? nowMs;
  return { kind: 'issued', issued: { privateKey: asked.privateKey, chain: chain.join(''), renewAtMs } };
}

/** Whether a certificate must be requested now. */
export function needsRequest(credential: Credential, nowMs: number): boolean {
  return credential.kind === 'none' || (credential.kind === 'issued' && nowMs >= credential.issued.renewAtMs);
}
