import { sameValue } from '@berth/api';
import type { ProxyEndpoints, ProxySectionEntry } from '@berth/api/ingress';
import { serverIds } from './affinity-rules.ts';
import { type ChosenEndpoints, plannedServers } from './backend-servers.ts';
import type { PlannedBackend } from './backends.ts';
import type { ProxyEntries } from './entry-faults.ts';
import type { ProxyPlan } from './proxy-plan.ts';
import { serviceKey } from './route-filters.ts';

/** The backends that differ from the plan for `before`. Undefined if the change needs a new plan. */
export function changedBackends(
  plan: ProxyPlan,
  before: ProxyEntries,
  after: ProxyEntries,
  choose: (entry: ProxyEndpoints) => ChosenEndpoints,
): ProxyPlan['backends'] | undefined {
  const keys = Object.keys(after);
  if (keys.length !== Object.keys(before).length) return undefined;
  const choices = new Map<string, ChosenEndpoints>();
  for (const key of keys) {
    const [was, entry] = [before[key], after[key]];
    if (was === entry || JSON.stringify(was) === JSON.stringify(entry)) continue;
    if (!isPlain(was) || !isPlain(entry) || plan.faults.has(key) || !sameValue(was.service, entry.service))
      return undefined;
    if (was.holds !== entry.holds || was.wakes !== entry.wakes) return undefined;
    choices.set(serviceKey(entry.service), choose(entry));
  }
  const backends = new Map<string, PlannedBackend>();
  for (const [name, backend] of plan.backends) {
    const chosen = backend.service && choices.get(serviceKey(backend.service));
    if (chosen === undefined) continue;
    const servers = plannedServers(chosen, { hasTiers: backend.hasTiers === true });
    backends.set(name, { ...backend, servers, ids: backend.ids && serverIds(servers.keys()) });
  }
  return backends;
}

/** Previews need rules, and not only servers. */
function isPlain(entry: ProxySectionEntry | undefined): entry is ProxyEndpoints {
  return entry?.kind === 'endpoints' && Array.isArray(entry.endpoints) && !entry.previews;
}
