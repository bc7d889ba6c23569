import { amountsOf } from '../../pod/pod-requests.ts';
import type { RuleSettings, Subject, UsageFilter } from '../rule.ts';

/** The first pod of a volume group decides the node of all its pods, so that node must have capacity for all of them. */
export const volumeGroupFit: UsageFilter = {
  name: 'VolumeGroupFit',
  scope: 'usage',
  key: (subject, settings) => JSON.stringify(groupRequests(subject, settings)) ?? '',
  prepare: ({ cluster: { nodes, resources }, settings, subject }) => {
    const requests = groupRequests(subject, settings);
    if (requests === undefined) return undefined;
    const { amounts, columns } = amountsOf(requests, resources);
    const lacking = (slot: number): readonly number[] =>
      columns.filter((column, at) => (nodes.free[slot * nodes.stride + column] ?? 0) < (amounts[at] ?? 0));
    return {
      admits: (slot) => lacking(slot).length === 0,
      explain: (slot, sink) => {
        for (const column of lacking(slot))
          sink.add(`Insufficient ${resources.nameOf(column)} for all pods of the volume group`, 'nothing');
      },
    };
  },
};

function groupRequests(
  { labels, spec }: Subject,
  { claims }: RuleSettings,
): Readonly<Record<string, string>> | undefined {
  for (const name of spec.claims) {
    const requests = claims.find(labels.namespace, name)?.groupRequests;
    if (requests !== undefined) return requests;
  }
  return undefined;
}
