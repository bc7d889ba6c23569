import { X509Certificate } from 'node:crypto';
import { type ApiObject, type ClusterTrustBundle, type FieldErrorList, pemBlocks, resources } from '@berth/api';
import type { AdmissionStep } from '@berth/registry';
import type { Authorize } from '../authz/access.ts';
import { isGarbageCollectionUpdate } from '../authz/role-escalation.ts';
import { requireSignerPermission } from '../authz/signer-rights.ts';

/**
 * Admission for ClusterTrustBundles: the writer needs the `attest` permission for the signer, and the bundle may
 * contain only CA certificates.
 */
export function trustBundles(authorize: Authorize): AdmissionStep {
  return {
    name: 'trust-bundles',
    appliesTo: ({ resource }, operation) =>
      resource === resources.clusterTrustBundles.resource && (operation === 'create' || operation === 'update'),
    async admit(draft, request, errors) {
      const { spec } = draft as ApiObject as ClusterTrustBundle;
      const before = request.before as ApiObject as ClusterTrustBundle | undefined;
      if (spec.trustBundle !== before?.spec.trustBundle) checkCaCertificates(spec.trustBundle, errors);
      if (request.before !== undefined && isGarbageCollectionUpdate(draft, request.before)) return;
      if (spec.signerName !== undefined) await requireSignerPermission(authorize, request, 'attest', spec.signerName);
    },
  };
}

function checkCaCertificates(bundle: string, errors: FieldErrorList): void {
  for (const [index, { body }] of pemBlocks(bundle).entries()) {
    const certificate = certificateOf(body);
    if (certificate === undefined) errors.unfit('spec.trustBundle', `entry ${index} does not parse as X.509`);
    else if (!certificate.ca) errors.unfit('spec.trustBundle', `entry ${index} does not have the CA bit set`);
  }
}

/** Returns undefined if the data is not a certificate. */
export function certificateOf(base64: string): X509Certificate | undefined {
  try {
    return new X509Certificate(Buffer.from(base64, 'base64'));
  } catch {
    return undefined;
  }
}
