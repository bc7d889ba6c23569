import { type Kind, resources } from '@berth/api';
import type { DeployContext } from './deploy-context.ts';
import { objectsOf, replaceableKinds, type StackObject } from './stack-objects.ts';
import { isRun, selectorOf } from './stack-scope.ts';

const { cronJobs, horizontalPodAutoscalers, ingresses, networkPolicies, routeMiddlewares } = resources;

/** An administrator may reserve NetworkPolicies for themselves. The user's stacks then have none. */
export function mayWritePolicies(context: Pick<DeployContext, 'client' | 'namespace'>): Promise<boolean> {
  return mayCreate(context, networkPolicies);
}

export async function mayCreate(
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
  const [hasAutoscalers, hasIngresses, hasMiddlewares, hasPolicies, hasSchedules] = await Promise.all([
    mayCreate(context, horizontalPodAutoscalers),
    mayCreate(context, ingresses),
    mayCreate(context, routeMiddlewares),
    mayWritePolicies(context),
    mayCreate(context, cronJobs),
  ]);
  return [
    ...(hasIngresses ? [ingresses] : []),
    ...(hasMiddlewares ? [routeMiddlewares] : []),
    ...(hasAutoscalers ? [horizontalPodAutoscalers] : []),
    ...(hasSchedules ? [cronJobs] : []),
    ...replaceableKinds,
    ...(hasPolicies ? [networkPolicies] : []),
  ];
}

/** The stored objects of the stack, except volumes. */
export async function stackMembers(context: DeployContext): Promise<readonly StackObject[]> {
  const kinds = await managedKinds(context);
  const lists = await Promise.all(kinds.map((kind) => objectsOf(context, kind, selectorOf(context.stack))));
  return lists.flat().filter((object) => !isRun(object));
}

/** These are deleted after their replacements exist or their backends are gone, so that no path loses its protection. */
export function isRouting({ kind }: { readonly kind?: string }): boolean {
  return kind === ingresses.kind || kind === routeMiddlewares.kind;
}

/** Policies are deleted after the workloads, so that terminating pods stay isolated. */
export function isPolicy({ kind }: { readonly kind?: string }): boolean {
  return kind === networkPolicies.kind;
}
