// Finds what belongs to a stack. `berth stack exec` needs this and `stack-view.ts`, so neither loads the kinds' schemas.

import type { ApiObject } from '@berth/api';
import { ApiFailure } from '@berth/api/basics';
import { found } from '@berth/client';
import { stackLabel } from '@berth/compose';
import type { DeployContext } from './deploy-context.ts';

export async function hasNamespace({
  client,
  namespace,
}: Pick<DeployContext, 'client' | 'namespace'>): Promise<boolean> {
  return (await found(client, `/api/v1/namespaces/${namespace}`)) !== undefined;
}

interface NamespaceSearch {
  /** The one namespace in which the user works, if there is one. */
  ownNamespace(): string | undefined;
  /** Other failures leave the stack in the namespace of its name, where the next request reports them. */
  isFatal(error: unknown): boolean;
}

/** The namespace of a stack for which the user names none: its name or, without access to that, the user's own. */
export async function stackNamespace(
  client: DeployContext['client'],
  stack: string,
  { isFatal, ownNamespace }: NamespaceSearch,
): Promise<string> {
  const isAllowed = (namespace: string): Promise<boolean> =>
    hasNamespace({ client, namespace }).then(
      () => true,
      (error: unknown) => {
        if (isFatal(error)) throw error;
        return !(error instanceof ApiFailure && error.code === 403);
      },
    );
  if (await isAllowed(stack)) return stack;
  const own = ownNamespace();
  return own !== undefined && (await isAllowed(own)) ? own : stack;
}

export function selectorOf(stack: string): string {
  return `${stackLabel}=${stack}`;
}

/** The Job of a scheduled run has the labels of its service, but no deploy writes or prunes it. */
export function isRun({ metadata }: ApiObject): boolean {
  return metadata.ownerReferences?.[0]?.kind === 'CronJob';
}

/** A command for this stack, such as `berth stack env ls shop -n team`. */
export function stackCommandLine(
  command: string,
  { namespace, stack }: Pick<DeployContext, 'namespace' | 'stack'>,
): string {
  return `berth stack ${command} ${stack}${namespace === stack ? '' : ` -n ${namespace}`}`;
}
