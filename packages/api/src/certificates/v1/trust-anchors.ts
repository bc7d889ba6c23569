import type { ClusterTrustBundleProjection } from '../../core/v1/volume-certificates.ts';
import { matchesLabels } from '../../selector/label-requirement.ts';
import { labelSelectorTerms } from '../../selector/label-selector-match.ts';
import { pemBlocks, pemText } from '../../text/pem-blocks.ts';
import type { ClusterTrustBundle } from './cluster-trust-bundle.ts';

/** Whether a projected volume selects this bundle. */
export function selectsBundle(
  { labelSelector, name, signerName }: ClusterTrustBundleProjection,
  { metadata, spec }: ClusterTrustBundle,
): boolean {
  if (name !== undefined) return metadata.name === name;
  return spec.signerName === signerName && matchesLabels(labelSelectorTerms(labelSelector), metadata.labels);
}

/** Concatenates the certificates of several bundles, without duplicates and without text between the PEM blocks. */
export function trustAnchors(bundles: readonly ClusterTrustBundle[]): string {
  const bodies = new Set(bundles.flatMap(({ spec }) => pemBlocks(spec.trustBundle).map(({ body }) => body)));
  return [...bodies].map((body) => pemText('CERTIFICATE', body)).join('');
}
