import type { IncomingHttpHeaders, OutgoingHttpHeaders } from 'node:http';
import { setsSessionCookie } from '../../http/session-cookie.ts';

/** Response headers that change how a browser treats the whole origin, which proxied programs share with the API and the dashboard. */
const originHeaders = ['alt-svc', 'clear-site-data', 'service-worker-allowed', 'strict-transport-security'];

/**
 * The headers that replace those of a proxied program; an undefined one is dropped. A browser that shows a page of this server may hold a
 * client certificate, so the page gets no scripts, forms or cookies. `kubectl proxy` adds `X-Forwarded-For`, which a navigation cannot. Its
 * pages have another origin, and keep their scripts and cookies.
 */
export function isolatingHeaders(request: IncomingHttpHeaders, response: IncomingHttpHeaders): OutgoingHttpHeaders {
  const dropped = Object.fromEntries(originHeaders.map((name) => [name, undefined]));
  if (request['x-forwarded-for'] !== undefined)
    return { ...dropped, 'set-cookie': response['set-cookie']?.filter((cookie) => !setsSessionCookie(cookie)) };
  const policies = [response['content-security-policy'] ?? [], 'sandbox'].flat().join(', ');
  return { ...dropped, 'set-cookie': undefined, 'content-security-policy': policies };
}
