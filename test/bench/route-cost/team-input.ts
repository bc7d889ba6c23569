import { generateKeyPairSync } from 'node:crypto';
import { certificatePem, tlsData } from '../../support/controllers/test-certificate.ts';

/** The largest value of each count. */
export const countsMax = {
  objects: 1_000,
  hosts: 6_000,
  paths: 6_000,
  backends: 4_000,
  conditions: 48,
  items: 10_000,
  chain: 100,
  repeats: 200,
  bound: 1_000,
  secrets: 500,
  certificates: 20,
  names: 2_000,
  textLength: 20_000,
  values: 200,
};

const atoms = [
  '[a-z]{1,N}',
  '.*[a-z]*',
  '(a|aa)+',
  '(?:a*)*',
  '(?:a?b?){N}',
  '\\pL{1,N}',
  '(?i:\\W?)',
  '(\\w+)\\b',
  '(?:\\Qaaaa\\E){N}',
  'a',
];
const times = <T>(length: number, make: (at: number) => T): T[] => Array.from({ length }, (_, at) => make(at));
const range = (at: number): string => `127.${at >> 8}.${at % 256}.0/24`;

type Content = (count: number, pattern: (at: number) => string) => object;

const middlewares: Readonly<Record<string, Content>> = {
  strip: (count, pattern) => ({ stripPrefixRegex: { regex: times(Math.min(count, 32), (at) => `/${pattern(at)}`) } }),
  replace: (_count, pattern) => ({ replacePathRegex: { regex: `(${pattern(0)})`, replacement: '/$1$1' } }),
  redirect: (_count, pattern) => ({ redirectRegex: { regex: `(${pattern(0)})(.*)`, replacement: '/$1$2' } }),
  origins: (count, pattern) => ({ headers: { accessControlAllowOriginListRegex: times(count, pattern) } }),
  headers: (count) => ({
    headers: { customRequestHeaders: Object.fromEntries(times(count, (at) => [`x-${at}`, 'v'])) },
  }),
  sources: (count) => ({ ipAllowList: { sourceRange: times(count, range) } }),
};

const annotations: Readonly<Record<string, Content>> = {
  rewrite: () => ({ 'rewrite-target': '/$1' }),
  allowlist: (count) => ({ 'allowlist-source-range': times(count, range).join() }),
  aliases: (count) => ({ 'server-alias': times(count, (at) => `alias${at}.test`).join() }),
  cors: (count) => ({
    'enable-cors': 'true',
    'cors-allow-origin': times(count, (at) => `https://*.o${at}.test`).join(),
  }),
  locations: (count, pattern) => ({
    'server-snippet': times(count, (at) => `location ~ "/${pattern(at)}" { deny all; }`).join('\n'),
  }),
};

/** The first value is the default. */
export const choices: Readonly<
  Record<'kind' | 'path' | 'host' | 'condition' | 'filter' | 'atom' | 'key' | 'text', readonly string[]>
> = {
  kind: ['Ingress', 'HTTPRoute'],
  path: ['prefix', 'regex'],
  host: ['own', 'shared', 'wildcard'],
  condition: ['none', 'headers', 'query'],
  filter: ['none', ...Object.keys(middlewares), ...Object.keys(annotations)],
  atom: atoms,
  key: ['none', 'P-256', 'P-521', '2048', '4096'],
  text: ['a', 'a/', '%61', '%2F', 'a;', 'ab', '%C3%BC'],
};

/** Describes a team's objects and a client's requests. A missing count is 1. */
export type TeamInput = { readonly [Name in keyof typeof countsMax]?: number } & {
  readonly [Name in keyof typeof choices]?: string;
};

export interface TeamObject {
  readonly kind: string;
  readonly name: string;
  readonly content: { readonly metadata?: object; readonly [field: string]: unknown };
}

export function hostOf({ host }: TeamInput, object: number, at: number): string {
  return `${host === 'wildcard' ? '*.' : ''}h${at}.o${host === 'shared' ? 0 : object}.test`;
}

/** Expressions differ with `salt`, so that no measurement finds them in a cache. */
export function* teamObjects(input: TeamInput, salt = 0): Generator<TeamObject> {
  const {
    atom = atoms[0] ?? '',
    bound = 1,
    filter = '',
    items = 1,
    kind = 'Ingress',
    objects = 1,
    repeats = 1,
  } = input;
  const pattern = (id: number | string): string => `${atom.replace('N', `${bound}`).repeat(repeats)}[0-9]${salt}-${id}`;
  const spec = middlewares[filter]?.(items, pattern);
  const chain = spec === undefined ? [] : times(input.chain ?? 1, (at) => `m${at}`);
  for (const name of chain) yield { kind: 'RouteMiddleware', name, content: { spec } };
  const data = certificateData(input);
  const secrets = data === undefined ? [] : times(input.secrets ?? 1, (at) => `tls${at}`);
  for (const name of secrets) yield { kind: 'Secret', name, content: { data } };
  for (let object = 0; object < objects; object += 1) {
    const parts = { input, object, chain, secrets, pattern: (at: number) => pattern(`${object}-${at}`) };
    yield { kind, name: `o${object}`, content: kind === 'Ingress' ? ingress(parts) : httpRoute(parts) };
  }
}

