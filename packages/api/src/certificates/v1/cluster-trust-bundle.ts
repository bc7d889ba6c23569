import { signerName } from '../../core/v1/signer-name.ts';
import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind } from '../../kind/kind.ts';
import { nameColumn, orNone, textColumn } from '../../kind/table-column.ts';
import { required } from '../../schema/field.ts';
import { nested, text } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain, checkPathSegment } from '../../text/name-format.ts';
import { pemBlocks } from '../../text/pem-blocks.ts';

export interface ClusterTrustBundleSpec {
  readonly signerName?: string;
  readonly trustBundle: string;
}

const clusterTrustBundleSpec: Message<ClusterTrustBundleSpec> = message({
  name: 'certificates.v1.ClusterTrustBundleSpec',
  description: 'A set of CA certificates and their signer.',
  fields: {
    signerName: text(1, 'The signer that the CA certificates belong to.', { format: signerName, immutable: true }),
    trustBundle: required(text(2, 'The PEM-encoded CA certificates.', { bytesMax: 1024 * 1024 })),
  },
  check: ({ trustBundle }, errors) => checkTrustBundle(trustBundle, errors),
});

/** Checks only the PEM structure. The server validates the certificates themselves during admission. */
function checkTrustBundle(bundle: string, errors: FieldErrorList): void {
  const blocks = pemBlocks(bundle);
  const seen = new Map<string, number>();
  if (blocks.length === 0) errors.unfit('trustBundle', 'at least one trust anchor must be provided');
  for (const [index, { body, hasHeaders, label }] of blocks.entries()) {
    const first = seen.get(body);
    if (label !== 'CERTIFICATE') errors.unfit('trustBundle', `entry ${index} has bad block type: ${label}`);
    else if (hasHeaders) errors.unfit('trustBundle', `entry ${index} has PEM block headers`);
    else if (first !== undefined) errors.unfit('trustBundle', `duplicate trust anchor (indices [${first} ${index}])`);
    else seen.set(body, index);
  }
}

export interface ClusterTrustBundle extends ApiObject {
  readonly spec: ClusterTrustBundleSpec;
}

const clusterTrustBundleMessage: Message<ClusterTrustBundle> = message({
  name: 'certificates.v1.ClusterTrustBundle',
  description: 'A set of CA certificates that all users of the cluster can read.',
  fields: {
    ...apiObjectFields,
    spec: required(nested(2, 'The CA certificates.', clusterTrustBundleSpec)),
  },
});

/** The required name prefix for a signer's bundles. It prevents other bundles from posing as those of the signer. */
function namePrefix(signer: string): string {
  return `${signer.replaceAll('/', ':')}:`;
}

function checkName({ metadata: { name = '' }, spec }: ClusterTrustBundle, errors: FieldErrorList): void {
  const { signerName: signer } = spec;
  const prefix = signer === undefined ? '' : namePrefix(signer);
  let error: string | undefined;
  if (signer === undefined && name.includes(':'))
    error = 'ClusterTrustBundle without signer name must not have ":" in its name';
  else if (!name.startsWith(prefix))
    error = `ClusterTrustBundle for signerName ${signer} must be named with prefix ${prefix}`;
  else error = checkDnsSubdomain(name.slice(prefix.length));
  if (error !== undefined) errors.invalid('metadata.name', name, error);
}

export const clusterTrustBundle: Kind<ClusterTrustBundle> = kind({
  group: 'certificates.k8s.io',
  version: 'v1',
  kind: 'ClusterTrustBundle',
  plural: 'clustertrustbundles',
  singular: 'clustertrustbundle',
  namespaced: false,
  message: clusterTrustBundleMessage,
  verbs: allVerbs,
  subresources: [],
  nameError: checkPathSegment,
  checkCreate: checkName,
  columns: [
    nameColumn,
    textColumn('SignerName', 'The signer that the certificates belong to.', ({ spec }) => orNone(spec.signerName)),
  ],
  selectableFields: { 'spec.signerName': ({ spec }) => spec.signerName },
});
