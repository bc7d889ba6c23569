import { type Pod, podClaims, resources, type Stored } from '@berth/api';
import type { ObjectCache } from '@berth/registry';
import type { agentV1 } from '@berth/wire';
import { type handleUnaryCall, status } from '@grpc/grpc-js';
import type { ServiceAccountTokens } from '../authn/service-account-tokens.ts';
import { CallError, nodeCall, podOnNode } from './node-call.ts';

export interface PodTokensOptions {
  readonly cache: Pick<ObjectCache, 'of'>;
  readonly tokens: Pick<ServiceAccountTokens, 'issue'>;
}

/**
 * The lifetime in the automatically mounted token volume. Old programs never reload that token, so as in Kubernetes it
 * is extended to a year, or until the pod is deleted.
 */
const automaticSeconds = 3607;
const automaticLifeSeconds = 365 * 24 * 3600;

/**
 * The gRPC handler `IssuePodToken`. A node gets only the tokens that its own pods' volumes or their CSI drivers
 * request.
 */
export function podTokens({
  cache,
  tokens,
}: PodTokensOptions): handleUnaryCall<agentV1.PodTokenRequest, agentV1.PodToken> {
  return nodeCall(async (nodeName, request) => {
    const { audience, expirationSeconds, podUid } = request;
    const pod = podOnNode(cache, nodeName, podUid);
    if (pod instanceof CallError) return pod;
    if (!asksFor(pod, request) && !driverAsksFor(cache, pod, request))
      return new CallError(
        status.PERMISSION_DENIED,
        `no volume of the pod requests a token for ${JSON.stringify(audience)}`,
      );
    const { name, namespace = '', uid } = pod.metadata;
    const account = cache.of(resources.serviceAccounts).get(`${namespace}/${pod.spec.serviceAccountName ?? 'default'}`);
    if (account === undefined)
      return new CallError(
        status.FAILED_PRECONDITION,
        `service account ${namespace}/${pod.spec.serviceAccountName} not found`,
      );
    const node = cache.of(resources.nodes).get(nodeName);
    const { token } = await tokens.issue({
      claims: {
        namespace,
        serviceaccount: { name: account.metadata.name, uid: account.metadata.uid },
        pod: { name, uid },
        ...(node === undefined ? {} : { node: { name: nodeName, uid: node.metadata.uid } }),
      },
      audiences: audience === '' ? [] : [audience],
      lifeSeconds: audience === '' && expirationSeconds === automaticSeconds ? automaticLifeSeconds : expirationSeconds,
    });
    return { token };
  });
}

function asksFor({ spec }: Stored<Pod>, { audience, expirationSeconds }: agentV1.PodTokenRequest): boolean {
  const sources = (spec.volumes ?? []).flatMap(({ projected }) => projected?.sources ?? []);
  return sources.some(
    ({ serviceAccountToken: wanted }) =>
      wanted !== undefined &&
      (wanted.audience ?? '') === audience &&
      (wanted.expirationSeconds ?? expirationSeconds) === expirationSeconds,
  );
}

function driverAsksFor(cache: PodTokensOptions['cache'], pod: Stored<Pod>, asked: agentV1.PodTokenRequest): boolean {
  const claimed = podClaims(pod).map(({ name }) => {
    const claim = cache.of(resources.persistentVolumeClaims).get(`${pod.metadata.namespace}/${name}`);
    return cache.of(resources.persistentVolumes).get(claim?.spec?.volumeName ?? '')?.spec;
  });
  return [...(pod.spec.volumes ?? []), ...claimed]
    .flatMap((volume) => cache.of(resources.csiDrivers).get(volume?.csi?.driver ?? '')?.spec.tokenRequests ?? [])
    .some(
      ({ audience = '', expirationSeconds = 3600 }) =>
        audience === asked.audience && expirationSeconds === asked.expirationSeconds,
    );
}
