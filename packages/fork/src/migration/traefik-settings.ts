import type { ApiObject } from '@berth/api';
import { middlewareObjectName, traefikFlag, usualEntryPoint } from '@berth/api/ingress';
import { defaultCertificate, flagsOf, listIn, rangesIn } from './controller-workloads.ts';
import type { ControllerDifference, PreviousController, TraefikInput, TraefikSettings } from './migration-report.ts';

/** Traefik reads only the first of these that exists: a file, its arguments, and its environment. */
export function traefikSettings(sources: {
  readonly document?: unknown;
  readonly args?: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
}): TraefikSettings {
  if (sources.document !== undefined) return new Map(flattened(sources.document, ''));
  const flags = flagsOf(sources.args ?? []);
  if (flags.size > 0) return flags;
  const variables = Object.entries(sources.environment ?? {}).filter(([name]) => name.startsWith('TRAEFIK_'));
  return new Map(variables.map(([name, value]) => [name.slice(8).toLowerCase().replaceAll('_', '.'), value]));
}

function flattened(value: unknown, path: string): readonly (readonly [string, string])[] {
  const isList = Array.isArray(value) && value.every((item) => typeof item !== 'object');
  if (isList || (typeof value !== 'object' && value !== undefined)) return [[path, `${value}`]];
  const entries = Object.entries(value ?? {});
  if (entries.length === 0) return [[path, 'true']];
  return entries.flatMap(([key, inner]) => flattened(inner, `${path}${path && '.'}${key.toLowerCase()}`));
}

interface EntryPoint {
  readonly name: string;
  /** By the rest of their keys, such as `http.middlewares`. */
  readonly options: TraefikSettings;
  /** The port that clients connect to. */
  readonly port: number;
  /** Empty if it listens on all addresses. */
  readonly address: string;
}

interface MainPoints {
  readonly http: EntryPoint | undefined;
  readonly https: EntryPoint | undefined;
}

const interpreted =
  /^(?:address|asdefault|reuseport|allowacmebypass|transport\.|observability\.|http2\.|http3\.|http\.(?:tls|redirections|middlewares|encod|sanitizepath|maxheaderbytes)|forwardedheaders\.(?:trustedips|insecure)|proxyprotocol)/;

interface TraefikContext {
  /** A router sends the clients of every host to HTTPS. */
  readonly redirectsAll?: boolean;
  /** Traefik's Middleware objects. */
  readonly middlewares?: readonly ApiObject[];
}

export function traefikController(
  input: TraefikInput,
  { middlewares = [], redirectsAll = false }: TraefikContext,
): PreviousController {
  const { place, settings } = input;
  const points = entryPointsOf(input);
  const main = { http: mainPoint(points, 'http'), https: mainPoint(points, 'https') };
  const redirects = redirectsAll || hasOption(main.http, 'http.redirections');
  const isSet = (pattern: RegExp): boolean =>
    [...settings].some(([key, value]) => pattern.test(key) && value !== '' && traefikFlag(value) !== false);
  const differences: readonly (ControllerDifference | false)[] = [
    { message: 'it serves a default certificate for hosts that have none', entrance: { defaultCertificate } },
    redirects && { message: 'it redirects HTTP to HTTPS', entrance: { https: { redirect: true } } },
    hasOption(main.https, 'http.tls.certresolver') && {
      message: `its entry point ${main.https?.name} orders certificates for all routers`,
      entrance: { https: { acme: true } },
    },
    isSet(/\.acme\.dnschallenge$/) || (isSet(/\.acme\.dnschallenge\./) && !isOff(settings, /\.acme\.dnschallenge$/))
      ? {
          message:
            'it orders certificates with the DNS-01 challenge, which Berth answers only in its own zone, not through a DNS provider',
          remedy:
            'for wildcards and hosts that the authority cannot reach on port 80, delegate a zone with "berth network dns" and point _acme-challenge there by CNAME, or use cert-manager',
        }
      : false,
    isSet(/^providers\.(?:docker|swarm)\.constraints$/) && {
      message: 'its constraints make it ignore some containers, whose routers Berth would serve',
      remedy: 'set traefik.enable=false on those services',
      protects: true,
    },
    ...addressDifferences(main, points, settings),
    ...middlewareDifferences(main, redirects, middlewares),
    ...clientDifferences(main),
    ...tlsDifferences(input, main.https),
    ...optionDifferences(main, redirects),
  ];
  return {
    name: 'Traefik',
    place,
    differences: differences.filter((each) => each !== false),
    assumptions: [
      ...(place === undefined
        ? [
            'The entry points of Traefik have no middlewares or other settings, because the input lacks its static configuration.',
          ]
        : []),
      'The verdicts do not count these differences from Traefik: the proxy has other error pages, it redirects a route with TLS from HTTP with 308, a route for HTTP may also answer over HTTPS, the Prefix path of an Ingress matches whole segments, and a backend that is silent for 60 seconds causes 504.',
    ],
  };
}

