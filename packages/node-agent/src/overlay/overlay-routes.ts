import { routeProtocol } from '../network/interface-names.ts';
import type { Commands } from '../network/ip-batch.ts';
import type { KernelPlan, OverlayRoute, RoutingRule } from './kernel-plan.ts';
import type { OverlayNames, Tunnel } from './overlay-names.ts';

interface ListedRoute {
  readonly type?: string;
  readonly dst: string;
  readonly table?: string;
  readonly dev?: string;
  readonly gateway?: string;
  readonly metric?: number;
  readonly metrics?: readonly { readonly mtu?: number }[];
}

interface ListedRule {
  readonly priority: number;
  readonly table?: string;
  readonly protocol?: string;
  readonly src?: string;
  readonly srclen?: number;
}

/** The overlay's objects as the kernel lists them. */
export interface KernelListing {
  readonly routes: readonly ListedRoute[];
  readonly rules: readonly ListedRule[];
}

export async function listRouting(commands: Commands, names: OverlayNames): Promise<KernelListing> {
  const queries = `route show table all proto ${routeProtocol}\nrule show\n`;
  const printed = await commands.run('ip', ['-json', '-details', '-4', '-batch', '-'], queries);
  const [routes = [], rules = []] = printed
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line) as unknown[]);
  const tables = new Set(Object.values(names.tables).map(String));
  const allRules = (rules as ListedRule[]).filter(({ protocol }) => protocol === String(routeProtocol));
  // Rules that lead to the main table are this node's only if it has rules of its own beside them.
  const hasForeignRules = allRules.some(({ table = '' }) => table !== 'main' && !tables.has(table));
  return {
    routes: (routes as ListedRoute[]).filter(({ table = '' }) => tables.has(table)),
    rules: allRules.filter(({ table = '' }) => tables.has(table) || (table === 'main' && !hasForeignRules)),
  };
}

/** The commands that turn the listed routes and rules into the planned ones. Routes through missing devices are left out. */
export function routingChange(
  names: OverlayNames,
  listing: KernelListing,
  plan: Pick<KernelPlan, 'routes' | 'rules' | 'gateway'>,
  devices: ReadonlySet<Tunnel>,
): readonly string[] {
  const present = new Map(listing.routes.map((route) => [routeKey(route.dst, route.table, route.metric), route]));
  const routeLines = plan.routes.flatMap((route) => {
    if (route.tunnel !== undefined && !devices.has(route.tunnel)) return [];
    const key = routeKey(route.destination, names.tables[route.table], route.metric);
    const listed = present.get(key);
    present.delete(key);
    if (listed !== undefined && isSameRoute(names, listed, route)) return [];
    return [`route replace ${route.type} ${key} proto ${routeProtocol}${nextHop(names, route, plan.gateway)}`];
  });
  const tableOf = ({ table }: RoutingRule) => (table === 'main' ? table : names.tables[table]);
  const ruleKey = (priority: number, from = 'all', table: string | number = '') =>
    `priority ${priority} from ${from} table ${table} protocol ${routeProtocol}`;
  const rules = new Set(
    listing.rules.map(({ priority, src, srclen, table }) =>
      ruleKey(priority, srclen === undefined ? src : `${src}/${srclen}`, table),
    ),
  );
  const ruleLines = plan.rules.flatMap((rule) => {
    const key = ruleKey(rule.priority, rule.from, tableOf(rule));
    return rules.delete(key) ? [] : [`rule add ${key} ${rule.selector ?? ''}`];
  });
  return [
    ...routeLines,
    ...ruleLines,
    ...[...rules].map((key) => `rule delete ${key}`),
    ...[...present.keys()].map((key) => `route delete ${key}`),
  ];
}

function routeKey(destination: string, table: string | number = '', metric = 0): string {
  return `${destination} table ${table} metric ${metric}`;
}

function isSameRoute(
  { devices }: OverlayNames,
  listed: ListedRoute,
  { type, tunnel, via, mtu }: OverlayRoute,
): boolean {
  if ((listed.type ?? 'unicast') !== type) return false;
  return (
    tunnel === undefined ||
    (listed.dev === devices[tunnel] && listed.gateway === via && listed.metrics?.[0]?.mtu === mtu)
  );
}

/** Kernels before 5.14 apply a route's MTU to forwarded packets only if it is locked. */
function nextHop({ devices }: OverlayNames, { tunnel, via, mtu }: OverlayRoute, gateway: string): string {
  if (tunnel === undefined) return '';
  const through = via === undefined ? '' : ` via ${via} onlink`;
  return ` dev ${devices[tunnel]}${through} src ${gateway}${mtu === undefined ? '' : ` mtu lock ${mtu}`}`;
}
