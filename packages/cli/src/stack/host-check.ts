import type { World } from '@berth/world';
import type { WebClient, WebResponse } from './web-client.ts';

export interface HostCheck {
  readonly web: WebClient;
  readonly world: World;
  /** Where the proxy may be reached, in the order in which to try. */
  readonly addresses: readonly string[];
  /** The host names of the stack. A redirect to any other is not followed. */
  readonly hosts: ReadonlySet<string>;
  /** The command that shows the service's logs. */
  readonly logs: string;
}

export interface HostResult {
  /** Where the service has answered without an error. */
  readonly url?: URL;
  /** Nothing has answered, or the answer was a server error. */
  readonly isDown?: true;
  readonly warnings: readonly string[];
}

interface Visit {
  readonly url: URL;
  readonly address: string;
  readonly response: WebResponse;
  readonly warnings: readonly string[];
}

const redirectsMax = 5;
/** A proxy gets new routes and replicas a moment after they are ready. After this time, an error is reported. */
const settleMs = 2_000;
const retryMs = 200;

/** Requests a URL through the proxy, and follows redirects to HTTPS and to the stack's other names. */
export async function checkHost(start: URL, check: HostCheck): Promise<HostResult> {
  const { clock, timers } = check.world;
  const endMs = clock.monotonicMs() + settleMs;
  for (;;) {
    const visit = await firstReachable(start, check);
    const problem = problemOf(visit, check);
    if (problem === undefined || clock.monotonicMs() >= endMs) {
      const warnings = [...new Set(visit.warnings), ...(await dnsWarnings(start.hostname, check))];
      if (problem === undefined) return { url: visit.url, warnings };
      const isDown = visit.response.kind !== 'answered' || visit.response.status >= 500;
      return { warnings: [problem, ...warnings], ...(isDown && { isDown }) };
    }
    await timers.sleep(retryMs);
  }
}

async function firstReachable(url: URL, check: HostCheck): Promise<Visit> {
  const [address = '', ...others] = check.addresses;
  const visit = await follow(url, address, check);
  if (visit.response.kind !== 'unreachable' || others.length === 0) return visit;
  const next = await firstReachable(url, { ...check, addresses: others });
  return next.response.kind === 'unreachable' && next.url === url ? visit : next;
}

async function follow(start: URL, address: string, { hosts, web }: HostCheck): Promise<Visit> {
  const warnings: string[] = [];
  let url = start;
  for (let count = 0; count <= redirectsMax; count++) {
    const response = await web.get(url, address);
    if (response.kind !== 'answered') return { url, address, response, warnings };
    const { distrust, location, status } = response;
    if (distrust !== undefined)
      warnings.push(`this machine does not trust the certificate of ${url.host} (${distrust})`);
    const next = location !== undefined && status >= 300 && status < 400 ? URL.parse(location, url.href) : null;
    // A redirect to another page, such as a login, is the application's answer.
    const isSamePage = next?.pathname === url.pathname && next.search === '' && /^https?:$/.test(next.protocol);
    if (!isSamePage || !hosts.has(next.hostname)) return { url, address, response, warnings };
    url = next;
  }
  const cause = 'it redirects to itself, as an application does that ignores the header X-Forwarded-Proto';
  return { url, address, response: { kind: 'failed', cause }, warnings };
}

function problemOf({ address, response, url }: Visit, { logs }: HostCheck): string | undefined {
  if (response.kind === 'answered') {
    // 401, 403 and 405 come from sites that work as intended.
    const isError = response.status >= 400 && ![401, 403, 405].includes(response.status);
    return isError ? `${url} answers with the status ${response.status}; see \`${logs}\`` : undefined;
  }
  if (response.kind === 'failed') return `${url} does not answer (${response.cause}); see \`${logs}\``;
  const port = url.port || (url.protocol === 'https:' ? 443 : 80);
  return `${url} does not answer: this machine cannot connect to port ${port} of ${address} (${response.cause}); check the firewalls and \`berth status\``;
}

/** A name with other addresses is usual behind a CDN or NAT, so only a missing one is reported. */
async function dnsWarnings(host: string, { addresses, web }: HostCheck): Promise<readonly string[]> {
  if ((await web.resolve(host))?.length !== 0) return [];
  return [`${host} has no DNS record; add one with the public address of the proxy at ${addresses[0]}`];
}
