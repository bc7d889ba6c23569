import { resourceAmount } from '@berth/api';
import type { Shares } from './fleet.ts';

/** What `kubectl top nodes` reads. */
export interface NodeUsageList {
  readonly items: readonly {
    readonly metadata: { readonly name: string };
    readonly usage: Readonly<Record<string, string>>;
  }[];
}

/** The measured usage of each node, by name. */
export type Usage = ReadonlyMap<string, Pick<Shares, 'cpu' | 'memory'>>;

export function usageOf(list: NodeUsageList | undefined): Usage {
  const entries = (list?.items ?? []).map(({ metadata, usage }) => {
    const amount = (resource: 'cpu' | 'memory'): number => resourceAmount(resource, usage[resource] ?? '0');
    return [metadata.name, { cpu: amount('cpu'), memory: amount('memory') }] as const;
  });
  return new Map(entries);
}
