import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { required } from '../../schema/field.ts';
import { int32, list, text } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { parseIndexRanges } from './job-indexes.ts';
import type { JobSpec } from './job-spec.ts';

export interface SuccessPolicyRule {
  readonly succeededIndexes?: string;
  readonly succeededCount?: number;
}

const successPolicyRule: Message<SuccessPolicyRule> = message({
  name: 'batch.v1.SuccessPolicyRule',
  description: 'A set of successful indexes that is sufficient for the Job to succeed.',
  fields: {
    succeededIndexes: text(1, 'The indexes that must succeed, e.g. 0-2,5.', { keepZero: true, bytesMax: 65_536 }),
    succeededCount: int32(2, 'The minimum number of indexes that must succeed.', { keepZero: true, min: 0 }),
  },
});

export interface SuccessPolicy {
  readonly rules: readonly SuccessPolicyRule[];
}

export const successPolicy: Message<SuccessPolicy> = message({
  name: 'batch.v1.SuccessPolicy',
  description: 'Rules that let a Job succeed before all indexes have succeeded.',
  fields: {
    rules: required(
      list(1, 'The Job succeeds as soon as one rule is met.', successPolicyRule, { ...atomicList, itemsMax: 20 }),
    ),
  },
});

/** The rules must be reachable with the completions of the Job. */
export function checkSuccessPolicy({ successPolicy: policy, completions }: JobSpec, errors: FieldErrorList): void {
  if (completions === undefined) return;
  for (const [index, { succeededIndexes, succeededCount }] of (policy?.rules ?? []).entries())
    errors.within(`successPolicy.rules[${index}]`, () => {
      if (succeededIndexes === undefined && succeededCount === undefined)
        errors.required('', 'at least one of succeededCount or succeededIndexes must be specified');
      const ranges = parseIndexRanges(succeededIndexes ?? '', completions);
      if (typeof ranges === 'string') errors.invalid('succeededIndexes', succeededIndexes, ranges);
      const listed = typeof ranges === 'string' ? 0 : ranges.reduce((sum, [first, last]) => sum + last - first + 1, 0);
      const [most, what] =
        succeededIndexes === undefined
          ? [completions, 'completions']
          : [listed, 'the number of valid succeededIndexes'];
      if (succeededCount !== undefined && succeededCount > most)
        errors.invalid('succeededCount', succeededCount, `must be less than or equal to ${most} (${what})`);
    });
}
