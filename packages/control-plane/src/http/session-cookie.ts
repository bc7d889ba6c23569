import type { IncomingHttpHeaders } from 'node:http';

/** The `__Host-` prefix makes browsers send the cookie only to this host and only over TLS. */
const name = '__Host-berth-session';
const attributes = 'Path=/; Secure; HttpOnly; SameSite=Strict';

/**
 * Returns the session only for requests made by scripts of this server's own pages. Browsers attach cookies to every
 * request, so links, forms, frames and other origins, including other ports of this host, are ignored.
 */
export function ownPageSession(headers: IncomingHttpHeaders): string | undefined {
  const session = cookieOf(headers);
  return session !== undefined && isFromOwnPage(headers) ? session : undefined;
}

export function isFromOwnPage(headers: IncomingHttpHeaders): boolean {
  const { origin, 'sec-fetch-mode': mode, 'sec-fetch-site': site } = headers;
  if (mode === 'navigate' || (site !== undefined && site !== 'same-origin')) return false;
  if (origin === undefined) return site !== undefined;
  const host = headers.host ?? headers[':authority'];
  return typeof host === 'string' && origin === `https://${host}`;
}

function cookieOf({ cookie }: IncomingHttpHeaders): string | undefined {
  const found = cookiesIn(cookie).find((each) => each.startsWith(`${name}=`));
  const value = found?.slice(name.length + 1) ?? '';
  return value === '' ? undefined : value;
}

/** Removes the session cookie and keeps the others, which proxied applications may need. */
export function withoutSession(cookie: string | undefined): string | undefined {
  const others = cookiesIn(cookie).filter((each) => !each.startsWith(`${name}=`));
  return others.length === 0 ? undefined : others.join('; ');
}

/** Whether a `Set-Cookie` header would replace the session. */
export function setsSessionCookie(header: string): boolean {
  return header.split('=', 1)[0]?.trim() === name;
}

function cookiesIn(cookie: string | undefined): readonly string[] {
  return (cookie ?? '')
    .split(';')
    .map((each) => each.trim())
    .filter((each) => each !== '');
}

/** Builds the `Set-Cookie` header for a session. Without a session, the header clears the cookie. */
export function sessionCookie(session: string | undefined, lifetimeMs = 0): string {
  return `${name}=${session ?? ''}; Max-Age=${Math.floor(lifetimeMs / 1000)}; ${attributes}`;
}
