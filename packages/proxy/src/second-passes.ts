import type { ProxyRoute } from '@berth/api';
import type { ConfigWriter } from './config-writer.ts';
import { chosenBackend, isSet } from './filter-context.ts';
import { countsBodies, type ProxySettings } from './proxy-settings.ts';
import { outcomeReadRules, outcomeReportRule } from './request-log.ts';
import { keptPathRule } from './url-rules.ts';

// Some requests pass an HTTP frontend a second time, through one of its internal sockets.

/** Gives the second pass the server name of the client's TLS connection. */
export const sniHeader = 'x-berth-server-name';
/** The request has come through a socket to which clients connect: 1 for IPv4, and 4 for IPv6. */
export const isFirstPass = '{ so_id 1 4 }';
/** The request has come through the socket at which the proxy counts its body. */
export const isCounted = '{ so_id 3 }';
const limitHeader = 'x-berth-body-max';

/**
 * A filter stops a body at its limit. Before version 2.6.17, filters crash in a Lua state that threads share, and a
 * stream cannot use both kinds of state. The filter therefore has a frontend of its own, and a state for each thread.
 */
export const bodyScript: string = `
local Limit = { id = "body limit", flags = filter.FLT_CFG_FL_HTX }
Limit.__index = Limit

function Limit:new() return setmetatable({}, Limit) end

function Limit:http_headers(txn, message)
  if message:is_resp() then return end
  self.left = txn:get_var("txn.max")
  filter.register_data_filter(self, message.channel)
end

-- An error aborts the request with status 400. After "txn:done" or a negative result, the data would still be passed on.
function Limit:http_payload(txn, message)
  self.left = self.left - #(message:body() or "")
  if self.left >= 0 then return end
  txn:set_var("txn.exceeded", 1)
  error("the body exceeds its limit")
end

core.register_filter("limit_body", Limit, function(class) return class end)
`;

export interface PassInput {
  readonly listenPort: number;
  /** The routes of the frontend, by the names of their backends. */
  readonly routes: ReadonlyMap<string, ProxyRoute>;
}

/** The lines that a second pass adds to the frontend. */
export interface PassLines {
  readonly binds: readonly string[];
  readonly rules: readonly string[];
  readonly choices: readonly string[];
}

const noLines: PassLines = { binds: [], rules: [], choices: [] };

/** Undo what the first pass has changed. They do nothing for a request that an old worker passes on at once. */
const returnRules = [keptPathRule(), `http-request set-header ${sniHeader} %[var(txn.host)] if ${isSet('host')}`];

const keepsVersion = [
  'method GET HEAD',
  'req.hdr(content-length) -m found',
  'req.hdr(content-type) -m beg application/grpc',
];

/**
 * Chooses the HTTP version of a second pass. HAProxy 2.6.12 ends an aborted HTTP/2 request like a complete one, so a body
 * without a declared length goes on in HTTP/1. gRPC needs HTTP/2, and its messages declare their lengths.
 */
export const versionRules: readonly string[] = [
  'set-var(txn.version) fc_http_major',
  `set-var(txn.version) int(1) unless { ${keepsVersion.join(' } || { ')} }`,
];

/** Writes the backends `NAME-h1` and `NAME-h2`, which keep the client's address. */
function writeInternal(out: ConfigWriter, name: string, rules: readonly string[]): string {
  const socket = `abns@berth-${name}`;
  for (const [version, options] of [
    ['1', ''],
    ['2', ' proto h2'],
  ])
    out.section(`backend ${name}-h${version}`, [
      // The timeout of the route applies in the second pass.
      'timeout server 24d',
      'http-reuse never',
      ...rules,
      `server internal ${socket} send-proxy-v2${options}`,
    ]);
  return socket;
}

/** Returns the `bind` line for the requests of old workers and of other frontends. */
export function writeSuccessor(out: ConfigWriter, listenPort: number): string {
  return `bind ${writeInternal(out, `http-${listenPort}`, returnRules)} accept-proxy id 2`;
}

/**
 * After a reload, the old worker still has client connections, but its routes and endpoints are no longer updated. So
 * it passes their requests to the new worker.
 */
