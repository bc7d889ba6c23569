import type { Origin } from '../document/compose-value.ts';
import type { ComposeService } from './object-parts.ts';

/** A host and path under which a service is published. */
export interface WebRoute {
  readonly host: string;
  readonly path: string;
  readonly pathType: 'Exact' | 'Prefix';
  /** The container port, if the file names one for this route. */
  readonly port: number | undefined;
  readonly https: boolean;
}

type Match = Partial<Pick<WebRoute, 'host' | 'path' | 'pathType'>>;
type Labels = ReadonlyMap<string, string>;

/** Another entry point may be one that the Internet cannot reach. */
const publicEntryPoint = /^(?:web|http)$|^(web-?secure|https)$/;
/** A rule with more alternatives is not converted. */
const alternativesMax = 64;

/** The location of a service's first Traefik router, if it has one and Traefik is not disabled for it. */
export function firstRouter(service: ComposeService): Origin | undefined {
  if (labelsOf(service).get('traefik.enable') === 'false') return undefined;
  return pairsOf(service).find(([key]) => /^traefik\.http\.routers\.[^.]+\.rule$/i.test(key))?.[2];
}

/**
 * The routes of a service's Traefik routers, or why they cannot be converted. One unsupported router rules out all: it
 * may protect a path that the others would expose. A middleware may be defined on any of `all`.
 */
export function traefikRoutes(service: ComposeService, all: readonly ComposeService[]): readonly WebRoute[] | string {
  const labels = labelsOf(service);
  const everyKey = all.flatMap((each) => [...labelsOf(each).keys()]);
  const routes: WebRoute[] = [];
  for (const [key, rule] of labels) {
    const router = /^traefik\.http\.routers\.([^.]+)\.rule$/.exec(key)?.[1];
    const own = router === undefined ? [] : routerRoutes(labels, router, rule, everyKey);
    if (typeof own === 'string') return `router ${router} ${own}`;
    routes.push(...own);
  }
  return routes;
}

function pairsOf({ fields }: ComposeService): readonly (readonly [string, string | undefined, Origin])[] {
  return [...fields.pairs('labels'), ...(fields.fields('deploy')?.pairs('labels') ?? [])];
}

/** The keys of Traefik's labels are case-insensitive. */
function labelsOf(service: ComposeService): Labels {
  return new Map(pairsOf(service).map(([key, value = '']) => [key.toLowerCase(), value.trim()]));
}

function routerRoutes(
  labels: Labels,
  router: string,
  rule: string,
  everyKey: readonly string[],
): readonly WebRoute[] | string {
  const prefix = `traefik.http.routers.${router}.`;
  const names = (option: string): readonly string[] =>
    (labels.get(prefix + option) ?? '')
      .toLowerCase()
      .split(',')
      .map((name) => name.trim().replace(/@(?:docker|swarm)$/, ''))
      .filter(Boolean);
  const isOfType = (type: string) => (name: string) =>
    everyKey.some((key) => `${key}.`.startsWith(`traefik.http.middlewares.${name}.${type}.`));
  const middleware = names('middlewares').find(
    (name) => !isOfType('compress')(name) && !isOfType('redirectscheme')(name),
  );
  if (middleware !== undefined) return `uses the middleware ${middleware}`;
  // A host with a certificate is redirected to HTTPS anyway.
  if (names('middlewares').some(isOfType('redirectscheme'))) return [];
  const entryPoint = names('entrypoints').find((name) => !publicEntryPoint.test(name));
  if (entryPoint !== undefined) return `uses the entry point ${entryPoint}, not web or websecure`;
  if (labels.has(`${prefix}tls.options`)) return 'has TLS options';
  const [service = ''] = names('service');
  if (service.includes('@')) return `uses the service ${service} of another provider`;
  const server = (option: string): string | undefined =>
    [...labels].find(([key]) => {
      const [, name, found] = /^traefik\.http\.services\.([^.]+)\.loadbalancer\.server\.(\w+)$/.exec(key) ?? [];
      return found === option && (service === '' || name === service);
    })?.[1];
  if ((server('scheme') ?? 'http') !== 'http') return `uses the scheme ${server('scheme')}`;
  const matches = parseRule(rule);
  if (matches === undefined || matches.some(({ host }) => host === undefined))
    return 'has a rule that is not made of Host, with Path or PathPrefix';
  const https =
    [...labels].some(([key, value]) => `${key}.`.startsWith(`${prefix}tls.`) && value !== 'false') ||
    names('entrypoints').some((name) => publicEntryPoint.exec(name)?.[1] !== undefined);
  const port = server('port') === undefined ? undefined : Number(server('port'));
  return matches.map(({ host = '', path = '/', pathType = 'Prefix' }) => ({ host, path, pathType, port, https }));
}

/** Expands a rule into its alternatives. Undefined if it has other matchers or is malformed. */
function parseRule(rule: string): readonly Match[] | undefined {
  // The limit also bounds the depth of the recursion.
  const tokens = rule.length > 4_096 ? [] : [...(rule.match(/\w+\([^()]*\)|&&|\|\||\S/g) ?? [])];
  const take = (token: string): boolean => tokens[0] === token && tokens.shift() !== undefined;
  const term = (): readonly Match[] | undefined => {
    if (!take('(')) return parseMatcher(tokens.shift() ?? '');
    const inner = either();
    return take(')') ? inner : undefined;
  };
  const both = (): readonly Match[] | undefined => {
    let matches = term();
    while (matches !== undefined && take('&&')) matches = combined(matches, term());
    return matches;
  };
  const either = (): readonly Match[] | undefined => {
    const parts = [both()];
    while (take('||')) parts.push(both());
    return parts.includes(undefined) ? undefined : parts.flatMap((part) => part ?? []);
  };
  const matches = either();
  return tokens.length === 0 ? matches : undefined;
}

function combined(left: readonly Match[], right: readonly Match[] | undefined): readonly Match[] | undefined {
  if (right === undefined || left.length * right.length > alternativesMax) return undefined;
  const overlaps = left.some((one) => right.some((other) => Object.keys(one).some((field) => field in other)));
  return overlaps ? undefined : left.flatMap((one) => right.map((other) => ({ ...one, ...other })));
}

function parseMatcher(token: string): readonly Match[] | undefined {
  const [, name, list = ''] = /^(Host|Path|PathPrefix)\((.+)\)$/.exec(token) ?? [];
  const values = list.split(',').map((item) => /^\s*([`"])([^`"{}]+)\1\s*$/.exec(item)?.[2]);
  if (name === undefined || values.includes(undefined)) return undefined;
  return values.map((value = '') =>
    name === 'Host' ? { host: value.toLowerCase() } : { path: value, pathType: name === 'Path' ? 'Exact' : 'Prefix' },
  );
}
