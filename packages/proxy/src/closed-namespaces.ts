import type { ProxyHost, ProxyRule } from '@berth/api';
import type { ProxySectionEntry } from '@berth/api/ingress';
import type { ProxyEntries } from './entry-faults.ts';
import { currentEntry } from './migrations/wrapped-entries.ts';
import { widened } from './proxy-plan.ts';

/** The namespace of a route or certificate. All releases begin the key of a certificate with that of its Secret. */
export function namespaceOfEntry(entries: ProxyEntries, key: string): string | undefined {
  const entry = entries[key];
  return entry?.kind === 'route' ? entry.source?.namespace : /^certificate ([^/]+)\//.exec(key)?.[1];
}

export function rulesOfEntry(entry: ProxySectionEntry): readonly ProxyRule[] {
  return entry.kind === 'host' && Array.isArray(entry.rules) ? entry.rules : [];
}

/**
 * Leaves out the routes, expressions and certificates of these namespaces, and returns the reason for each. Their rules
 * match at least the same requests, which get 500 and so reach no less protected route.
 */
export function withClosedNamespaces(
  all: ProxyEntries,
  reasons: ReadonlyMap<string | undefined, string>,
): { readonly entries: ProxyEntries; readonly faults: ReadonlyMap<string, string> } {
  const faults = new Map<string, string>();
  if (reasons.size === 0) return { entries: all, faults };
  const entries: Record<string, ProxySectionEntry> = {};
  const isClosed = ({ route }: ProxyRule): boolean => reasons.has(namespaceOfEntry(all, route));
  for (const [key, sent] of Object.entries(all)) {
    const [entry, reason] = [currentEntry(sent), reasons.get(namespaceOfEntry(all, key))];
    if (reason !== undefined) faults.set(key, reason);
    else if (!rulesOfEntry(entry).some(isClosed)) entries[key] = sent;
    else
      entries[key] = {
        ...(entry as ProxyHost),
        rules: rulesOfEntry(entry).map((rule) => (isClosed(rule) ? widened(rule) : rule)),
      };
  }
  return { entries, faults };
}