const knownKeys = new Map<string, ReturnType<typeof keysOf>>();

function keysOf(key: string) {
  return key.startsWith('P')
    ? generateKeyPairSync('ec', { namedCurve: key })
    : generateKeyPairSync('rsa', { modulusLength: Number(key) });
}

function certificateData({ certificates = 1, key = 'none', names = 1 }: TeamInput): object | undefined {
  if (key === 'none') return undefined;
  const keys = knownKeys.get(key) ?? keysOf(key);
  knownKeys.set(key, keys);
  const pem = certificatePem('web', { keys, names: times(names, (at) => `h${at}.o0.test`) });
  return tlsData(pem.repeat(certificates), keys.privateKey.export({ type: 'pkcs8', format: 'pem' }));
}

interface Parts {
  readonly input: TeamInput;
  readonly object: number;
  readonly chain: readonly string[];
  readonly secrets: readonly string[];
  pattern(at: number): string;
}

function pathOf({ input, object, pattern }: Parts, at: number): string {
  if (at === 0) return '/';
  return input.path === 'regex' ? `/${pattern(at)}` : `/p${object}/${at}`;
}

function ingress(parts: Parts): TeamObject['content'] {
  const { chain, input, object, pattern, secrets } = parts;
  const { backends = 1, condition = 'none', conditions = 1, filter = '', hosts = 1, items = 1 } = input;
  const own = {
    'use-regex': `${input.path === 'regex'}`,
    'ssl-redirect': 'false',
    ...annotations[filter]?.(items, pattern),
  };
  const matches = times(conditions, (at) => ({ name: `c${at}`, type: 'regex', value: pattern(at) }));
  // More would not fit into a request.
  const count = Math.min(input.paths ?? 1, Math.ceil(12_000 / hosts));
  const rules = times(hosts, (host) => ({
    host: hostOf(input, object, host),
    http: {
      paths: times(count, (at) => ({
        path: pathOf(parts, at),
        pathType: 'ImplementationSpecific',
        backend: { service: { name: `s${(host * count + at) % backends}`, port: { number: 80 } } },
      })),
    },
  }));
  const tls =
    secrets.length === 0
      ? []
      : rules.map(({ host }, at) => ({ hosts: [host], secretName: secrets[(object * hosts + at) % secrets.length] }));
  return {
    metadata: {
      annotations: {
        ...Object.fromEntries(
          Object.entries(own).map(([name, value]) => [`nginx.ingress.kubernetes.io/${name}`, value]),
        ),
        ...(chain.length > 0 && { 'traefik.ingress.kubernetes.io/router.middlewares': chain.join() }),
        ...(condition !== 'none' && { 'berth.dev/request-match': JSON.stringify({ [condition]: matches }) }),
      },
    },
    spec: { ingressClassName: 'team', rules, tls },
  };
}

/** The schema allows 16 items in most lists, and 128 matches. */
function httpRoute(parts: Parts): TeamObject['content'] {
  const { chain, input, object, pattern } = parts;
  const { backends = 1, condition = 'none', conditions = 1, hosts = 1, paths = 1 } = input;
  const upTo16 = <T>(count: number, make: (at: number) => T): T[] => times(Math.min(count, 16), make);
  const values = upTo16(conditions, (at) => ({ name: `c${at}`, type: 'RegularExpression', value: pattern(at) }));
  const match = (at: number) => ({
    path: { type: input.path === 'regex' && at > 0 ? 'RegularExpression' : 'PathPrefix', value: pathOf(parts, at) },
    ...(condition !== 'none' && { [condition === 'query' ? 'queryParams' : 'headers']: values }),
  });
  const rules = upTo16(paths, (rule) => ({
    matches: times(Math.min(Math.ceil(paths / 16), 8), (at) => match(8 * rule + at)),
    filters: chain
      .slice(0, 16)
      .map((name) => ({ type: 'ExtensionRef', extensionRef: { group: 'berth.dev', kind: 'RouteMiddleware', name } })),
    backendRefs: upTo16(backends, () => ({ name: 's0', port: 80 })),
  }));
  return {
    spec: { parentRefs: [{ name: 'team' }], hostnames: upTo16(hosts, (at) => hostOf(input, object, at)), rules },
  };
}

/** The text in the path, in the query and in headers. */
export function teamRequests({
  text = 'a',
  textLength = 1,
  values = 1,
}: TeamInput): readonly { path: string; headers: Record<string, string[]> }[] {
  const filled = (length: number): string => text.repeat(Math.ceil(length / text.length));
  const parts = times(values, () => filled(textLength / values));
  return [
    { path: `/${filled(textLength)}`, headers: {} },
    { path: `/?${parts.map((part) => `c0=${part}`).join('&')}`, headers: {} },
    { path: '/', headers: { c0: parts } },
    { path: '/', headers: { origin: parts.map((part) => `https://${part}`) } },
  ];
}
