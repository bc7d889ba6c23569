import type { FactsFilter } from '../rule.ts';

/** A pod does not go to an agent that would ignore a part of its spec. */
export const agentFeatures: FactsFilter = {
  name: 'AgentFeatures',
  scope: 'facts',
  key: ({ spec }) => (spec.overridesHostname ? 'hostnameOverride' : ''),
  prepare: ({ subject }) =>
    subject.spec.overridesHostname
      ? {
          admits: (node) => node.ignoresHostnameOverride !== true,
          reason: () => 'node(s) had an agent that is too old for hostnameOverride',
        }
      : undefined,
};
