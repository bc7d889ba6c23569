import { formatTime, resources } from '@berth/api';
import type { ExpiringCertificate } from '@berth/api/health';
import { stackLabel } from '@berth/api/stack';
import { keyPairIn } from '../inputs/key-pair.ts';
import { type RouteView, servedSecret } from '../inputs/route-inputs.ts';
import { isRenewedByCertManager } from './secret-issuers.ts';

/** Buying a certificate and having it validated can take two weeks. */
export const expiryNoticeMs: number = 21 * 86_400_000;

/**
 * The certificate that is served for a Secret, from three weeks before it expires, unless something renews it.
 * `isOrdered` tells whether ACME does. A renewal that fails is reported by its issuer.
 */
export function expiringCertificate(
  view: RouteView,
  secretKey: string,
  nowMs: number,
  isOrdered: () => boolean,
): Omit<ExpiringCertificate, 'title'> | undefined {
  const served = servedSecret(view, secretKey);
  const pair = served && keyPairIn(view, served);
  if (typeof pair !== 'object' || pair.notAfterMs - nowMs > expiryNoticeMs) return undefined;
  if (isOrdered() || isRenewedByCertManager(view, secretKey)) return undefined;
  const { annotations, labels } = view.of(resources.secrets).get(secretKey)?.metadata ?? {};
  const origin = labels?.[stackLabel] ? 'stack' : annotations?.['berth.dev/acme-directory'] ? 'acme' : 'user';
  return { notAfter: formatTime(pair.notAfterMs), origin };
}
