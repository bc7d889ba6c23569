import type { ProxyEntries } from './entry-faults.ts';

/** Further faults are only in the agent's log. */
const reportLengthMax = 40_000;
const faultLengthMax = 300;

/** The faults for the proxy's status. The namespaces take turns, so that the faults of one hide none of another. */
export function reportedFaults(faults: ReadonlyMap<string, string>, entries: ProxyEntries): Record<string, string> {
  const groups = Map.groupBy([...faults.keys()].sort(), (key) => {
    const entry = entries[key];
    if (entry?.kind === 'endpoints') return `/${entry.service?.namespace}`;
    return entry?.kind === 'route' ? `/${entry.source?.namespace}` : entry?.kind;
  });
  const turns = [...groups.values()].flatMap((keys) => keys.map((key, turn) => ({ key, turn })));
  const reported: [string, string][] = [];
  let length = 0;
  for (const { key } of turns.sort((a, b) => a.turn - b.turn)) {
    const pair: [string, string] = [key, (faults.get(key) ?? '').slice(0, faultLengthMax)];
    length += JSON.stringify(pair).length;
    if (length > reportLengthMax) break;
    reported.push(pair);
  }
  return Object.fromEntries(reported);
}
