import type { KeyObject } from 'node:crypto';
import {
  type ApiObject,
  type FieldErrorList,
  formatTime,
  type PodCertificateRequest,
  type PodCertificateRequestStatus,
  pemBlocks,
  podCertificateOutcome,
  resources,
} from '@berth/api';
import { parseTime } from '@berth/api/basics';
import type { AdmissionStep } from '@berth/registry';
import type { World } from '@berth/world';
import type { Authorize } from '../authz/access.ts';
import { requireSignerPermission } from '../authz/signer-rights.ts';
import { readPodRequest } from '../pki/x509.ts';
import { certificateOf } from './trust-bundles.ts';

export interface PodCertificatesOptions {
  readonly authorize: Authorize;
  readonly world: Pick<World, 'clock'>;
}

const minuteMs = 60_000;
/** The tolerated clock skew of signers. */
const skewMs = 5 * minuteMs;
const lifeMsMin = 60 * minuteMs;
/** The minimum time between `notBefore` and the refresh, and between the refresh and `notAfter`. */
const renewalMs = 10 * minuteMs;

/**
 * Admission for PodCertificateRequests: the requester must own the key, the issuer needs the `sign` permission, and the
 * status must match the certificate.
 */
export function podCertificates({ authorize, world }: PodCertificatesOptions): AdmissionStep {
  return {
    name: 'pod-certificates',
    appliesTo: ({ resource }, operation) =>
      resource === resources.podCertificateRequests.resource && (operation === 'create' || operation === 'status'),
    async admit(draft, request, errors) {
      const next = draft as ApiObject as PodCertificateRequest;
      const key = await readPodRequest(Buffer.from(next.spec.stubPKCS10Request, 'base64')).catch(
        (error: Error) => error,
      );
      if (key instanceof Error) errors.unfit('spec.stubPKCS10Request', key.message);
      if (key instanceof Error || request.operation === 'create') return;
      await requireSignerPermission(authorize, request, 'sign', next.spec.signerName);
      const nowMs = world.clock.wallMs();
      if (podCertificateOutcome(next) === 'Issued')
        errors.within('status', () => checkIssued(next, key, nowMs, errors));
      const conditions = next.status.conditions ?? [];
      const lastTransitionTime = formatTime(nowMs);
      draft['status'] = { ...next.status, conditions: conditions.map((each) => ({ lastTransitionTime, ...each })) };
    },
  };
}

function checkIssued(
  { spec, status }: PodCertificateRequest,
  key: KeyObject,
  nowMs: number,
  errors: FieldErrorList,
): void {
  const blocks = pemBlocks(status.certificateChain ?? '');
  const chain = blocks.map(({ body, label }) => (label === 'CERTIFICATE' ? certificateOf(body) : undefined));
  const broken = chain.indexOf(undefined);
  const [leaf] = chain;
  if (broken !== -1) errors.unfit('certificateChain', `entry ${broken} is not an X.509 certificate in PEM`);
  else if (leaf === undefined)
    errors.unfit('certificateChain', 'issued certificate chain must contain at least one certificate');
  else if (!leaf.publicKey.equals(key))
    errors.unfit('certificateChain', 'leaf certificate was not issued to the requested public key');
  else {
    const [fromMs, toMs] = [leaf.validFromDate.getTime(), leaf.validToDate.getTime()];
    const secondsMax = spec.maxExpirationSeconds ?? 0;
    if (toMs - fromMs < lifeMsMin) errors.unfit('certificateChain', 'leaf certificate lifetime must be >= 1 hour');
    if (toMs - fromMs > secondsMax * 1000)
      errors.unfit(
        'certificateChain',
        `leaf certificate lifetime must be <= spec.maxExpirationSeconds (${secondsMax})`,
      );
    checkTimes(status, { fromMs, toMs, nowMs }, errors);
  }
}

function checkTimes(
  { beginRefreshAt, notAfter, notBefore }: PodCertificateRequestStatus,
  { fromMs, nowMs, toMs }: { readonly fromMs: number; readonly toMs: number; readonly nowMs: number },
  errors: FieldErrorList,
): void {
  const check = (field: string, time: string | undefined, wanted: string, isSo: (ms: number) => boolean): void => {
    const ms = time === undefined ? undefined : parseTime(time);
    if (ms === undefined) errors.required(field, 'must be present and consistent with the issued certificate');
    else if (!isSo(ms)) errors.invalid(field, time, wanted);
  };
  check(
    'notBefore',
    notBefore,
    'must be set to the NotBefore time encoded in the leaf certificate',
    (ms) => ms === fromMs,
  );
  if (Math.abs(fromMs - nowMs) >= skewMs)
    errors.invalid('notBefore', notBefore, "must be set to within 5 minutes of the server's current time");
  check('notAfter', notAfter, 'must be set to the NotAfter time encoded in the leaf certificate', (ms) => ms === toMs);
  check(
    'beginRefreshAt',
    beginRefreshAt,
    'must be at least 10 minutes after status.notBefore and before status.notAfter',
    (ms) => ms >= fromMs + renewalMs && ms <= toMs - renewalMs,
  );
}
