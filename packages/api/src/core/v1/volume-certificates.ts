import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { type LabelSelector, labelSelector } from '../../meta/v1/label-selector.ts';
import { required } from '../../schema/field.ts';
import { flag, int32, nested, text, textMap } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { checkSignerAnnotations } from './signer-annotations.ts';
import { checkCertificateLifetime, signerName } from './signer-name.ts';

export interface ClusterTrustBundleProjection {
  readonly name?: string;
  readonly signerName?: string;
  readonly labelSelector?: LabelSelector;
  readonly path: string;
  readonly optional?: boolean;
}

export const clusterTrustBundleProjection: Message<ClusterTrustBundleProjection> = message({
  name: 'core.v1.ClusterTrustBundleProjection',
  description: 'A file with the certificates of ClusterTrustBundles, without duplicates and in no particular order.',
  fields: {
    name: text(1, 'Selects one bundle by name.', { keepZero: true }),
    signerName: text(2, 'Selects the bundles of this signer that match labelSelector.', {
      keepZero: true,
      format: signerName,
    }),
    labelSelector: nested(
      3,
      "Selects among the signer's bundles. Absent matches none; empty matches all.",
      labelSelector,
    ),
    path: required(text(4, 'Path of the file within the volume; relative, without "..".')),
    optional: flag(5, 'Whether the pod can start if no bundle is found. The file is then empty.', { keepZero: true }),
  },
  check: checkBundleChoice,
});

function checkBundleChoice(wanted: ClusterTrustBundleProjection, errors: FieldErrorList): void {
  const { name, signerName: signer, labelSelector: selector } = wanted;
  if (name === undefined && signer === undefined) errors.required('', 'either name or signerName must be specified');
  if (name === undefined) return;
  if (signer !== undefined) errors.invalid('', wanted, 'only one of name and signerName may be used');
  if (selector !== undefined)
    errors.invalid('labelSelector', selector, 'labelSelector must be unset if name is specified');
  // Skip the signer prefix, if there is one.
  const error = checkDnsSubdomain(name.slice(name.lastIndexOf(':') + 1));
  if (name === '') errors.required('name', 'must be a valid object name');
  else if (error !== undefined) errors.invalid('name', name, `not a valid clustertrustbundlename: ${error}`);
}

const keyTypes = ['RSA3072', 'RSA4096', 'ECDSAP256', 'ECDSAP384', 'ECDSAP521', 'ED25519'];

export interface PodCertificateProjection {
  readonly signerName: string;
  readonly keyType: string;
  readonly maxExpirationSeconds?: number;
  readonly credentialBundlePath?: string;
  readonly keyPath?: string;
  readonly certificateChainPath?: string;
  readonly userAnnotations?: Readonly<Record<string, string>>;
}

export const podCertificateProjection: Message<PodCertificateProjection> = message({
  name: 'core.v1.PodCertificateProjection',
  description:
    'Files with a private key that the node generates and a certificate that a signer issues. Both are renewed automatically.',
  fields: {
    signerName: required(text(1, 'The requested signer, e.g. example.com/mesh.', { format: signerName })),
    keyType: required(text(2, 'The type of the key, e.g. ECDSAP256.', { values: keyTypes })),
    maxExpirationSeconds: int32(3, 'The maximum validity period, in seconds. Defaults to one day.', { keepZero: true }),
    credentialBundlePath: text(
      4,
      'Path of one file with the key followed by the certificates, so that they always match.',
    ),
    keyPath: text(5, 'Path of a file with the key.'),
    certificateChainPath: text(6, 'Path of a file with the certificates.'),
    userAnnotations: textMap(7, 'Unverified data to pass to the signer.'),
  },
  check(wanted, errors) {
    const { maxExpirationSeconds: seconds, signerName: signer, userAnnotations } = wanted;
    if (seconds !== undefined) checkCertificateLifetime(signer, seconds, errors);
    if (userAnnotations !== undefined) checkSignerAnnotations('userAnnotations', userAnnotations, errors);
    if (certificatePaths(wanted).length === 0)
      errors.required('', 'specify at least one of credentialBundlePath, keyPath, and certificateChainPath');
  },
});

export function certificatePaths({
  certificateChainPath,
  credentialBundlePath,
  keyPath,
}: PodCertificateProjection): readonly string[] {
  const paths = [credentialBundlePath, keyPath, certificateChainPath];
  return paths.filter((path) => path !== undefined && path !== '') as readonly string[];
}
