import { toleratesCordon } from '../../pod/toleration.ts';
import type { FactsFilter } from '../rule.ts';

/** Cordoned nodes take no pods but those that tolerate the taint that stands for it. Drained nodes take no replicas. */
export const nodeUnschedulable: FactsFilter = {
  name: 'NodeUnschedulable',
  scope: 'facts',
  key: ({ spec }) => (spec.avoidsDrains ? 'replica' : toleratesCordon(spec.tolerations) ? 'tolerates' : ''),
  prepare({ subject: { spec } }) {
    if (!toleratesCordon(spec.tolerations))
      return { admits: (node) => !node.unschedulable, reason: () => 'node(s) were unschedulable' };
    if (!spec.avoidsDrains) return undefined;
    return { admits: (node) => !(node.unschedulable && node.isDrained), reason: () => 'node(s) were drained' };
  },
};