function isOff(settings: TraefikSettings, pattern: RegExp): boolean {
  return [...settings].some(([key, value]) => pattern.test(key) && traefikFlag(value) === false);
}

/** Whether Traefik ignores containers without the label `traefik.enable`. */
export function needsEnableLabel({ settings }: TraefikInput): boolean {
  return isOff(settings, /^providers\.(?:docker|swarm)\.exposedbydefault$/);
}

function entryPointsOf({ ports, settings }: TraefikInput): readonly EntryPoint[] {
  const entries = [...settings].flatMap(([key, value]) => {
    const [, name, option] = /^entrypoints\.([^.]+)\.(.+)$/.exec(key) ?? [];
    return name === undefined || option === undefined ? [] : { name, option, value };
  });
  return [...Map.groupBy(entries, ({ name }) => name)].map(([name, own]) => {
    const options = new Map(own.map(({ option, value }) => [option, value]));
    const [, address = '', number = '0'] = /^(.*):(\d+)/.exec(options.get('address') ?? '') ?? [];
    const published = ports.filter(({ target }) => target === Number(number));
    const bound = published.every(({ hostIp }) => hostIp !== '') ? published[0]?.hostIp : undefined;
    const port = published[0]?.published ?? Number(number);
    return { name, options, port, address: bound ?? (['0.0.0.0', '[::]'].includes(address) ? '' : address) };
  });
}

function mainPoint(points: readonly EntryPoint[], scheme: keyof MainPoints): EntryPoint | undefined {
  const isUsual = ({ name }: EntryPoint): boolean => {
    const match = usualEntryPoint.exec(name);
    return match !== null && (match[1] !== undefined) === (scheme === 'https');
  };
  return points.find(({ port }) => port === (scheme === 'http' ? 80 : 443)) ?? points.find(isUsual);
}

function hasOption(point: EntryPoint | undefined, start: string): boolean {
  return [...(point?.options ?? [])].some(([key, value]) => key.startsWith(start) && traefikFlag(value) !== false);
}

function addressDifferences(
  { http, https }: MainPoints,
  points: readonly EntryPoint[],
  settings: TraefikSettings,
): readonly ControllerDifference[] {
  const main = [http, https].filter((each) => each !== undefined);
  const own = [
    'traefik',
    ...[...settings].flatMap(([key, name]) => (/^(?:metrics|ping)\..*entrypoint$/.test(key) ? name : [])),
  ];
  const entryPoints = { ...(http && { http: [http.name] }), ...(https && { https: [https.name] }) };
  return [
    ...(main.every(({ name }) => usualEntryPoint.test(name))
      ? []
      : [
          {
            message: `its entry points are named ${main.map(({ name }) => name).join(' and ')}`,
            entrance: { entryPoints },
          },
        ]),
    ...main
      .filter(({ address }) => address !== '')
      .map(({ address, name }) => ({
        message: `its entry point ${name} listens only on ${address}, but Berth listens on all addresses of the nodes`,
        remedy: 'give the Entrance an address or sourceRanges',
        protects: true as const,
      })),
    ...points
      .filter((point) => !main.includes(point) && !own.includes(point.name))
      .map(({ name, port }) => ({
        message: `it has the further entry point ${name} on port ${port}`,
        remedy:
          'for HTTP, create an Entrance with these ports and entryPoints; otherwise publish the port with a Service',
      })),
  ];
}

