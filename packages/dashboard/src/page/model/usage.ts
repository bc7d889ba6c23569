import { resourceAmount } from '@berth/api';
import { type FleetNode, type Shares, shareOf } from './fleet.ts';
import { type Known, known, unknown } from './known.ts';

/** What `kubectl top nodes` reads. */
export interface NodeUsageList {
  readonly items: readonly {
    readonly metadata: { readonly name: string };
    readonly usage: Readonly<Record<string, string>>;
  }[];
}

/** The measured usage of each node, by name. */
export type Usage = ReadonlyMap<string, Pick<Shares, 'cpu' | 'memory'>>;

export function usageOf(list: NodeUsageList): Usage {
  const entries = list.items.map(({ metadata, usage }) => {
    const amount = (resource: 'cpu' | 'memory'): number => resourceAmount(resource, usage[resource] ?? '0');
    return [metadata.name, { cpu: amount('cpu'), memory: amount('memory') }] as const;
  });
  return new Map(entries);
}

/** The measured share of a node, from 0 to 1. An unreachable node has at most an old measurement. */
export function usedShare(usage: Known<Usage>, node: FleetNode, measure: 'cpu' | 'memory'): Known<number> {
  if (usage.state !== 'known') return usage;
  const used = node.health === 'unknown' ? undefined : usage.value.get(node.name);
  if (used === undefined) return unknown('failed', `${node.name} reports no usage`);
  return known(shareOf(used[measure], node.available[measure]));
}
