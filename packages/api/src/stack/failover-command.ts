import type { PersistentVolumeClaim } from '../core/v1/persistent-volume-claim.ts';
import { checkDnsLabel } from '../text/name-format.ts';
import { stackLabel } from './stack-names.ts';

/** The command that fails over a claim: with its whole stack, if it has one. That command finds the node by itself. */
export function failoverCommand({ metadata }: PersistentVolumeClaim, nodeName: string): string {
  const { labels, name, namespace } = metadata;
  const stack = labels?.[stackLabel] ?? '';
  return checkDnsLabel(stack) === undefined
    ? `berth stack failover ${stack}${namespace === stack ? '' : ` -n ${namespace}`}`
    : `berth volume failover ${name} --from ${nodeName} -n ${namespace}`;
}
