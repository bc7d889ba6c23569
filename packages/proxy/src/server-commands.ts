import { serverText } from './backend-servers.ts';
import type { ProxyPlan } from './proxy-plan.ts';
import type { StatRow } from './server-stats.ts';

/**
 * The runtime commands that give a running proxy the plan's endpoints. Empty if it has them. New servers are enabled
 * before old ones are disabled, and a disabled server finishes its open requests.
 */
export function serverCommands({ backends }: ProxyPlan, rows: readonly StatRow[]): string[] {
  const running = new Map(rows.map((row) => [`${row.backend}/${row.server}`, row]));
  const added = [...backends].flatMap(([backend, { servers, serverOptions, ids, hasCookie }]) =>
    [...servers].flatMap(([name, endpoint]) => {
      const id = `${backend}/${name}`;
      const row = running.get(id);
      if (row?.isDisabled === false) return [];
      return [
        ...(row === undefined ? [`add server ${id} ${serverText(endpoint, ids?.get(name))} ${serverOptions}`] : []),
        // Computes the cookie of the new server.
        ...(hasCookie === true ? [`enable dynamic-cookie backend ${backend}`] : []),
        ...(endpoint.tier === 'preferred' ? [`enable health ${id}`] : []),
        `enable server ${id}`,
      ];
    }),
  );
  const removed = unwanted({ backends }, rows).filter(({ isDisabled }) => !isDisabled);
  return [...added, ...removed.map(({ backend, server }) => `disable server ${backend}/${server}`)];
}

/** Deletes the disabled servers that have no requests left. HAProxy refuses while one has idle connections. */
export function deletionCommands(plan: ProxyPlan, rows: readonly StatRow[]): string[] {
  return unwanted(plan, rows)
    .filter(({ isDisabled, openRequests }) => isDisabled && openRequests === 0)
    .map(({ backend, server }) => `del server ${backend}/${server}`);
}

function unwanted({ backends }: Pick<ProxyPlan, 'backends'>, rows: readonly StatRow[]): StatRow[] {
  return rows.filter(({ backend, server }) => {
    const planned = backends.get(backend);
    return server !== undefined && planned?.service !== undefined && !planned.servers.has(server);
  });
}
