import { type ApiObject, type Kind, resources, serviceAccountGroups, serviceAccountUser } from '@berth/api';
import type { ObjectCache, Requester } from '@berth/registry';
import { groups } from '../pki/identity.ts';
import type { AccountClaims, NamedObject, ServiceAccountTokens, VerifiedToken } from './service-account-tokens.ts';

export interface AccountAuthenticationOptions {
  readonly cache: Pick<ObjectCache, 'of'>;
  readonly tokens: Pick<ServiceAccountTokens, 'verify' | 'issuer'>;
  /** Waits until the cache is linearizable, if there is a quorum. */
  newest(): Promise<void>;
}

export type TokenVerdict =
  | { readonly kind: 'accepted'; readonly requester: Requester; readonly audiences: readonly string[] }
  | { readonly kind: 'rejected'; readonly reason: string };

/**
 * Identifies the user of a bearer token. Resolves to undefined for an unknown token. Without audiences, the token must
 * be for the API server.
 */
export type ReviewToken = (token: string, audiences?: readonly string[]) => Promise<TokenVerdict | undefined>;

/**
 * Authenticates service account tokens. A token is rejected before it expires if its service account or its bound pod,
 * Secret or node was deleted or recreated.
 */
export function accountAuthentication({ cache, newest, tokens }: AccountAuthenticationOptions): ReviewToken {
  return async (token, audiences = []) => {
    const verified = await tokens.verify(token);
    if (verified === undefined) return undefined;
    const wanted = audiences.length === 0 ? [tokens.issuer] : audiences;
    const met = wanted.filter((audience) => verified.audiences.includes(audience));
    if (met.length === 0)
      return {
        kind: 'rejected',
        reason: `the token is for the audience ${verified.audiences.join(', ')}, not for ${wanted.join(', ')}`,
      };
    if (missing(cache, verified.claims) !== undefined) await newest();
    const reason = missing(cache, verified.claims);
    if (reason !== undefined) return { kind: 'rejected', reason };
    return { kind: 'accepted', requester: requesterOf(verified), audiences: met };
  };
}

const { nodes, pods, secrets, serviceAccounts } = resources;

/** Returns an error message if an object that the token is bound to no longer exists. */
function missing(
  cache: Pick<ObjectCache, 'of'>,
  { namespace, node, pod, secret, serviceaccount }: AccountClaims,
): string | undefined {
  const isThere = <T extends ApiObject>(kind: Kind<T>, key: string, { uid }: NamedObject): boolean =>
    cache.of(kind).get(key)?.metadata.uid === uid;
  const within = ({ name }: NamedObject): string => `${namespace}/${name}`;
  if (!isThere(serviceAccounts, within(serviceaccount), serviceaccount))
    return `the service account ${within(serviceaccount)} of this token no longer exists`;
  if (pod !== undefined && !isThere(pods, within(pod), pod))
    return `the pod ${within(pod)} that this token is bound to no longer exists`;
  if (secret !== undefined && !isThere(secrets, within(secret), secret))
    return `the secret ${within(secret)} that this token is bound to no longer exists`;
  // In a pod-bound token, the node claim is only informational.
  if (pod === undefined && node !== undefined && !isThere(nodes, node.name, node))
    return `the node ${node.name} that this token is bound to no longer exists`;
  return undefined;
}

function requesterOf({ claims: { namespace, node, pod, serviceaccount }, id }: VerifiedToken): Requester {
  const about = (what: string, object: NamedObject | undefined): Readonly<Record<string, readonly string[]>> =>
    object === undefined
      ? {}
      : {
          [`authentication.kubernetes.io/${what}-name`]: [object.name],
          [`authentication.kubernetes.io/${what}-uid`]: [object.uid],
        };
  return {
    user: serviceAccountUser(namespace, serviceaccount.name),
    uid: serviceaccount.uid,
    groups: [...serviceAccountGroups(namespace), groups.authenticated],
    extra: {
      'authentication.kubernetes.io/credential-id': [`JTI=${id}`],
      ...about('node', node),
      ...about('pod', pod),
    },
  };
}
