// How the command hands a rehearsal to the cluster, and finds the copies of a stack.
import { resources } from '@berth/api';
import { serversLack } from '@berth/api/backup';
import type { StackCopy } from '@berth/api/internal';
import { stackLabel } from '@berth/api/stack';
import { ApiFailure, found, pathOf } from '@berth/client';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { beginRemoval, created, objectsOf, resourceOf, type StackObject } from '../cluster/stack-objects.ts';
import { type ReleaseRequest, requestText } from '../phases/release-request.ts';
import { planSecretsOf } from '../phases/release-submission.ts';
import { type StackAccess, secretPath } from '../records/release-records.ts';

export type CopyOptions = Pick<StackCopy['spec'], 'acceptedLosses' | 'keep' | 'timeoutSeconds'>;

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
    if (error instanceof ApiFailure && (error.code === 403 || error.code === 404)) return [];
    throw error;
  }
}

/** Starts the rehearsal of a plan. A string says why the cluster cannot do that. */
export async function submitCopy(
  context: DeployContext,
  request: ReleaseRequest,
  options: CopyOptions,
): Promise<StackCopy | string> {
  const { client, stack, world } = context;
  if (await serversLack(client, 'sealedNamespaces'))
    return 'a rehearsal needs release 0.6.0 on all servers: run "berth upgrade"';
  const plan = await planSecretsOf(context, requestText(request, world));
  if (typeof plan === 'string') return plan;
  const planSecrets = plan.secrets.map(({ metadata }) => metadata.name ?? '');
  const name = `${stack}-${plan.sha256.slice(0, 6)}`;
  const spec = { stack, planSecrets, planSha256: plan.sha256, ...options };
  const body = {
    apiVersion: 'berth.dev/v1',
    kind: 'StackCopy',
    metadata: { name, labels: { [stackLabel]: stack } },
    spec,
  };
  let refusal = `another copy has the name ${name}: try again`;
  try {
    await Promise.all(plan.secrets.map((secret) => created(client, { path: secretPath(context), body: secret })));
    // A request may arrive twice.
    const stored =
      (await created<StackCopy>(client, { path: stackCopyPath(context), body })) ??
      (await found<StackCopy>(client, stackCopyPath(context, name)));
    if (stored?.spec.planSha256 === plan.sha256) return stored;
  } catch (error) {
    if (!(error instanceof ApiFailure && error.code === 403)) throw error;
    refusal = error.message;
  }
  await Promise.allSettled(planSecrets.map((each) => beginRemoval(client, secretPath(context, each))));
  return refusal;
}

/** The cluster then deletes its namespace and its data. */
export async function removeCopy(context: StackAccess, { metadata, spec }: StackCopy): Promise<void> {
  await beginRemoval(context.client, stackCopyPath(context, metadata.name));
  for (const name of spec.planSecrets.filter((each) => each.startsWith(`${context.stack}.plan.`)))
    await beginRemoval(context.client, secretPath(context, name));
}
