import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { BlockList, connect, isIP } from 'node:net';
import { addAbortSignal, type Duplex } from 'node:stream';
import { BoundedMap } from '@berth/api';
import { CertificateTrust, type TrustSettings } from '@berth/world';

type Environment = Readonly<Record<string, string | undefined>>;

/** Parsing a bundle takes up to tens of milliseconds, so the result is cached. */
const trusts = new BoundedMap<string, CertificateTrust>(256);

export function trustIn(settings: TrustSettings): CertificateTrust {
  const key = JSON.stringify([settings.ca, settings.cert]);
  const trust = trusts.get(key) ?? new CertificateTrust(settings);
  trusts.set(key, trust);
  return trust;
}

/** The PEM text of a `caBundle` field; undefined when it is empty. */
export function bundleText(caBundle = ''): string | undefined {
  return caBundle === '' ? undefined : Buffer.from(caBundle, 'base64').toString();
}

/** A verified TLS connection to the host of an `https` URL, through `HTTPS_PROXY` if that applies. Aborting the signal closes it. */
export async function connectToUrl(
  url: URL,
  ca: string | undefined,
  signal: AbortSignal,
  environment: Environment = process.env,
): Promise<Duplex> {
  const host = hostOf(url);
  const proxy = proxyFor(url, environment);
  const route = proxy === undefined ? { port: portOf(url) } : { socket: await tunnel(proxy, url, signal) };
  const socket = trustIn({ ca }).connect({ ...route, ...named(host) });
  return addAbortSignal(signal, socket);
}

const hostOf = (url: URL): string => url.hostname.replace(/^\[|\]$/g, '');
const portOf = (url: URL): number => Number(url.port || (url.protocol === 'https:' ? 443 : 80));
const named = (host: string): { readonly host: string; readonly servername?: string } =>
  isIP(host) === 0 ? { host, servername: host } : { host };

/** The proxy for a URL by the rules of Go: `HTTPS_PROXY`, unless the host is this machine or matches `NO_PROXY`. */
export function proxyFor(url: URL, environment: Environment): URL | undefined {
  const proxy = environment['HTTPS_PROXY'] || environment['https_proxy'];
  if (!proxy || url.hostname === 'localhost') return undefined;
  const exceptions = `127.0.0.0/8,::1,${environment['NO_PROXY'] || environment['no_proxy'] || ''}`;
  if (exceptions.split(',').some((entry) => isExcepted(url, entry.trim().toLowerCase()))) return undefined;
  const parsed = URL.parse(proxy.includes('://') ? proxy : `http://${proxy}`);
  if (parsed === null || !/^https?:$/.test(parsed.protocol))
    throw new Error('HTTPS_PROXY must be a URL that begins with http:// or https://');
  return parsed;
}

/** An entry is `*`, an address, a CIDR range, a domain with its subdomains or `.domain` for the subdomains alone; all but ranges may have a port. */
function isExcepted(url: URL, entry: string): boolean {
  if (entry === '*') return true;
  const host = hostOf(url);
  const [, bracketed, plain, port] = /^(?:\[(.*)\]|([^:]*)):(\d+)$/.exec(entry) ?? [];
  if (port !== undefined && Number(port) !== portOf(url)) return false;
  const [name = '', bits] = (bracketed ?? plain ?? entry).split('/');
  if (isIP(name) !== 0) return isIP(name) === isIP(host) && isInRange(host, name, bits);
  const domain = name.replace(/^\*\./, '.');
  return domain !== '' && (host === domain || host.endsWith(domain.startsWith('.') ? domain : `.${domain}`));
}

function isInRange(address: string, network: string, bits: string | undefined): boolean {
  const [family, bitsMax] = isIP(network) === 4 ? (['ipv4', 32] as const) : (['ipv6', 128] as const);
  if (bits !== undefined && !(/^\d+$/.test(bits) && Number(bits) <= bitsMax)) return false;
  const range = new BlockList();
  range.addSubnet(network, Number(bits ?? bitsMax), family);
  return range.check(address, family);
}

async function tunnel(proxy: URL, url: URL, signal: AbortSignal): Promise<Duplex> {
  const target = `${url.hostname}:${portOf(url)}`;
  const credentials = Buffer.from(`${decodeURIComponent(proxy.username)}:${decodeURIComponent(proxy.password)}`);
  const place = { ...named(hostOf(proxy)), port: portOf(proxy) };
  const call = request({
    method: 'CONNECT',
    path: target,
    headers: {
      host: target,
      ...(proxy.username === '' ? {} : { 'proxy-authorization': `Basic ${credentials.toString('base64')}` }),
    },
    createConnection: () => (proxy.protocol === 'https:' ? trustIn({}).connect(place) : connect(place)),
    signal,
  });
  const [{ statusCode }, socket] = (await once(call.end(), 'connect')) as [IncomingMessage, Duplex];
  if (statusCode === 200) return socket;
  socket.destroy();
  throw new Error(`the proxy ${proxy.host} responded with status ${statusCode} to CONNECT ${target}`);
}
