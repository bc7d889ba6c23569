import { type agentV1, entryKey } from '@berth/wire';
import type { NetworkUpdate } from '../../src/network/network-update.ts';
import type { Ruleset } from '../../src/network/ruleset.ts';

export { endpoint, port, service, stackService } from '../../../../test/support/node-agent/network-table.ts';

/** A table that changes in place, as that of a session does. */
export class ChangingTable {
  readonly services: Map<string, agentV1.ServiceEntry> = new Map();
  routes: readonly agentV1.NodeRoute[] = [];
  #version = 0;

  /** A key stands for the removal of its Service. */
  change(...entries: readonly (agentV1.ServiceEntry | string)[]): NetworkUpdate {
    for (const entry of entries)
      if (typeof entry === 'string') this.services.delete(entry);
      else this.services.set(entryKey(entry), entry);
    const changed = entries.map((entry) => (typeof entry === 'string' ? entry : entryKey(entry)));
    return { version: ++this.#version, services: this.services, routes: this.routes, changed };
  }
}

/**
 * Moves the elements of the shared endpoint maps into the rules that use them, in order, and drops the fallback rule
 * after each. Elements that no rule uses stay.
 */
export function withInlineEndpoints(ruleset: Ruleset): Ruleset {
  const sets = new Map([...ruleset.sets].map(([name, set]) => [name, { ...set, elements: new Map(set.elements) }]));
  const lookup = /mod (\d+) offset (\d+) map @(\S+)( : )?/;
  const inline = (_: string, count: string, offset: string, name: string, hasPort?: string): string => {
    const keys = Array.from({ length: Number(count) }, (_each, at) => String(Number(offset) + at));
    const ips = keys.map((key) => sets.get(name)?.elements.get(key)).sort();
    for (const key of keys) sets.get(name)?.elements.delete(key);
    return `mod ${count} map { ${ips.map((ip, at) => `${at} : ${ip}`).join(', ')} }${hasPort ? ':' : ''}`;
  };
  const chains = [...ruleset.chains].map(([name, chain]) => {
    const kept = chain.rules.filter((_, at) => !lookup.test(chain.rules[at - 1] ?? ''));
    return [name, { ...chain, rules: kept.map((rule) => rule.replace(lookup, inline)) }] as const;
  });
  const used = [...sets].filter(([name, { elements }]) => !name.startsWith('endpoints-') || elements.size > 0);
  return { sets: new Map(used), chains: new Map(chains) };
}
