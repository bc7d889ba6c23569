import type { IncomingHttpHeaders } from 'node:http';

/** `__Host-`: browsers keep it for this host alone, and send it over TLS only. */
const name = '__Host-berth-session';
const attributes = 'Path=/; Secure; HttpOnly; SameSite=Strict';
/** Browsers drop cookies of more than 4 KiB, with name and attributes. */
export const sessionLengthMax = 3_800;

/**
 * The session of a browser, if one of our own pages sends it. A cookie goes along with whatever a browser loads, so that nothing counts but requests
 * that a script of this server's pages has made: no link, form or frame, and no other site, not even one at another port of the same host.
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

/** All other cookies, for programs behind this server that have their own. */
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

/** The `Set-Cookie` header that lets a browser in for so long; without a session the one that forgets it. */
export function sessionCookie(session: string | undefined, lifetimeMs = 0): string {
  return `${name}=${session ?? ''}; Max-Age=${Math.floor(lifetimeMs / 1000)}; ${attributes}`;
}
