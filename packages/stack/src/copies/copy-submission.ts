// How a client creates, finds and removes the copies of a stack.

import { resources } from '@berth/api';
import { ApiFailure, noneIfForbidden } from '@berth/api/basics';
import { type StackCopy, stackLabel } from '@berth/api/stack';
import { found } from '@berth/client';
import { pathOf } from '@berth/client/basics';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { beginRemoval, created, objectsOf, resourceOf, type StackObject } from '../cluster/stack-objects.ts';
import { type StackAccess, secretPath } from '../records/release-records.ts';
import { type ReleaseRequest, requestText } from '../releases/release-request.ts';
import { planSecretsOf } from '../releases/release-submission.ts';

export type CopyOptions = Omit<StackCopy['spec'], 'author' | 'planSecrets' | 'planSha256' | 'stack'>;

export function stackCopyPath({ namespace }: Pick<StackAccess, 'namespace'>, name?: string): string {
  return pathOf(resourceOf(resources.stackCopies), namespace, name);
}

/** Oldest first. Empty if the servers lack the kind, or the user may not list it. */
export async function stackCopies(context: StackAccess): Promise<readonly StackCopy[]> {
  try {
    const all = await objectsOf<StackObject & StackCopy>(context, resources.stackCopies);
    const timeOf = ({ metadata }: StackCopy): string => metadata.creationTimestamp ?? '';
    return all
      .filter(({ spec }) => spec.stack === context.stack)
      .sort((one, other) => timeOf(one).localeCompare(timeOf(other)));
  } catch (error) {
    return noneIfForbidden(error);
  }
}

/** Creates a copy that needs no plan, or gets it later. Undefined if the name is taken. */
export async function createCopy(
  context: DeployContext,
  name: string,
  spec: Omit<StackCopy['spec'], 'stack'>,
): Promise<StackCopy | undefined> {
  const { client, stack } = context;
  const metadata = { name, labels: { [stackLabel]: stack } };
  const body = { apiVersion: 'berth.dev/v1', kind: 'StackCopy', metadata, spec: { stack, ...spec } };
  return await created<StackCopy>(client, { path: stackCopyPath(context), body });
}

type PlanFields = Required<Pick<StackCopy['spec'], 'planSecrets' | 'planSha256'>>;

/** Stores a plan, and calls `use` to give it to a copy. A string says why that has failed, and the plan is then removed. */
export async function withStoredPlan(
  context: DeployContext,
  request: ReleaseRequest,
  use: (fields: PlanFields) => Promise<StackCopy | string>,
): Promise<StackCopy | string> {
  const { client, world } = context;
  const plan = await planSecretsOf(context, requestText(request, world));
  if (typeof plan === 'string') return plan;
  const planSecrets = plan.secrets.map(({ metadata }) => metadata.name ?? '');
  let result: StackCopy | string;
  try {
    await Promise.all(plan.secrets.map((secret) => created(client, { path: secretPath(context), body: secret })));
    result = await use({ planSecrets, planSha256: plan.sha256 });
  } catch (error) {
    if (!(error instanceof ApiFailure && error.code === 403)) throw error;
    result = error.message;
  }
  if (typeof result === 'string')
    await Promise.allSettled(planSecrets.map((each) => beginRemoval(client, secretPath(context, each))));
  return result;
}

/** Starts the rehearsal of a plan. A string says why the cluster cannot do that. */
export async function submitCopy(
  context: DeployContext,
  request: ReleaseRequest,
  options: Omit<CopyOptions, 'purpose'>,
): Promise<StackCopy | string> {
  const { client, stack } = context;
  return await withStoredPlan(context, request, async (plan) => {
    const name = `${stack}-${plan.planSha256.slice(0, 6)}`;
    // A request may arrive twice.
    const stored =
      (await createCopy(context, name, { purpose: 'Rehearsal', ...plan, ...options })) ??
      (await found<StackCopy>(client, stackCopyPath(context, name)));
    return stored?.spec.planSha256 === plan.planSha256 ? stored : `another copy has the name ${name}: try again`;
  });
}

/** The cluster then deletes its namespace and its data. */
export async function removeCopy(context: StackAccess, { metadata, spec }: StackCopy): Promise<void> {
  await beginRemoval(context.client, stackCopyPath(context, metadata.name), { preconditions: { uid: metadata.uid } });
  for (const name of (spec.planSecrets ?? []).filter((each) => each.startsWith(`${context.stack}.plan.`)))
    await beginRemoval(context.client, secretPath(context, name));
}
