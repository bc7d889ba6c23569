import type { FactsScore } from '../rule.ts';

/** A node on which the pod's workload keeps failing costs 100. */
export const recentFailures: FactsScore = {
  name: 'RecentFailures',
  scope: 'facts',
  key: ({ spec }) => spec.avoidedNodes.join(),
  prepare: ({ subject }) => {
    const { avoidedNodes } = subject.spec;
    return avoidedNodes.length === 0 ? undefined : ({ name }) => (avoidedNodes.includes(name) ? -100 : 0);
  },
};
