import { request as httpRequest, type IncomingMessage, type OutgoingHttpHeaders } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { type HTTPGetAction, kubernetesVersion } from '@berth/api';
import { messageOf, timerMsMax } from '@berth/world';
import type { HealthResult } from './health-check.ts';

const redirectsMax = 10;

export interface HttpTarget extends Omit<HTTPGetAction, 'port' | 'host'> {
  readonly host: string;
  readonly port: number;
}

/**
 * Sends one probe. Any status from 200 to 399 is a success. As in Kubernetes, redirects to the same host are followed,
 * and redirects to another host count as success.
 */
export async function checkHttp(target: HttpTarget, timeoutMs: number): Promise<HealthResult> {
  let url = urlOf(target);
  const limit = new AbortController();
  const { signal } = limit;
  // The timer of `AbortSignal.timeout` would wake the process after every probe.
  using _timer = setTimeout(() => limit.abort(), Math.min(timeoutMs, timerMsMax));
  const headers = headersOf(target);
  try {
    for (let step = 0; step <= redirectsMax; step += 1) {
      const { statusCode = 0, headers: responded } = await fetchOnce(url, headers, signal);
      const next =
        statusCode >= 300 && statusCode < 400 && responded.location !== undefined
          ? new URL(responded.location, url)
          : undefined;
      if (next === undefined) {
        return statusCode >= 200 && statusCode < 400
          ? { ok: true }
          : { ok: false, responded: true, message: `HTTP probe failed with statuscode: ${statusCode}` };
      }
      if (next.hostname !== url.hostname) return { ok: true };
      url = next;
    }
    return { ok: false, message: `Get "${url}": stopped after ${redirectsMax} redirects` };
  } catch (error) {
    return { ok: false, message: `Get "${url}": ${reasonOf(error, signal, timeoutMs)}` };
  }
}

/**
 * The path can never change the host. `//health` would name a host in a URL, and becomes `/` here, as in Kubernetes.
 */
function urlOf({ scheme = 'HTTP', host, port, path = '' }: HttpTarget): URL {
  const url = new URL(`${scheme.toLowerCase()}://${host.includes(':') ? `[${host}]` : host}:${port}`);
  const parsed = URL.parse(path.startsWith('/') ? path : `/${path}`, url.href);
  url.pathname = parsed?.pathname ?? '/';
  url.search = parsed?.search ?? '';
  return url;
}

/** Repeated headers are all sent, except `Host`, which can occur only once. */
function headersOf({ httpHeaders = [] }: HttpTarget): OutgoingHttpHeaders {
  const own = [...Map.groupBy(httpHeaders, ({ name }) => name.toLowerCase())].map(([key, all]) => {
    const values = all.map(({ value }) => value);
    return [all[0]?.name, key === 'host' ? values[0] : values];
  });
  return {
    'User-Agent': `kube-probe/${kubernetesVersion.major}.${kubernetesVersion.minor}`,
    Accept: '*/*',
    Connection: 'close',
    ...Object.fromEntries(own),
  };
}

/** The certificate is not verified, because a probe checks health and not identity. */
function fetchOnce(url: URL, headers: OutgoingHttpHeaders, signal: AbortSignal): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    // Like Kubernetes, accept lines without CR, as scripts send them. Lenient parsing is safe on a single-use
    // connection.
    const options = { headers, signal, agent: false as const, rejectUnauthorized: false, insecureHTTPParser: true };
    const call = (url.protocol === 'https:' ? httpsRequest : httpRequest)(url, options, (response) => {
      // The status is all that counts.
      response.on('error', () => undefined);
      response.destroy();
      resolve(response);
    });
    call.on('error', reject);
    call.end();
  });
}

function reasonOf(error: unknown, signal: AbortSignal, timeoutMs: number): string {
  if (signal.aborted) return `context deadline exceeded (no response within ${timeoutMs / 1000}s)`;
  return messageOf(error);
}
