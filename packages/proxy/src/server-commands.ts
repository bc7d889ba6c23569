import { canarySuffix, type PlannedServer, serverText, weightOf } from './backend-servers.ts';
import type { PlannedBackend } from './backends.ts';
import { isSuccessor } from './held-requests.ts';
import type { ProxyPlan } from './proxy-plan.ts';
import type { StatRow } from './server-stats.ts';

/**
 * The runtime commands that give a running proxy the plan's endpoints and weights. Empty if it has them. Requests arrive
 * between the commands, so their order leaves no backend empty, and raises the share of a canary last. A disabled server
 * finishes its open requests.
 */
export function serverCommands({ backends }: ProxyPlan, rows: readonly StatRow[]): string[] {
  const running = new Map(rows.map((row) => [`${row.backend}/${row.server}`, row]));
  const [first, last]: [string[], string[]] = [[], []];
  for (const [backend, planned] of backends) {
    const hasStable = planned.servers.values().some(({ share }) => share === undefined);
    for (const [name, server] of planned.servers) {
      const row = running.get(`${backend}/${name}`);
      const isLowered = row?.isDisabled === false && weightOf(server, planned.ids?.get(name)) < (row.weight ?? 0);
      const raisesCanary = hasStable && (server.share === undefined ? isLowered : !isLowered);
      (raisesCanary ? last : first).push(...changeCommands({ backend, name }, planned, server, row));
    }
  }
  const removed = unwanted({ backends }, rows).filter(({ isDisabled }) => !isDisabled);
  removed.sort((a, b) => Number(b.server?.endsWith(canarySuffix)) - Number(a.server?.endsWith(canarySuffix)));
  return [...first, ...removed.map(({ backend, server }) => `disable server ${backend}/${server}`), ...last];
}

function changeCommands(
  { backend, name }: { readonly backend: string; readonly name: string },
  { hasCookie, ids, serverOptions }: PlannedBackend,
  server: PlannedServer,
  row: StatRow | undefined,
): string[] {
  // No command adds the rule of a preview.
  if (row === undefined && server.header !== undefined) return [];
  const id = `${backend}/${name}`;
  const weight = weightOf(server, ids?.get(name));
  const weighted = (row?.weight ?? weight) === weight ? [] : [`set weight ${id} ${weight}`];
  if (row?.isDisabled === false) return weighted;
  return [
    ...(row === undefined ? [`add server ${id} ${serverText(server, ids?.get(name))} ${serverOptions}`] : weighted),
    // Computes the cookie of the new server.
    ...(hasCookie === true ? [`enable dynamic-cookie backend ${backend}`] : []),
    ...(server.tier === 'preferred' ? [`enable health ${id}`] : []),
    `enable server ${id}`,
  ];
}

/** Whether the running proxy has a server for each preview header. Otherwise it needs a reload. */
export function hasPreviews({ backends }: ProxyPlan, rows: readonly StatRow[]): boolean {
  const running = new Set(rows.map(({ backend, server }) => `${backend}/${server}`));
  return [...backends].every(([backend, { servers }]) => {
    const previews = [...servers].filter(([, { header }]) => header !== undefined);
    const byHeader = Map.groupBy(previews, ([, { preview }]) => preview);
    return byHeader.values().every((own) => own.some(([name]) => running.has(`${backend}/${name}`)));
  });
}

/** The servers, as `BACKEND/SERVER`, that the plan removes from backends which can hold requests. */
export function drainedServers(plan: ProxyPlan, rows: readonly StatRow[]): ReadonlySet<string> {
  const enabled = rows.filter(({ backend, isDisabled }) => !isDisabled && plan.holding.has(backend));
  return new Set(unwanted(plan, enabled).map(({ backend, server }) => `${backend}/${server}`));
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
    if (server === undefined || isSuccessor(server)) return false;
    return planned?.service !== undefined && !planned.servers.has(server);
  });
}
