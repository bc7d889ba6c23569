import { features } from '@berth/api';
import type { NodeFacts } from '../../node/node-facts.ts';
import type { FactsFilter } from '../rule.ts';

/** A pod does not go to an agent that would ignore a part of its spec. */
export const agentFeatures: FactsFilter = {
  name: 'AgentFeatures',
  scope: 'facts',
  key: ({ spec }) => spec.features.join(),
  prepare({ subject: { spec } }) {
    if (spec.features.length === 0) return undefined;
    const missing = (node: NodeFacts) => spec.features.filter((each) => node.missingFeatures?.includes(each));
    return {
      admits: (node) => missing(node).length === 0,
      reason: (node) =>
        `node(s) had an agent that is too old for ${missing(node)
          .map((each) => features[each].title)
          .join(' and ')}`,
    };
  },
};
