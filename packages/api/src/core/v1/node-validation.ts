import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { repeatedIndexes } from '../../schema/field-validation.ts';
import type { WarningList } from '../../schema/field-warnings.ts';
import { checkCidr } from '../../text/ip-address.ts';
import { ambiguityOfCidr } from '../../text/ip-number.ts';
import type { Node, NodeSpec } from './node.ts';
import { checkNonNegative } from './resource-validation.ts';

export function checkNodeSpec({ taints = [], podCIDRs = [] }: NodeSpec, errors: FieldErrorList): void {
  const seen = new Set<string>();
  taints.forEach(({ key, effect }, index) => {
    const taint = `${key}:${effect}`;
    if (seen.has(taint)) errors.duplicate(`taints[${index}]`, taint);
    seen.add(taint);
  });
  podCIDRs.forEach((cidr, index) => {
    const error = checkCidr(cidr);
    if (error !== undefined) errors.invalid(`podCIDRs[${index}]`, cidr, error);
  });
}

export function warnOfNodeSpec({ externalID, podCIDRs = [] }: NodeSpec, warnings: WarningList): void {
  if (externalID !== undefined) warnings.add('externalID', 'this field is deprecated, and is unused by Kubernetes');
  for (const [index, range] of podCIDRs.entries()) warnings.addIf(`podCIDRs[${index}]`, ambiguityOfCidr(range));
}

export function checkNodeStatus({ status = {} }: Node, _old: Node, errors: FieldErrorList): void {
  for (const field of ['capacity', 'allocatable'] as const)
    checkNonNegative(status[field], (name) => `status.${field}.${name}`, errors);
  const { addresses = [] } = status;
  for (const index of repeatedIndexes(addresses.map(({ type, address }) => `${type}/${address}`)))
    errors.duplicate(`status.addresses[${index}]`, addresses[index]);
}
