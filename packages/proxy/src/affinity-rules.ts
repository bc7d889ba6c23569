import type { RouteAffinity } from '@berth/api';
import { word } from './config-text.ts';
import { withVariables } from './request-variables.ts';

/** HAProxy multiplies an ID by 4,096 in 32 bits to place the server on its hash ring. */
const serverIdsMax = 2 ** 20 - 1;

export function affinityRules(affinity: RouteAffinity | undefined): string[] {
  if (affinity === undefined) return [];
  if (affinity.type !== 'cookie')
    return [
      `http-request set-header x-berth-affinity ${withVariables(affinity.type === 'hash' ? affinity.key : '$remote_addr')}`,
      'balance hdr(x-berth-affinity)',
      'hash-type consistent',
    ];
  const { name, path = '/', domain, maxAgeSeconds, secure, httpOnly, sameSite } = affinity;
  // HAProxy always writes `path=/`. Clients use the last of several paths.
  const attributes = [
    path !== '/' && `Path=${path}`,
    domain !== undefined && `Domain=${domain}`,
    maxAgeSeconds !== undefined && `Max-Age=${maxAgeSeconds}`,
    httpOnly === true && 'HttpOnly',
    secure === true && 'Secure',
    sameSite !== undefined && `SameSite=${sameSite}`,
  ].map((attribute) => (attribute === false ? '' : ` attr ${word(attribute)}`));
  // The value is a hash of the pod's address, and so the same on every proxy.
  return [`cookie ${word(name)} insert indirect preserve dynamic${attributes.join('')}`, 'dynamic-cookie-key berth'];
}

/** IDs that depend on the names and not on the order of changes, so that all proxies choose the same pod for a key. */
export function serverIds(names: Iterable<string>): ReadonlyMap<string, number> {
  const owners = new Map<number, string>();
  for (const name of [...names].sort()) {
    const hash = [...name].reduce((sum, character) => Math.imul(sum ^ character.charCodeAt(0), 16_777_619) >>> 0, 1);
    let id = (hash % serverIdsMax) + 1;
    while (owners.has(id)) id += 1;
    owners.set(id, name);
  }
  return new Map([...owners].map(([id, name]) => [name, id]));
}
