import type { FieldErrorList } from '../../errors/field-error-list.ts';
import type { TextFormat } from '../../schema/value-type.ts';
import { checkDnsLabel, checkDnsSubdomain } from '../../text/name-format.ts';

const domainMax = 253;
/** The domain, a slash, a namespace, a dot and the name of an object. */
const signerNameMax = domainMax + 1 + 63 + 1 + 253;

/** The name of a certificate signer, e.g. `example.com/issuers.web`. */
export const signerName: TextFormat = { name: 'signer name', check: checkSignerName };

function checkSignerName(text: string): string | undefined {
  const [domain = '', path, ...more] = text.split('/');
  if (path === undefined || more.length > 0)
    return "must be a fully qualified domain and path of the form 'example.com/signer-name'";
  if (domain.length > domainMax) return `the domain must be no more than ${domainMax} bytes`;
  if (text.length > signerNameMax) return `must be no more than ${signerNameMax} bytes`;
  const labels = domain.split('.');
  if (labels.length < 2) return 'should be a domain with at least two segments separated by dots';
  return errorOf(labels, checkDnsLabel) ?? errorOf(path.split('.'), checkDnsSubdomain);
}

function errorOf(labels: readonly string[], check: (label: string) => string | undefined): string | undefined {
  for (const label of labels) {
    const error = check(label);
    if (error !== undefined) return `validating label ${JSON.stringify(label)}: ${error}`;
  }
  return undefined;
}

export const hourSeconds = 3600;
export const daySeconds: number = 24 * hourSeconds;

/** The maximum validity period of a pod certificate. It is one day for the signers under `kubernetes.io`. */
export function certificateSecondsMax(signer: string): number {
  const [domain = ''] = signer.split('/', 1);
  return domain === 'kubernetes.io' || domain.endsWith('.kubernetes.io') ? daySeconds : 91 * daySeconds;
}

/** Validates the validity period that a pod requests. */
export function checkCertificateLifetime(signer: string, seconds: number, errors: FieldErrorList): void {
  const max = certificateSecondsMax(signer);
  if (seconds < hourSeconds)
    errors.invalid('maxExpirationSeconds', seconds, `if provided, maxExpirationSeconds must be >= ${hourSeconds}`);
  if (seconds > max)
    errors.invalid('maxExpirationSeconds', seconds, `if provided, maxExpirationSeconds must be <= ${max}`);
}
