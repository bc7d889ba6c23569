import { checkSignerAnnotations } from '../../core/v1/signer-annotations.ts';
import { certificateSecondsMax, daySeconds, hourSeconds, signerName } from '../../core/v1/signer-name.ts';
import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, statusSubresource } from '../../kind/kind.ts';
import { nameColumn, textColumn } from '../../kind/table-column.ts';
import { type Condition, condition } from '../../meta/v1/condition.ts';
import { deepEqual } from '../../schema/deep-equal.ts';
import { filled, required } from '../../schema/field.ts';
import { bytes, int32, list, nested, text, textMap, time } from '../../schema/field-builder.ts';
import { mergedBy } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { dnsSubdomain } from '../../schema/text-formats.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';

export interface PodCertificateRequestSpec {
  readonly signerName: string;
  readonly podName: string;
  readonly podUID: string;
  readonly serviceAccountName: string;
  readonly serviceAccountUID: string;
  readonly nodeName: string;
  readonly nodeUID: string;
  readonly maxExpirationSeconds?: number;
  readonly stubPKCS10Request: string;
  readonly unverifiedUserAnnotations?: Readonly<Record<string, string>>;
}

const dnsName = { format: dnsSubdomain };
const uid = { bytesMax: 128 };
const requestBytesMax = 10 * 1024;

const podCertificateRequestSpec: Message<PodCertificateRequestSpec> = message({
  name: 'certificates.v1.PodCertificateRequestSpec',
  description: 'The pod that needs a certificate, and its public key.',
  fields: {
    signerName: required(text(1, 'The requested signer, e.g. example.com/mesh.', { format: signerName })),
    podName: required(text(2, 'The name of the pod.', dnsName)),
    podUID: required(text(3, 'The UID of the pod.', uid)),
    serviceAccountName: required(text(4, "The name of the pod's ServiceAccount.", dnsName)),
    serviceAccountUID: required(text(5, "The UID of the pod's ServiceAccount.", uid)),
    nodeName: required(text(6, "The name of the pod's node.", dnsName)),
    nodeUID: required(text(7, "The UID of the pod's node.", uid)),
    maxExpirationSeconds: int32(8, 'The maximum validity period, in seconds.', { keepZero: true, default: daySeconds }),
    unverifiedUserAnnotations: textMap(11, 'Unverified data that the author of the pod passes to the signer.'),
    stubPKCS10Request: required(
      bytes(12, 'A DER-encoded PKCS #10 request, signed with the key. Its names are ignored.'),
    ),
  },
  check(spec, errors) {
    const { maxExpirationSeconds: seconds = 0, stubPKCS10Request: request } = spec;
    const max = certificateSecondsMax(spec.signerName);
    if (seconds < hourSeconds || seconds > max)
      errors.invalid('maxExpirationSeconds', seconds, `must be in the range [${hourSeconds}, ${max}]`);
    if (request.length > Math.ceil(requestBytesMax / 3) * 4) errors.tooLong('stubPKCS10Request', requestBytesMax);
    checkSignerAnnotations('unverifiedUserAnnotations', spec.unverifiedUserAnnotations ?? {}, errors);
  },
});

export interface PodCertificateRequestStatus {
  readonly conditions?: readonly Condition[];
  readonly certificateChain?: string;
  readonly notBefore?: string;
  readonly beginRefreshAt?: string;
  readonly notAfter?: string;
}

const podCertificateRequestStatus: Message<PodCertificateRequestStatus> = message({
  name: 'certificates.v1.PodCertificateRequestStatus',
  description: 'The response of the signer.',
  fields: {
    conditions: list(1, 'Issued, Denied or Failed.', condition, mergedBy('type')),
    certificateChain: text(2, 'The issued certificate and any intermediate certificates, PEM-encoded.', {
      bytesMax: 100 * 1024,
    }),
    notBefore: time(4, 'The time at which the certificate becomes valid.'),
    beginRefreshAt: time(5, 'The time at which the node should request a new certificate.'),
    notAfter: time(6, 'The time at which the certificate expires.'),
  },
});

