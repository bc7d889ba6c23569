import { dnsLabelOf, type PublicDnsEntry, type PublicHost, type PublicZone } from '@berth/api/ingress';

/** A removed entry is undefined. */
export type EntryChange = readonly [key: string, entry: PublicDnsEntry | undefined];

/** The entries of the section, by their DNS names. */
export class ZoneIndex {
  zone: PublicZone | undefined;
  /** The topology zone for each name below `sites`. */
  sites: ReadonlyMap<string, string> = new Map();
  readonly hosts: Map<string, PublicHost> = new Map();
  readonly challenges: Map<string, readonly string[]> = new Map();
  readonly #entries = new Map<string, PublicDnsEntry>();
  /** The number of entries at and below each name. */
  readonly #counts = new Map<string, number>();

  apply(changes: Iterable<EntryChange>): void {
    for (const [key, entry] of changes) {
      const before = this.#entries.get(key);
      if (before !== undefined) this.#change(before, -1);
      this.#entries.delete(key);
      if (entry === undefined) continue;
      this.#entries.set(key, entry);
      this.#change(entry, 1);
    }
  }

  /** Whether an entry has this name, or a name below it. */
  leadsToEntry(name: string): boolean {
    return this.#counts.has(name);
  }

  #change(entry: PublicDnsEntry, step: 1 | -1): void {
    const { name } = entry;
    if (entry.kind === 'zone') {
      this.zone = step > 0 ? entry : undefined;
      this.sites = new Map(entry.sites.map((site) => [`${dnsLabelOf(site)}.sites.${name}`, site]));
    } else if (entry.kind === 'host') {
      if (step > 0) this.hosts.set(name, entry);
      else this.hosts.delete(name);
    } else if (entry.kind === 'challenge') {
      const others = this.challenges.get(name)?.filter((value) => value !== entry.value) ?? [];
      if (step > 0) others.push(entry.value);
      if (others.length > 0) this.challenges.set(name, others);
      else this.challenges.delete(name);
    } else return;
    for (const each of [name, ...parentsOf(name)]) {
      const count = (this.#counts.get(each) ?? 0) + step;
      if (count > 0) this.#counts.set(each, count);
      else this.#counts.delete(each);
    }
  }
}

/** The nearest first. */
export function parentsOf(name: string): readonly string[] {
  const parents: string[] = [];
  for (let at = name.indexOf('.'); at >= 0; at = name.indexOf('.', at + 1)) parents.push(name.slice(at + 1));
  return parents;
}
