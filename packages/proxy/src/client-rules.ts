import type { ProxyFrontend } from '@berth/api';
import { namedFetch } from './config-text.ts';
import type { ConfigWriter } from './config-writer.ts';
import { inRanges, isSet } from './filter-context.ts';
import { isFirstPass } from './second-passes.ts';

/** Marks an authentication request with its namespace. A client that sends it only makes its own request fail. */
export const subrequestHeader = 'x-berth-auth-request';

/** A request that passed more trusted proxies than this gets 400. */
const hopsMax = 8;
const isFromClient = '{ var(txn.asker) -m str client }';

/** Sets the variables that describe the client, and refuses the clients that the frontend does not admit. */
export function clientRules(out: ConfigWriter, frontend: ProxyFrontend): string[] {
  const { protocol, port, allowSources, trustedProxies = [] } = frontend;
  const scheme = protocol === 'tls' ? 'https' : 'http';
  // Only a trusted proxy changes these values. Without one, a plain route needs none of the variables.
  const forwarded =
    trustedProxies.length === 0
      ? { client: '%[src]', scheme, port }
      : { client: '%[var(txn.client)]', scheme: '%[var(txn.scheme)]', port: '%[var(txn.port)]' };
  return [
    'set-var(txn.asker) str(client)',
    `set-var(txn.asker) req.fhdr(${subrequestHeader})`,
    'set-var(txn.client) src',
    `set-var(txn.scheme) str(${scheme})`,
    `set-var(txn.port) str(${port})`,
    ...trustedProxyActions(out, frontend),
    // Limits count an IPv6 client by its /64, in which it can choose any address. The exceptions embed IPv4 addresses.
    'set-var(txn.counted) var(txn.client)',
    'set-var(txn.counted) var(txn.client),ipmask(32,64) unless { var(txn.client) -m ip ::/64 64:ff9b::/96 }',
    ...(allowSources === undefined
      ? []
      : [`deny deny_status 403 unless ${inRanges(out, 'var(txn.client)', allowSources)} ${isFromClient}`]),
    // What a client claims about earlier proxies is dropped.
    ...(trustedProxies.length === 0 ? [] : ['del-header x-forwarded- -m beg', 'del-header x-real-ip']),
    // One search spares most requests the rules that compare each name.
    "set-var(txn.odd_names) bool(1) if { req.hdr_names -m reg '[_.]|forwarded|proxy|real-ip|x-berth' }",
    `del-header '^(forwarded$|proxy$|x[-_.](forwarded[-_.]|real[-_.]ip$|request[_.]id$)|x[_.]request-id$)' -m reg if ${isSet('odd_names')}`,
    `add-header x-forwarded-for ${forwarded.client}`,
    `add-header x-forwarded-proto ${forwarded.scheme}`,
    `add-header x-forwarded-port ${forwarded.port}`,
    'add-header x-forwarded-host %[req.fhdr(host)]',
    'add-header x-real-ip %[req.fhdr(x-forwarded-for)]',
    // The hash costs less than a regular expression that removes the hyphens.
    'set-header x-request-id %[uuid,sha1,bytes(0,16),hex,lower] unless { req.fhdr(x-request-id) -m len gt 0 }',
  ].map((action) => `http-request ${action}`);
}

/** Each proxy appends the address of its peer, so the client is the last address that is not a trusted proxy. */
function trustedProxyActions(out: ConfigWriter, frontend: ProxyFrontend): string[] {
  const { trustedProxies = [], clientAddressHeader = 'x-forwarded-for', protocol } = frontend;
  if (trustedProxies.length === 0) return [];
  const trusted = isSet('hop');
  const isProxy = inRanges(out, 'var(txn.hop)', trustedProxies);
  const hop = (back: number) => namedFetch('req.hdr', `${clientAddressHeader},-${back}`, ',ltrim([),field(1,])');
  const [scheme, port, names] = protocol === 'tls' ? ['http', 80, 'http ws'] : ['https', 443, 'https wss'];
  const hasOtherScheme = `${trusted} { req.hdr(x-forwarded-proto,-1) -m str -i ${names} }`;
  return [
    `set-var(txn.hop) src if ${inRanges(out, 'src', trustedProxies)} ${isFromClient}`,
    // A quotation mark would hide the commas after it.
    `deny deny_status 400 if ${trusted} { ${namedFetch('req.fhdr', clientAddressHeader)} -m sub '"' }`,
    ...Array.from({ length: hopsMax }, (_, at) => `set-var(txn.hop) ${hop(at + 1)} if ${isProxy}`),
    `deny deny_status 400 if ${isProxy} { ${hop(hopsMax + 1)} -m found }`,
    `deny deny_status 400 if ${trusted} !{ var(txn.hop),ipmask(32,128) -m found }`,
    'set-var(txn.client) var(txn.hop),ipmask(32,128)',
    `set-var(txn.scheme) str(${scheme}) if ${hasOtherScheme}`,
    `set-var(txn.port) str(${port}) if ${hasOtherScheme}`,
    `set-var(txn.port) req.hdr(x-forwarded-port,-1) if ${trusted} { req.hdr(x-forwarded-port,-1) -m reg '^[0-9]{1,5}$' }`,
  ];
}

/** For the sockets to which clients connect. */
export function proxyProtocolRules(out: ConfigWriter, { proxyProtocolSources = [] }: ProxyFrontend): string[] {
  if (proxyProtocolSources.length === 0) return [];
  return [`tcp-request connection expect-proxy layer4 if ${isFirstPass} ${inRanges(out, 'src', proxyProtocolSources)}`];
}