function middlewareDifferences(
  { http, https }: MainPoints,
  redirects: boolean,
  objects: readonly ApiObject[],
): readonly ControllerDifference[] {
  const [plain = [], secure = []] = [http, https].map((point) => listIn(point?.options.get('http.middlewares')));
  const names = [...new Set([...(redirects ? [] : plain), ...secure])];
  if (names.length === 0) return [];
  const middlewares = names.map((reference) => {
    const object = objects.find(({ metadata }) => reference === `${metadata.namespace}-${metadata.name}@kubernetescrd`);
    const { name = middlewareObjectName(reference), namespace = 'kube-system' } = object?.metadata ?? {};
    return { namespace, name };
  });
  const isUneven = !redirects && http !== undefined && https !== undefined && `${plain}` !== `${secure}`;
  return [
    {
      message: `its entry points apply the middlewares ${names.join(', ')}`,
      entrance: { middlewares },
      ...(isUneven && { remedy: 'they then apply to both HTTP and HTTPS' }),
      protects: true,
    },
  ];
}

const headersBesideProxyProtocol: ControllerDifference = {
  message: 'it trusts both the PROXY protocol and forwarded headers, but an Entrance trusts only one of them',
  remedy:
    'if your CDN or load balancer does not send the PROXY protocol, remove spec.proxyProtocol and list its addresses in spec.trustedProxies',
};

function clientDifferences({ http, https }: MainPoints): readonly ControllerDifference[] {
  const ranges = (option: string) => [...new Set([http, https].flatMap((each) => rangesIn(each?.options.get(option))))];
  const [senders, proxies] = [ranges('proxyprotocol.trustedips'), ranges('forwardedheaders.trustedips')];
  if (senders.length > 0)
    return [
      {
        message: 'it accepts the PROXY protocol',
        entrance: { trustedProxies: senders, proxyProtocol: true },
        remedy: 'unlike Traefik, Berth requires it from these addresses',
      },
      ...(proxies.length > 0 ? [headersBesideProxyProtocol] : []),
    ];
  const message = "it takes the client's address from other proxies";
  if (proxies.length > 0) return [{ message, entrance: { trustedProxies: proxies } }];
  const trustsAll = ['forwardedheaders.insecure', 'proxyprotocol.insecure'].some(
    (option) => hasOption(http, option) || hasOption(https, option),
  );
  return trustsAll ? [{ message, remedy: 'list them in spec.trustedProxies of the Entrance' }] : [];
}

function tlsDifferences({ tlsOptions }: TraefikInput, https: EntryPoint | undefined): readonly ControllerDifference[] {
  const wanted = https?.options.get('http.tls.options')?.replace(/@.*/, '') || 'default';
  const found = tlsOptions.filter(({ name }) => name === wanted);
  const options = [...new Set(found.flatMap((each) => each.options))];
  const isUnknown = found.length === 0 && wanted !== 'default';
  if (isUnknown || options.some((option) => /^clientauth$/i.test(option)))
    return [
      {
        message: `its TLS options ${wanted} ${isUnknown ? 'are not in the input, and may ' : ''}require client certificates, which the proxy cannot check`,
        remedy: 'protect the routes with a middleware',
        protects: true,
      },
    ];
  if (options.length === 0) return [];
  const remedy = 'check that TLS 1.2 and 1.3 with the default ciphers are acceptable';
  return [{ message: `its TLS options ${wanted} set ${options.join(', ')}, which Berth ignores`, remedy }];
}

function optionDifferences({ http, https }: MainPoints, redirects: boolean): readonly ControllerDifference[] {
  const isHttpsOnly = !redirects && hasOption(https, 'asdefault') && !hasOption(http, 'asdefault');
  const others = [http, https].flatMap((point) =>
    [...(point?.options ?? [])]
      .filter(([key, value]) => !interpreted.test(key) && traefikFlag(value) !== false)
      .map(([key]) => ({
        message: `its entry point ${point?.name} sets ${key}, which Berth ignores`,
        remedy: key === 'http3' ? 'clients use HTTP/2 instead' : 'check that the applications work without it',
      })),
  );
  const entrance = { https: { redirect: true } };
  return isHttpsOnly ? [{ message: 'it serves routers only over HTTPS by default', entrance }, ...others] : others;
}
