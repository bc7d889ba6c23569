import { podClaims } from '@berth/api';
import type { Workload } from './cluster-state.ts';
import { type Comparison, listed } from './comparison.ts';
import type { ConnectionPair } from './connection-changes.ts';

/** The variables and files whose values come from Secrets. A value that the fork lacks is empty. */
function secretsOf({ config }: Workload): ReadonlyMap<string, string> {
  const known = config.settings.filter(({ isSecret, text }) => isSecret && text !== '');
  return new Map(known.map(({ kind, name, text }) => [`the ${kind} ${name}`, text]));
}

/**
 * A Secret value that a client and its server both have is probably a password. It must change for both, and a server
 * with a claim may have stored the earlier one. The user may have changed that already, so these are warnings.
 */
export function compareSharedSecrets(comparison: Comparison, { before }: ConnectionPair): void {
  const { after } = comparison;
  const calls = before.clients
    .filter((client) => comparison.changes.concerns(client.namespace) && secretsOf(client).size > 0)
    .flatMap((client) => {
      const services = new Set(before.usesOf(client).flatMap(({ obstacle, service }) => (obstacle ? [] : service)));
      const servers = new Set([...services].flatMap((service) => before.state.workloadsBehind(service)));
      return [...servers].filter((server) => server !== client).map((server) => ({ client, server }));
    });
  for (const [server, own] of Map.groupBy(calls, (call) => call.server)) {
    const now = after.workloads.get(server.id);
    if (now === undefined || now.isIdle || now.config.missing.length > 0) continue;
    const clients = own.flatMap(({ client }) => {
      const later = after.workloads.get(client.id);
      if (later === undefined || later.isIdle || later.config.missing.length > 0) return [];
      const [had, has] = [client, later].map((each) => new Set(secretsOf(each).values()));
      return { id: client.id, had, has };
    });
    const values = secretsOf(now);
    for (const [setting, old] of secretsOf(server)) {
      const value = values.get(setting);
      const sharing = clients.filter(({ had }) => had?.has(old));
      if (value === undefined || sharing.length === 0) continue;
      const differing = sharing.filter(({ has }) => !has?.has(value));
      const isStored = value !== old && podClaims(now.template).some(({ isEphemeral }) => !isEphemeral);
      if (differing.length === 0 && !isStored) continue;
      const message =
        differing.length > 0
          ? `${listed(differing.map(({ id }) => id))} will no longer have the Secret value that ${server.id} has in ${setting}`
          : `the Secret value that ${server.id} shares with ${listed(sharing.map(({ id }) => id))} changes in ${setting}; a database keeps its first password in its volume, so change it there too`;
      const id = `secret:${server.id}:${setting.replace(/^the \w+ /, '')}`;
      comparison.add('connectionsAllowed', { id, subject: server.id, message, severity: 'warning' });
    }
  }
}
