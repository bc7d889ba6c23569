import { ApiError, type Pod, type PodCertificateProjection, resources, type Stored } from '@berth/api';
import type { ObjectCache, Registry } from '@berth/registry';
import type { agentV1 } from '@berth/wire';
import { type handleUnaryCall, status } from '@grpc/grpc-js';
import { groups } from '../pki/identity.ts';
import { CallError, nodeCall, podOnNode } from './node-call.ts';

export interface PodCertificateHandlerOptions {
  readonly cache: Pick<ObjectCache, 'of'>;
  readonly registry: Pick<Registry, 'create'>;
}

const { podCertificateRequests, nodes, serviceAccounts } = resources;

/**
 * The gRPC handler `RequestPodCertificate`. A node may request only the certificates that the volumes of its own pods
 * specify. All fields of the request except the key are set by the server.
 */
export function podCertificateHandler({
  cache,
  registry,
}: PodCertificateHandlerOptions): handleUnaryCall<agentV1.PodKeyProof, agentV1.RequestedPodCertificate> {
  return nodeCall(async (nodeName, proof) => {
    const pod = podOnNode(cache, nodeName, proof.podUid);
    if (pod instanceof CallError) return pod;
    const wanted = projectionOf(pod, proof);
    if (wanted === undefined)
      return new CallError(status.PERMISSION_DENIED, 'this volume of the pod does not request a certificate');
    const { name: podName, namespace = '', uid: podUID } = pod.metadata;
    const { serviceAccountName = 'default' } = pod.spec;
    const account = cache.of(serviceAccounts).get(`${namespace}/${serviceAccountName}`);
    const node = cache.of(nodes).get(nodeName);
    if (account === undefined || node === undefined)
      return new CallError(status.FAILED_PRECONDITION, `service account ${namespace}/${serviceAccountName} not found`);
    const { maxExpirationSeconds, signerName, userAnnotations } = wanted;
    const request = {
      metadata: {
        generateName: 'req-',
        namespace,
        ownerReferences: [{ apiVersion: 'v1', kind: 'Pod', name: podName, uid: podUID }],
      },
      spec: {
        signerName,
        podName,
        podUID,
        serviceAccountName,
        serviceAccountUID: account.metadata.uid,
        nodeName,
        nodeUID: node.metadata.uid,
        ...(maxExpirationSeconds === undefined ? {} : { maxExpirationSeconds }),
        stubPKCS10Request: Buffer.from(proof.request).toString('base64'),
        ...(userAnnotations === undefined ? {} : { unverifiedUserAnnotations: userAnnotations }),
      },
    };
    const requester = { user: `system:node:${nodeName}`, groups: [groups.nodes, groups.authenticated] };
    try {
      const context = { requester, cause: `node:${nodeName}` };
      const made = await registry.create(podCertificateRequests, namespace, request, context);
      return { name: made.object().metadata.name };
    } catch (error) {
      if (error instanceof ApiError) return new CallError(status.FAILED_PRECONDITION, error.message);
      throw error;
    }
  });
}

function projectionOf(
  { spec }: Stored<Pod>,
  { source, volume }: agentV1.PodKeyProof,
): PodCertificateProjection | undefined {
  return spec.volumes?.find(({ name }) => name === volume)?.projected?.sources?.[source]?.podCertificate;
}
