// Finds what belongs to a stack. `berth stack exec` needs this and `stack-view.ts`, so neither loads the kinds' schemas.

import type { ApiObject } from '@berth/api';
import { found } from '@berth/client';
import { stackLabel } from '../convert/object-parts.ts';
import type { DeployContext } from './deploy-context.ts';

export async function hasNamespace({
  client,
  namespace,
}: Pick<DeployContext, 'client' | 'namespace'>): Promise<boolean> {
  return (await found(client, `/api/v1/namespaces/${namespace}`)) !== undefined;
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
