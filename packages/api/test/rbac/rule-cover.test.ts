import { expect, test } from 'vitest';
import { recorded } from '../../../../test/support/api/recorded-answers.ts';
import { missingRules, type PolicyRule } from '../../src/index.ts';

interface Question {
  readonly owner: readonly PolicyRule[];
  readonly servant: readonly PolicyRule[];
}

test.each(recorded<Question, { readonly missing: readonly PolicyRule[] }>('rbac'))(
  '$name',
  ({ in: { owner, servant }, out }) => {
    expect(missingRules(owner, servant)).toEqual(out.missing);
  },
);

test.each(['resources', 'resourceNames', 'nonResourceURLs'])('a rule covers each of its %s, and no other', (field) => {
  const rule = (...values: string[]) => ({ verbs: ['get'], apiGroups: [''], resources: ['pods'], [field]: values });
  expect(missingRules([rule('a', 'b/c/d')], [rule('a', 'b/c/d', 'e')])).toMatchObject([{ [field]: ['e'] }]);
});