export interface PodCertificateRequest extends ApiObject {
  readonly spec: PodCertificateRequestSpec;
  readonly status: PodCertificateRequestStatus;
}

const podCertificateRequestMessage: Message<PodCertificateRequest> = message({
  name: 'certificates.v1.PodCertificateRequest',
  description: 'Requests a certificate for a pod from a signer.',
  fields: {
    ...apiObjectFields,
    spec: required(nested(2, 'The certificate request.', podCertificateRequestSpec, { immutable: true })),
    status: filled(nested(3, 'The response of the signer.', podCertificateRequestStatus)),
  },
});

const finalConditions = ['Issued', 'Denied', 'Failed'];

/** Returns the type of the request's final condition, or undefined while it is pending. */
export function podCertificateOutcome({ status }: Pick<PodCertificateRequest, 'status'>): string | undefined {
  return status?.conditions?.find((each) => finalConditions.includes(each.type) && each.status === 'True')?.type;
}

/** A request gets one final condition. The server separately checks the status against the certificate's contents. */
function checkStatus(next: PodCertificateRequest, old: PodCertificateRequest, errors: FieldErrorList): void {
  const { conditions = [], ...rest } = next.status;
  for (const [index, { status, type }] of conditions.entries()) {
    const place = `status.conditions[${index}]`;
    if (!finalConditions.includes(type)) errors.unsupported(`${place}.type`, type, finalConditions);
    else if (status !== 'True') errors.unsupported(`${place}.status`, status, ['True']);
    else if (index > 0)
      errors.invalid(
        `${place}.type`,
        type,
        'There may be at most one condition with type "Issued", "Denied", or "Failed"',
      );
  }
  const hasChanged = !deepEqual(next.status, old.status ?? {});
  const outcome = podCertificateOutcome(next);
  if (podCertificateOutcome(old) !== undefined) {
    if (hasChanged) errors.unfit('status', 'immutable after PodCertificateRequest is issued, denied, or failed');
  } else if (outcome === undefined) {
    if (hasChanged)
      errors.unfit('status', 'status is immutable unless transitioning to "Issued", "Denied", or "Failed"');
  } else if (outcome !== 'Issued' && Object.keys(rest).length > 0) {
    errors.unfit(
      'status',
      'non-condition status fields must be empty when denying or failing the PodCertificateRequest',
    );
  }
}

export const podCertificateRequest: Kind<PodCertificateRequest> = kind({
  group: 'certificates.k8s.io',
  version: 'v1',
  kind: 'PodCertificateRequest',
  plural: 'podcertificaterequests',
  singular: 'podcertificaterequest',
  namespaced: true,
  message: podCertificateRequestMessage,
  verbs: allVerbs,
  subresources: [statusSubresource],
  nameError: checkDnsSubdomain,
  prepareForCreate: (object) => {
    object.status = {};
  },
  checkStatusUpdate: checkStatus,
  columns: [
    nameColumn,
    textColumn('PodName', 'The name of the pod.', ({ spec }) => spec.podName),
    textColumn('ServiceAccountName', 'The ServiceAccount of the pod.', ({ spec }) => spec.serviceAccountName),
    textColumn('NodeName', 'The node of the pod.', ({ spec }) => spec.nodeName),
    textColumn('SignerName', 'The name of the requested signer.', ({ spec }) => spec.signerName),
    textColumn('State', 'The state of the request.', (request) => podCertificateOutcome(request) ?? 'Pending'),
  ],
  selectableFields: {
    'spec.signerName': ({ spec }) => spec.signerName,
    'spec.podName': ({ spec }) => spec.podName,
    'spec.nodeName': ({ spec }) => spec.nodeName,
  },
});
