import { given, type RouteAffinity, type RouteTarget, type Service } from '@berth/api';
import { traefikAnnotationPrefix, traefikFlag } from '@berth/api/ingress';
import { objectKey } from '../../object-key.ts';

const prefix = `${traefikAnnotationPrefix}service.`;

/** What Traefik's annotations on a Service ask of the routes to it. */
export interface TraefikService {
  readonly target: Pick<RouteTarget, 'protocol' | 'tls'>;
  readonly affinity: RouteAffinity | undefined;
  readonly errors: readonly string[];
  readonly warnings: readonly string[];
}

const schemes = new Map<string, TraefikService['target']>([
  ['http', {}],
  ['https', { tls: {} }],
  ['h2c', { protocol: 'http2' }],
]);
const remedies = new Map([
  ['passhostheader', 'set Host in customRequestHeaders of a headers middleware'],
  ['serverstransport', "the pod's certificate is not verified; to verify it, use an HTTPRoute with a BackendTLSPolicy"],
]);
/** Further warnings about one Service are left out. */
const warningsMax = 10;
const known = new WeakMap<Service, TraefikService>();

export function traefikService(service: Service): TraefikService {
  const settings = known.get(service) ?? readService(service);
  known.set(service, settings);
  return settings;
}

type Reader = <T>(name: string, expected: string, parse: (text: string) => T | undefined) => T | undefined;

function readService(service: Service): TraefikService {
  const annotations = Object.entries(service.metadata.annotations ?? {});
  const unread = new Map(
    annotations.flatMap(([key, value]) =>
      key.startsWith(traefikAnnotationPrefix) ? [[key.toLowerCase(), value.trim()]] : [],
    ),
  );
  const title = (key: string): string => `annotation ${key} of Service ${objectKey(service)}`;
  const [errors, warnings]: [string[], string[]] = [[], []];
  const read: Reader = (name, expected, parse) => {
    const text = unread.get(prefix + name);
    unread.delete(prefix + name);
    const value = text ? parse(text) : undefined;
    if (text && value === undefined)
      warnings.push(
        `${title(prefix + name)} is ${JSON.stringify(text.slice(0, 200))}, and is ignored; set it to ${expected}`,
      );
    return value;
  };
  const target = read('serversscheme', 'http, https or h2c', (text) => schemes.get(text.toLowerCase())) ?? {};
  const affinity = affinityOf(read, `_${service.metadata.name}`);
  for (const [key, value] of unread) {
    const name = key.replace(prefix, '');
    if (['nativelb', 'nodeportlb'].includes(name) || (name === 'passhostheader' && traefikFlag(value))) continue;
    if (name === 'middlewares')
      errors.push(`${title(key)} is not supported; move it to router.middlewares of the Ingress`);
    else warnings.push(`${title(key)} is ignored; ${remedies.get(name) ?? 'check its name, or remove it'}`);
  }
  return { target, affinity, errors, warnings: warnings.slice(0, warningsMax) };
}

/** As in Traefik, any option of the cookie enables it. */
function affinityOf(read: Reader, defaultName: string): RouteAffinity | undefined {
  const flag = (name: string) => read(`sticky.cookie${name}`, 'true or false', traefikFlag);
  const text = (name: string, expected: string, pattern: RegExp) =>
    read(`sticky.cookie.${name}`, expected, (value) => pattern.exec(value)?.[0]);
  const options = given({
    name: text('name', 'a cookie name', /^[\w.-]{1,128}$/),
    path: text('path', 'a path', /^\/[\w./~-]{0,200}$/),
    domain: text('domain', 'a domain', /^[\w.-]{1,253}$/),
    maxAgeSeconds: Number(text('maxage', 'a number of seconds', /^\d{1,9}$/)) || undefined,
    secure: flag('.secure'),
    httpOnly: flag('.httponly'),
    sameSite: read('sticky.cookie.samesite', 'none, lax or strict', (value) =>
      (['None', 'Lax', 'Strict'] as const).find((each) => each.toLowerCase() === value.toLowerCase()),
    ),
  });
  return (flag('') ?? Object.keys(options).length > 0) ? { type: 'cookie', name: defaultName, ...options } : undefined;
}
