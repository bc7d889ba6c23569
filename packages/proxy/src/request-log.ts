// The configuration with which HAProxy writes one line for each request. `request-lines.ts` reads the lines.
import type { ProxyRoute, ProxyRule, RouteSource } from '@berth/api';
import type { RequestReason } from '@berth/api/requests';
import type { ConfigWriter } from './config-writer.ts';
import { chosenBackend, when } from './filter-context.ts';
import type { ProxySettings } from './proxy-settings.ts';

/** The file descriptor to which the workers append their lines. They inherit it from the master. */
export const requestLogDescriptor = 9;

/** Begins each line, so that a line whose write was cut short spoils only itself and the next. */
export const formatVersion = '1';
const outcomeHeader = 'x-berth-outcome';
/** The server, its time until the response or -1, and the last step that could refuse. Those of a later pass follow. */
const outcome = ['%s', '%Tr', '%[var(txn.reason)]', '%[var(txn.outcome)]'];

/** The rule before rules that may answer a request. If one does, this is the reason in the log. */
export function reasonRules(
  { logsRequests }: Pick<ProxySettings, 'logsRequests'>,
  reason: RequestReason | undefined,
  ...conditions: readonly string[]
): string[] {
  return logsRequests && reason ? [`http-request set-var(txn.reason) str(${reason})${when(...conditions)}`] : [];
}

/** For a first pass: takes over the outcome that a later pass reports. */
export function outcomeReadRules(...conditions: readonly string[]): string[] {
  return [`set-var(txn.outcome) res.fhdr(${outcomeHeader})`, `del-header ${outcomeHeader}`].map(
    (action) => `http-after-response ${action}${when(...conditions)}`,
  );
}

/** For a later pass, which writes no line of its own. */
export function outcomeReportRule(condition: string): string {
  return `http-after-response set-header ${outcomeHeader} ${outcome.join()} if ${condition}`;
}

interface LoggedFrontend {
  readonly backends: {
    readonly planned: ReadonlyMap<string, { readonly service?: { readonly name: string } | undefined }>;
    sourceOf(routeKey: string): RouteSource | undefined;
  };
  /** The routes that can be chosen, by the names of their backends. */
  readonly routes: ReadonlyMap<string, ProxyRoute>;
  /** `value` is that of `txn.vhost`. */
  readonly hosts: readonly { readonly value: string; readonly rules: readonly ProxyRule[] }[];
  readonly hasTrustedProxies: boolean;
}

/** A line names its route in full, so that it can be read without the configuration that wrote it. */
function routeText({ kind, name, namespace }: RouteSource, service = ''): string {
  return [namespace, kind, name, service].map((part) => `${part}`.replaceAll(/[^\w.-]/g, '_')).join('/');
}

/** A request without a route belongs to the host's most general one, unless namespaces share the host. */
function ownerText(sources: readonly (RouteSource | undefined)[]): string {
  const last = sources.at(-1);
  return last && sources.every((each) => each?.namespace === last.namespace) ? routeText(last) : 'shared';
}

/** The lines of an HTTP frontend that log its requests. They must precede its rules. */
export function logLines(out: ConfigWriter, frontend: LoggedFrontend): string[] {
  const { backends, hasTrustedProxies, hosts } = frontend;
  const routes = out.map(
    [...frontend.routes].map(([name, { source }]) => [
      name,
      routeText(source, backends.planned.get(name)?.service?.name),
    ]),
  );
  const owners = out.map(
    hosts.map(({ rules, value }) => [value, ownerText(rules.map(({ route }) => backends.sourceOf(route)))]),
  );
  const fields = [
    formatVersion,
    '%pid/%f',
    '%lc',
    '%[date(0,ms)]',
    `%[${chosenBackend},map_str(${routes})]`,
    `%[var(txn.vhost),map_str(${owners})]`,
    '%b',
    ...['%ST', '%B', '%Ta', '%Td', '%ts', ...outcome],
    '%[var(txn.personal)]',
    hasTrustedProxies ? '%[var(txn.client)],%ci' : '%ci',
    '%HM',
    '%[var(txn.host),bytes(0,253),json]',
    // HAProxy cuts the query off, and escapes control characters.
    '%HPO',
  ];
  const isPersonal = ['query', 'req.fhdr(cookie)', 'req.fhdr(authorization)'].map((each) => `{ ${each} -m found }`);
  return [
    // HAProxy reads the format when `default-path` no longer applies, so an ACL loads the maps.
    ...[routes, owners].map((map) => `acl logged str(),map_str(${map}) -m found`),
    `log fd@${requestLogDescriptor} len 8192 format raw local0 info`,
    `log-format ${fields.join('\\t')}`,
    'option dontlognull',
    `http-request set-var(txn.personal) int(1) if ${isPersonal.join(' || ')}`,
  ];
}
