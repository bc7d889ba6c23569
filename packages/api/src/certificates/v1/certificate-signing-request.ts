import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, statusSubresource } from '../../kind/kind.ts';
import { ageColumn, nameColumn, none, orNone, textColumn } from '../../kind/table-column.ts';
import type { BasicCondition } from '../../meta/v1/basic-condition.ts';
import { filled, required } from '../../schema/field.ts';
import { bytes, int32, list, nested, text, textListMap, texts, time } from '../../schema/field-builder.ts';
import { atomicList, mergedBy } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkPathSegment } from '../../text/name-format.ts';

export interface CertificateSigningRequestSpec {
  readonly request: string;
  readonly username?: string;
  readonly uid?: string;
  readonly groups?: readonly string[];
  readonly usages?: readonly string[];
  readonly extra?: Readonly<Record<string, readonly string[]>>;
  readonly signerName: string;
  readonly expirationSeconds?: number;
}

const certificateSigningRequestSpec: Message<CertificateSigningRequestSpec> = message({
  name: 'certificates.v1.CertificateSigningRequestSpec',
  description: 'The certificate request and the identity of the requester.',
  fields: {
    request: required(bytes(1, 'A PEM-encoded PKCS #10 certificate request.')),
    username: text(2, 'The name of the requesting user. Set by the server.'),
    uid: text(3, 'The UID of the requesting user. Set by the server.'),
    groups: texts(4, 'The groups of the requesting user. Set by the server.', atomicList),
    usages: texts(5, 'The requested key usages, e.g. client auth.', atomicList),
    extra: textListMap(6, 'Additional attributes of the requesting user. Set by the server.'),
    signerName: required(text(7, 'The requested signer, e.g. kubernetes.io/kube-apiserver-client.')),
    expirationSeconds: int32(8, 'The requested validity period of the certificate, in seconds.', {
      keepZero: true,
      min: 600,
      rule: 'may not specify a duration less than 600 seconds (10 minutes)',
    }),
  },
});

export interface CertificateSigningRequestCondition extends BasicCondition {
  readonly lastUpdateTime?: string;
}

const certificateSigningRequestCondition: Message<CertificateSigningRequestCondition> = message({
  name: 'certificates.v1.CertificateSigningRequestCondition',
  description: 'A condition of a CertificateSigningRequest.',
  fields: {
    type: required(text(1, 'Approved, Denied or Failed.')),
    status: required(text(6, 'Always True for Approved and Denied.', { values: ['False', 'True', 'Unknown'] })),
    reason: text(2, 'A machine-readable reason in CamelCase.'),
    message: text(3, 'A human-readable explanation.'),
    lastUpdateTime: time(4, 'The time at which the condition was last updated.'),
    lastTransitionTime: time(5, 'The time at which the status last changed.'),
  },
});

export interface CertificateSigningRequestStatus {
  readonly conditions?: readonly CertificateSigningRequestCondition[];
  readonly certificate?: string;
}

const certificateSigningRequestStatus: Message<CertificateSigningRequestStatus> = message({
  name: 'certificates.v1.CertificateSigningRequestStatus',
  description: 'The approval state of a request and the issued certificate.',
  fields: {
    conditions: list(
      1,
      'Whether the request was approved, was denied or failed.',
      certificateSigningRequestCondition,
      mergedBy('type'),
    ),
    certificate: bytes(2, 'The issued certificate, PEM-encoded.'),
  },
});

export interface CertificateSigningRequest extends ApiObject {
  readonly spec: CertificateSigningRequestSpec;
  readonly status: CertificateSigningRequestStatus;
}

const certificateSigningRequestMessage: Message<CertificateSigningRequest> = message({
  name: 'certificates.v1.CertificateSigningRequest',
  description: 'Requests a certificate from a signer. The request must be approved first.',
  fields: {
    ...apiObjectFields,
    spec: required(nested(2, 'The certificate request.', certificateSigningRequestSpec)),
    status: filled(nested(3, 'The state of the request.', certificateSigningRequestStatus)),
  },
});

/** Conditions that cannot be removed once they are set. */
const decisions: ReadonlySet<string> = new Set(['Approved', 'Denied']);

export function decisionsOf({ status }: CertificateSigningRequest): readonly CertificateSigningRequestCondition[] {
  return (status?.conditions ?? []).filter(({ type }) => decisions.has(type));
}

function checkStatus(next: CertificateSigningRequest, old: CertificateSigningRequest, errors: FieldErrorList): void {
  const made = decisionsOf(next).map(({ type }) => type);
  const { conditions } = next.status;
  for (const { type } of decisionsOf(old))
    if (!made.includes(type))
      errors.forbidden('status.conditions', `updates may not remove a condition of type "${type}"`);
  if (made.length > 1)
    errors.invalid('status.conditions', conditions, 'Approved and Denied conditions are mutually exclusive');
  for (const [index, { status }] of decisionsOf(next).entries())
    if (status !== 'True') errors.invalid(`status.conditions[${index}].status`, status, 'must be True');
  if (old.status?.certificate !== undefined && next.status.certificate !== old.status.certificate)
    errors.forbidden('status.certificate', 'updates may not change a certificate');
}

export const certificateSigningRequest: Kind<CertificateSigningRequest> = kind({
  group: 'certificates.k8s.io',
  version: 'v1',
  kind: 'CertificateSigningRequest',
  plural: 'certificatesigningrequests',
  singular: 'certificatesigningrequest',
  shortNames: ['csr'],
  namespaced: false,
  message: certificateSigningRequestMessage,
  verbs: allVerbs,
  subresources: [statusSubresource, { name: 'approval', verbs: ['get', 'patch', 'update'] }],
  nameError: checkPathSegment,
  prepareForCreate: (object) => {
    object.status = {};
  },
  prepareForUpdate: (object, old) => {
    object.spec = old.spec as typeof object.spec;
  },
  checkStatusUpdate: checkStatus,
  columns: [
    nameColumn,
    ageColumn,
    textColumn('SignerName', 'The name of the requested signer.', ({ spec }) => spec.signerName),
    textColumn('Requestor', 'The requesting user.', ({ spec }) => orNone(spec.username)),
    textColumn('RequestedDuration', 'The requested validity period.', ({ spec: { expirationSeconds } }) =>
      expirationSeconds === undefined ? none : `${expirationSeconds}s`,
    ),
    textColumn('Condition', 'The state of the request.', conditionText),
  ],
  selectableFields: { 'spec.signerName': ({ spec }) => spec.signerName },
});

function conditionText({ status }: CertificateSigningRequest): string {
  const types = (status?.conditions ?? []).map(({ type }) => type);
  const words = types.length === 0 ? ['Pending'] : types;
  return [...words, ...(status?.certificate === undefined ? [] : ['Issued'])].join(',');
}
