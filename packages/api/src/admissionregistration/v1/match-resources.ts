import { type LabelSelector, labelSelector } from '../../meta/v1/label-selector.ts';
import { list, nested, text } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { type NamedRuleWithOperations, namedRuleWithOperations } from './rule.ts';

export interface MatchResources {
  readonly namespaceSelector?: LabelSelector;
  readonly objectSelector?: LabelSelector;
  readonly resourceRules?: readonly NamedRuleWithOperations[];
  readonly excludeResourceRules?: readonly NamedRuleWithOperations[];
  readonly matchPolicy?: string;
}

export const matchResources: Message<MatchResources> = message({
  name: 'admissionregistration.v1.MatchResources',
  description: 'Selects the requests that a policy applies to.',
  atomic: true,
  fields: {
    namespaceSelector: nested(1, 'Matches only objects in namespaces with these labels.', labelSelector, {
      default: {},
    }),
    objectSelector: nested(2, 'Matches only objects with these labels.', labelSelector, { default: {} }),
    resourceRules: list(3, 'The operations and resources to match.', namedRuleWithOperations, atomicList),
    excludeResourceRules: list(
      4,
      'The operations and resources to exclude. Takes precedence over resourceRules.',
      namedRuleWithOperations,
      atomicList,
    ),
    matchPolicy: text(7, 'Whether the rules also match other API versions of the same resource.', {
      keepZero: true,
      default: 'Equivalent',
      values: ['Equivalent', 'Exact'],
    }),
  },
});