export function handoverRules(listenPort: number): string[] {
  return [
    ...versionRules,
    `set-var(txn.route) str(http-${listenPort}-h1) if { stopping }`,
    'acl handed_over var(txn.route) -m found',
    ...keepsVersion.map((criterion) => `acl keeps_version ${criterion}`),
    `set-var(txn.route) str(http-${listenPort}-h2) if handed_over { fc_http_major 2 } keeps_version`,
    `set-header ${sniHeader} %[ssl_fc_sni] if handed_over ${isFirstPass}`,
    'allow if handed_over',
  ].map((line) => (line.startsWith('acl') ? line : `http-request ${line}`));
}

/** Sends the bodies without a declared length through the filter, if their route has a limit. */
export function writeBodyCount(
  out: ConfigWriter,
  { listenPort, routes }: PassInput,
  settings: ProxySettings,
): PassLines {
  const limits = [...routes].flatMap(([backend, route]) => {
    const own = (route.filters ?? []).flatMap((filter) => (filter.type === 'bodyLimit' && filter.bytesMax) || []);
    return own.length === 0 ? [] : [[backend, `${Math.min(...own)}`] as const];
  });
  if (limits.length === 0 || !countsBodies(settings)) return noLines;
  const limit = `${chosenBackend},map_str(${out.map(limits)})`;
  const [before, after] = [`count-${listenPort}`, `counted-${listenPort}`];
  const entry = writeInternal(out, before, [
    ...returnRules,
    `http-request set-header ${limitHeader} %[${limit}]`,
    ...outcomeReadRules(),
  ]);
  const exit = writeInternal(out, after, []);
  out.section(`frontend ${before}`, [
    `bind ${entry} accept-proxy`,
    'filter lua.limit_body',
    `http-request set-var(txn.max) req.hdr_val(${limitHeader})`,
    `http-request del-header ${limitHeader}`,
    'http-error status 400 content-type text/plain string "The request body is too large or malformed.\\n"',
    `http-after-response set-status 413 if ${isSet('exceeded')}`,
    `use_backend ${after}-h%[fc_http_major]`,
  ]);
  const choice = `use_backend ${before}-h%[var(txn.version)] if !${isCounted} !{ req.hdr(content-length) -m found }`;
  return {
    binds: [`bind ${exit} accept-proxy id 3`],
    // Only the first pass knows whether the filter has refused the body, so it logs the request.
    rules: settings.logsRequests
      ? [`http-request set-log-level silent if ${isCounted}`, outcomeReportRule(isCounted)]
      : [],
    // In HTTP/2, no header shows whether a body follows. The route itself refuses one in a GET or HEAD request.
    choices: ['{ req.hdr(transfer-encoding) -m found }', '{ fc_http_major 2 } !METH_GET'].map(
      (hasBody) => `${choice} ${hasBody} { ${limit} -m found }`,
    ),
  };
}

/**
 * If a trusted proxy has received a request by HTTPS, a redirect to HTTPS would repeat its URL. The request goes to the
 * listener that the redirect names instead. `httpsPorts` has the listen ports of the Gateway's HTTPS frontends.
 */
export function redirectChoices(
  out: ConfigWriter,
  { routes }: PassInput,
  httpsPorts: ReadonlyMap<number, number>,
): string[] {
  const pairs = [...routes].flatMap(([backend, { action, source }]) => {
    // The redirect of an Ingress has this condition itself.
    if (source.kind === 'Ingress' || action.type !== 'redirect') return [];
    if (action.scheme !== 'https' || action.path !== undefined) return [];
    const listenPort = httpsPorts.get(action.port ?? 443);
    return [1, 2].map((version) => {
      const target = listenPort === undefined ? 'unmatched' : `http-${listenPort}-h${version}`;
      return [`${version}:${backend}:${action.host ?? ''}`, target] as const;
    });
  });
  if (pairs.length === 0) return [];
  const map = out.map(pairs);
  return ['', ',txn.host'].map((host) => {
    const target = `var(txn.version),concat(:,txn.route),field(1,@),concat(:${host}),map_str(${map})`;
    return `use_backend %[${target}] if { var(txn.scheme) -m str https } { ${target} -m found }`;
  });
}
