import { routeProtocol } from '../network/interface-names.ts';
import type { Commands } from '../network/ip-batch.ts';
import type { KernelPlan, OverlayRoute, RoutingRule } from './kernel-plan.ts';
import { type OverlayNames, rulePriorities, type Tunnel } from './overlay-names.ts';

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
  readonly fwmark?: string;
  readonly fwmask?: string;
  readonly goto?: number;
  readonly nop?: null;
}

interface ListedSettings {
  readonly interface: string;
  readonly rp_filter?: string;
}

/** systemd-networkd deletes the rules of other programs, unless they have this protocol. */
const ruleProtocol = 'kernel';
/** Commands use numbers: in a batch, `ip` reads a repeated name as the last number that it has parsed. */
const numbers: Readonly<Record<string, number>> = { kernel: 2, main: 254 };

/** The overlay's objects as the kernel lists them. */
export interface KernelListing {
  readonly routes: readonly ListedRoute[];
  readonly rules: readonly ListedRule[];
  /** The rules that a node of another cluster on this machine may need too. */
  readonly sharedRules: readonly ListedRule[];
  /** The devices whose reverse-path filter is not loose. */
  readonly filteringDevices: readonly string[];
}

export async function listRouting(commands: Commands, names: OverlayNames): Promise<KernelListing> {
  const queries = `route show table all proto ${routeProtocol}\nrule show\nnetconf show\n`;
  const printed = await commands.run('ip', ['-json', '-details', '-4', '-batch', '-'], queries);
  const [routes = [], rules = [], settings = []] = printed
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line) as unknown[]);
  const tables = new Set(Object.values(names.tables).map(String));
  // Earlier releases gave their rules the protocol of the routes, and used the main table instead of a jump.
  const allRules = (rules as ListedRule[]).filter(
    (rule) =>
      rule.protocol === String(routeProtocol) ||
      (rule.protocol === ruleProtocol && Object.values<number>(rulePriorities).includes(rule.priority)),
  );
  const isOwn = ({ table = '' }: ListedRule) => tables.has(table);
  const isCommon = (rule: ListedRule) => rule.table === 'main' || rule.goto === rulePriorities.end || 'nop' in rule;
  const hasForeignRules = allRules.some((rule) => !isOwn(rule) && !isCommon(rule));
  const devices = new Set(Object.values(names.devices));
  return {
    routes: (routes as ListedRoute[]).filter(({ table = '' }) => tables.has(table)),
    rules: allRules.filter((rule) => isOwn(rule) || (isCommon(rule) && !hasForeignRules)),
    sharedRules: hasForeignRules ? allRules.filter(isCommon) : [],
    filteringDevices: (settings as ListedSettings[]).flatMap(({ interface: name, rp_filter: filter }) =>
      devices.has(name) && filter !== 'loose' ? name : [],
    ),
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
  const rules = new Set(listing.rules.map(listedRuleKey));
  const shared = new Set(listing.sharedRules.map(listedRuleKey));
  const ruleLines = plan.rules.flatMap((rule) => {
    const key = ruleKey(rule, actionOf(names, rule), ruleProtocol);
    return rules.delete(key) || shared.has(key) ? [] : [`rule add ${key} ${rule.selector ?? ''}`];
  });
  // Additions come before deletions, so that no packet finds a rule missing.
  return [
    ...routeLines,
    ...ruleLines,
    ...[...rules].map((key) => `rule delete ${key}`),
    ...[...present.keys()].map((key) => `route delete ${key}`),
  ];
}

function actionOf({ tables }: OverlayNames, { target }: RoutingRule): string {
  if (target === 'end') return 'nop';
  return target === 'host' ? `goto ${rulePriorities.end}` : `table ${tables[target]}`;
}

function listedRuleKey({
  priority,
  src = 'all',
  srclen,
  fwmark,
  fwmask,
  table,
  goto,
  protocol = '',
}: ListedRule): string {
  const from = srclen === undefined ? src : `${src}/${srclen}`;
  const jump = goto === undefined ? 'nop' : `goto ${goto}`;
  const mark = fwmark === undefined ? {} : { mark: `${fwmark}/${fwmask ?? '0xffffffff'}` };
  return ruleKey(
    { priority, from, ...mark },
    table === undefined ? jump : `table ${numbers[table] ?? table}`,
    protocol,
  );
}

function ruleKey(
  { priority, from = 'all', mark }: Omit<RoutingRule, 'target'>,
  action: string,
  protocol: string,
): string {
  return `priority ${priority} from ${from}${mark === undefined ? '' : ` fwmark ${mark}`} ${action} protocol ${numbers[protocol] ?? protocol}`;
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
