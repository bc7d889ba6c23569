import { type CertificateSigningRequest, resources, type Stored } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import type { Controller, Plan } from './controller.ts';
import { objectKey } from './object-key.ts';

const { certificateSigningRequests, podCertificateRequests } = resources;
const hourMs = 3_600_000;
/** How long a request is kept after it was answered. The client has fetched its certificate by then. */
const answeredTtlMs = hourMs;
/** How long a pending request is kept. */
const pendingTtlMs = 24 * hourMs;

/** Deletes old CertificateSigningRequests, with the same retention periods as Kubernetes. */
export const certificateRequestExpiryController: Controller = {
  name: 'certificate-request-expiry',
  watches: [{ resource: certificateSigningRequests.resource, keys: ({ metadata }) => [metadata.name] }],
  reconcile(view, key, { wallMs }): Plan {
    const request = view.of(certificateSigningRequests).get(key);
    if (request === undefined || request.metadata.deletionTimestamp !== undefined) return { writes: [] };
    const leftMs = expiryMs(request) - wallMs;
    if (leftMs > 0) return { writes: [], requeueAfterMs: leftMs };
    const { uid } = request.metadata;
    return { writes: [{ kind: 'delete', resource: certificateSigningRequests.resource, key, uid }] };
  },
};

/** A node that is still waiting after this time creates a new request. */
const podRequestTtlMs = hourMs / 4;

/** Deletes old PodCertificateRequests, answered or not, with the same retention period as Kubernetes. */
export const podCertificateExpiryController: Controller = {
  name: 'pod-certificate-expiry',
  watches: [{ resource: podCertificateRequests.resource, keys: (request) => [objectKey(request)] }],
  reconcile(view, key, { wallMs }): Plan {
    const request = view.of(podCertificateRequests).get(key);
    if (request === undefined || request.metadata.deletionTimestamp !== undefined) return { writes: [] };
    const { creationTimestamp, uid } = request.metadata;
    const leftMs = (parseTime(creationTimestamp) ?? 0) + podRequestTtlMs - wallMs;
    if (leftMs > 0) return { writes: [], requeueAfterMs: leftMs };
    return { writes: [{ kind: 'delete', resource: podCertificateRequests.resource, key, uid }] };
  },
};

function expiryMs({ metadata, status }: Stored<CertificateSigningRequest>): number {
  const answers = (status.conditions ?? []).map(({ lastUpdateTime = '' }) => parseTime(lastUpdateTime) ?? 0);
  if (answers.length > 0) return Math.max(...answers) + answeredTtlMs;
  return (parseTime(metadata.creationTimestamp) ?? 0) + pendingTtlMs;
}
