import { type Kind, resources } from '@berth/api';
import type { DeployContext } from './deploy-context.ts';
import { replaceableKinds } from './stack-objects.ts';

const { ingresses, networkPolicies } = resources;

/** An administrator may reserve NetworkPolicies for themselves. The user's stacks then have none. */
export function mayWritePolicies(context: Pick<DeployContext, 'client' | 'namespace'>): Promise<boolean> {
  return mayCreate(context, networkPolicies);
}

async function mayCreate(
  { client, namespace }: Pick<DeployContext, 'client' | 'namespace'>,
  { group, plural }: Kind,
): Promise<boolean> {
  const resourceAttributes = { verb: 'create', group, resource: plural, namespace };
  const { status } = await client.json<{ readonly status: { readonly allowed: boolean } }>({
    method: 'POST',
    path: '/apis/authorization.k8s.io/v1/selfsubjectaccessreviews',
    body: { apiVersion: 'authorization.k8s.io/v1', kind: 'SelfSubjectAccessReview', spec: { resourceAttributes } },
  });
  return status.allowed;
}

/** The kinds that this user's deploys create and delete, except volumes. */
export async function managedKinds(context: DeployContext): Promise<readonly Kind[]> {
  const [hasIngresses, hasPolicies] = await Promise.all([mayCreate(context, ingresses), mayWritePolicies(context)]);
  return [...(hasIngresses ? [ingresses] : []), ...replaceableKinds, ...(hasPolicies ? [networkPolicies] : [])];
}

/** Policies are deleted after the workloads, so that terminating pods stay isolated. */
export function isPolicy({ kind }: { readonly kind?: string }): boolean {
  return kind === networkPolicies.kind;
}
