import type { ExternalAuth } from '@berth/api';
import { type AuthUrl, parseAuthUrl } from './auth-url.ts';
import { hexOf, literal, word } from './config-text.ts';
import type { ConfigWriter } from './config-writer.ts';
import type { ProxySettings } from './proxy-settings.ts';

/** Sends the request's headers to the `auth` frontend, so that HAProxy itself does DNS, TLS and HTTP parsing. */
export const authScript: string = `
local skipped = {
  ["content-length"] = true, ["transfer-encoding"] = true, ["connection"] = true, ["upgrade"] = true,
  ["expect"] = true, ["te"] = true, ["x-berth-auth"] = true,
}

core.register_action("authenticate", { "http-req" }, function(txn, socket_name, backend)
  local lines = { "GET / HTTP/1.1", "connection: close", "x-berth-auth: " .. backend }
  for name, values in pairs(txn.http:req_get_headers()) do
    if not skipped[name] then
      for index = 0, #values do lines[#lines + 1] = name .. ": " .. values[index] end
    end
  end
  local copied = {}
  for name in (txn:get_var("txn.auth_headers") or ""):gmatch("%S+") do
    copied[name] = true
    txn.http:req_del_header(name)
  end
  local socket = core.tcp()
  socket:settimeout(15)
  if not socket:connect(socket_name) then return end
  socket:send(table.concat(lines, "\\r\\n") .. "\\r\\n\\r\\n")
  local status = tonumber((socket:receive("*l") or ""):match("^HTTP/1%.%d (%d%d%d)"))
  while status do
    local line = socket:receive("*l")
    if line == nil then break end
    if line == "" then
      txn:set_var("txn.auth_status", status)
      break
    end
    local name, value = line:match("^([^:]+): *(.*)$")
    if copied[name] and status < 300 then txn.http:req_add_header(name, value) end
    if name == "www-authenticate" then txn:set_var("txn.auth_challenge", value) end
  end
  socket:close()
end, 2)
`;

/** Marks an authentication request. A client that sends it only makes its own request fail. */
const subrequestHeader = 'x-berth-auth-request';

/** The variables of nginx that sign-in URLs commonly contain. */
const variables: Readonly<Record<string, string>> = {
  $host: '%[var(txn.host)]',
  $http_host: '%[req.fhdr(host)]',
  $best_http_host: '%[req.fhdr(host)]',
  $scheme: '%[req.fhdr(x-forwarded-proto)]',
  $request_uri: '%[pathq]',
  $escaped_request_uri: '%[pathq,url_enc]',
};

function withVariables(text: string): string {
  return text
    .split(/(\$[a-z_]+)/)
    .filter((part) => part !== '')
    .map((part) => (Object.hasOwn(variables, part) ? variables[part] : literal(part)))
    .join('');
}

function isService({ host }: AuthUrl, { clusterDomain }: ProxySettings): boolean {
  return host.endsWith('.svc') || host.endsWith(`.svc.${clusterDomain}`);
}

/** Why this machine cannot authenticate requests in this way. */
export function authFault(auth: ExternalAuth, settings: ProxySettings): string | undefined {
  const url = parseAuthUrl(auth.url);
  if (!settings.hasLua) return 'external authentication needs an haproxy that was built with Lua';
  if (url?.isTls === true && !isService(url, settings) && settings.systemCaFile === undefined)
    return 'an https authentication URL needs the package ca-certificates on the node';
  return undefined;
}

/** The rules of a route's backend. A request passes only with a 2xx status, so every failure denies it. */
export function authRules(
  { signInUrl, responseHeaders = [] }: ExternalAuth,
  socket: string,
  backend: string,
): string[] {
  const isDenied = '{ var(txn.auth_status) -m int 401 }';
  const names = responseHeaders.join(' ').toLowerCase();
  const returnTo = /[?&]rd=/.test(signInUrl ?? '')
    ? ''
    : `${literal(signInUrl?.includes('?') ? '&rd=' : '?rd=')}%[req.fhdr(x-original-url),url_enc]`;
  return [
    // An authentication URL that leads back to a protected route would otherwise start requests without end.
    `http-request deny deny_status 500 if { req.fhdr(${subrequestHeader}) -m found }`,
    'http-request set-header x-original-url %[req.fhdr(x-forwarded-proto)]://%[req.fhdr(host)]%[pathq]',
    'http-request set-header x-original-method %[method]',
    'http-request set-header x-forwarded-method %[method]',
    'http-request set-header x-forwarded-uri %[pathq]',
    ...(names === '' ? [] : [`http-request set-var(txn.auth_headers) bin(${hexOf(names)})`]),
    `http-request lua.authenticate ${socket} ${backend}`,
    signInUrl === undefined || signInUrl === ''
      ? `http-request return status 401 hdr www-authenticate %[var(txn.auth_challenge)] if ${isDenied}`
      : `http-request redirect location ${withVariables(signInUrl)}${returnTo} code 302 if ${isDenied}`,
    'http-request deny deny_status 403 if { var(txn.auth_status) -m int 403 }',
    'http-request deny deny_status 500 unless { var(txn.auth_status) -m int 200:299 }',
  ];
}

/** Writes the backend that reaches the authentication server, and returns its name. */
export function writeAuthBackend(out: ConfigWriter, key: string, auth: ExternalAuth, settings: ProxySettings): string {
  const name = out.name('auth');
  const url = parseAuthUrl(auth.url);
  if (url === undefined) throw new Error(`the authentication URL of ${key} was not checked`);
  const { host, port, authority, path, isTls } = url;
  const fullName = host.endsWith('.svc') ? `${host}.${settings.clusterDomain}` : host;
  // Services rarely have a certificate from a public CA.
  const verification = isService(url, settings) ? 'none' : `required ca-file ${word(settings.systemCaFile ?? '')}`;
  const lines = [
    'timeout server 10s',
    /^[\d.]+$/.test(host)
      ? `http-request set-var(txn.address) ipv4(${host})`
      : `http-request do-resolve(txn.address,cluster,ipv4) str(${fullName})`,
    'http-request deny deny_status 502 unless { var(txn.address) -m found }',
    // Cloud providers serve a machine's credentials at link-local addresses.
    'http-request deny deny_status 502 if { var(txn.address) -m ip 0.0.0.0/8 169.254.0.0/16 }',
    'http-request set-dst var(txn.address)',
    `http-request set-uri ${withVariables(path).replaceAll('%[pathq', '%[req.fhdr(x-forwarded-uri)')}`,
    `http-request set-header host ${authority}`,
    'http-request del-header x-berth-auth',
    `http-request set-header ${subrequestHeader} 1`,
    `server resolved 0.0.0.0:${port}${isTls ? ` ssl sni str(${host}) verify ${verification}` : ''}`,
  ];
  out.section(`backend ${name}`, lines, key);
  return name;
}

export function writeAuthFrontend(out: ConfigWriter, socket: string, { nameServer }: ProxySettings): void {
  out.section('resolvers cluster', [`nameserver node ${nameServer}`, 'accepted_payload_size 4096', 'hold valid 10s']);
  out.section('frontend auth', [
    `bind ${socket}`,
    'http-request set-var(txn.route) req.fhdr(x-berth-auth)',
    'http-request set-var(txn.host) req.fhdr(host),field(1,:)',
    'use_backend %[var(txn.route)]',
  ]);
}
