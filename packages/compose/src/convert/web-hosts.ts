import {
  type ApiObject,
  checkDnsSubdomain,
  type Ingress,
  type ObjectMeta,
  podTemplateHash,
  type Service,
} from '@berth/api';
import { tlsAcmeAnnotation } from '@berth/api/ingress';
import { describeValue, type Origin } from '../document/compose-value.ts';
import { Fields } from '../document/fields.ts';
import { imageFactsOf } from './cluster-facts.ts';
import {
  certificateOf,
  certificateSecret,
  certificateSecretName,
  type HostCertificate,
  type OwnCertificate,
} from './host-certificates.ts';
import { checkOpenRoutes, type Login, loginAnnotations, loginOf, loginSecrets } from './host-passwords.ts';
import { lacksNetwork } from './networks.ts';
import { type ComposeService, type Conversion, metadataOf, serviceObjectName } from './object-parts.ts';
import { knownPorts, publishedPorts } from './ports.ts';

export const hostKey = 'x-berth-host';
const longFormKeys = [
  'host',
  'path',
  'port',
  'https',
  'timeout',
  'max_upload',
  'redirect_from',
  'basic_auth',
  'certificate',
];
const nginxPrefix = 'nginx.ingress.kubernetes.io/';

/** A host and path under which a service is published. */
export interface WebRoute {
  /** Empty for every host. */
  readonly host: string;
  readonly path: string;
  readonly pathType: 'Exact' | 'Prefix';
  /** The container port, if the file names one for this route. */
  readonly port: number | undefined;
  readonly https: boolean;
  /** The host has a certificate from the file, and needs no automatic one. */
  readonly hasCertificate?: boolean;
}

interface DeclaredRoute extends WebRoute {
  readonly at: Origin;
  readonly login?: Login | undefined;
  readonly certificate?: OwnCertificate | undefined;
  readonly annotations: Readonly<Record<string, string>>;
  /** For a name in `redirect_from`: where it is written. */
  readonly redirectedAt?: Origin;
}

/** The Ingresses of a service with `x-berth-host`, their Secrets, and the Service behind them. */
export function webObjects(
  service: ComposeService,
  selector: Readonly<Record<string, string>>,
  conversion: Conversion,
): readonly ApiObject[] {
  const declared = declaredRoutes(service.fields);
  warnOfProxyPorts(service, conversion);
  if (declared.length === 0) return [];
  if (lacksNetwork(service, conversion))
    return (
      service.fields.error(
        hostKey,
        'the proxy cannot reach a service with network_mode: none; remove one of the two',
      ) ?? []
    );
  const known = knownPorts(service).flatMap(({ port, protocol }) => (protocol === 'TCP' ? port : []));
  const [defaultPort = 80] = known.includes(80) ? [] : known;
  if (defaultPort !== 80 && known.length > 1 && declared.some(({ port }) => port === undefined)) {
    const found = `the service has several ports (${known.slice(0, 5).join(', ')}), and none is chosen`;
    return service.fields.error(hostKey, `${found}; set \`port\` in the long form`) ?? [];
  }
  if (known.length === 0 && declared.some(({ port, redirectedAt }) => port === undefined && redirectedAt === undefined))
    warnOfImagePorts(service, conversion);
  const all = [...conversion.project.services].flatMap(([owner, fields]) =>
    declaredRoutes(fields).map((route) => ({ ...route, owner })),
  );
  const certificates = certificatesOf(all, conversion);
  const routes = declared.map((route) => {
    const hasCertificate = certificates.has(route.host);
    const annotations = {
      ...route.annotations,
      ...loginAnnotations(service, route.login),
      ...(hasCertificate && { [tlsAcmeAnnotation]: 'false' }),
    };
    return { ...route, port: route.port ?? defaultPort, hasCertificate, annotations };
  });
  const metadata = metadataOf(conversion, ingressName(service), { service: service.name });
  checkRedirects(declared, all, conversion);
  checkOpenRoutes(
    declared.filter(({ redirectedAt }) => redirectedAt === undefined),
    all,
    conversion,
  );
  // Annotations apply to a whole Ingress, so routes with other settings get their own.
  const groups = [...Map.groupBy(routes, ({ annotations }) => JSON.stringify(annotations)).values()];
  const ingresses = groups.map((own, index) => {
    const { annotations = {}, host, path } = own[0] ?? {};
    const name = index === 0 ? ingressName(service) : `${ingressName(service)}.${podTemplateHash([host, path])}`;
    return ingressOf(
      metadataOf(conversion, name, { service: service.name, annotations }),
      ingressName(service),
      own,
      'berth',
    );
  });
  const ownCertificates = [...certificates.values()].filter((each) => each.service === service.name);
  return [
    ...loginSecrets(
      service,
      declared.map(({ login }) => login),
      conversion,
    ),
    ...ownCertificates.flatMap((each) => certificateSecret(each, conversion) ?? []),
    serviceOf(
      metadata,
      selector,
      routes.map(({ port }) => port),
    ),
    ...ingresses,
  ];
}

/** By host. A certificate serves all paths of its host, and belongs to the first service that names it. */
function certificatesOf(
  all: readonly (DeclaredRoute & { readonly owner: string })[],
  { problems }: Conversion,
): ReadonlyMap<string, HostCertificate> {
  const certificates = new Map<string, HostCertificate>();
  for (const { certificate, host, owner } of all) {
    if (certificate === undefined) continue;
    const { chain, key } = certificates.get(host)?.certificate ?? certificate;
    if (chain.text !== certificate.chain.text || key.text !== certificate.key.text)
      problems.error(
        certificate.chain.at,
        `expected one certificate for ${host}, but another entry names other secrets`,
      );
    if (!certificates.has(host)) certificates.set(host, { certificate, host, service: owner });
  }
  return certificates;
}

/** The default stays at 80, because an image can serve that port and expose only those of its base image. */
function warnOfImagePorts(service: ComposeService, conversion: Conversion): void {
  const ports = imageFactsOf(service, conversion)?.ports ?? [];
  if (ports.length === 0 || ports.includes(80)) return;
  service.fields.warn(
    hostKey,
    `requests go to port 80, but the image exposes ${ports.slice(0, 5).join(', ')}; name the program's port, as in \`expose: ["${ports[0]}"]\``,
  );
}

function warnOfProxyPorts(service: ComposeService, conversion: Conversion): void {
  if (!conversion.project.services.values().some((fields) => fields.has(hostKey))) return;
  const taken = publishedPorts(service, conversion).filter(
    ({ protocol, published }) => protocol === 'TCP' && (published === 80 || published === 443),
  );
  if (taken.length === 0) return;
  const entries = taken.map(({ published, target }) => `"${published}:${target}"`).join(' and ');
  service.fields.problems.warnOfDanger(
    service.fields.at('ports'),
    `proxy-ports:${service.name}`,
    `the proxy for ${hostKey} needs the ports 80 and 443 of the nodes; remove ${entries}`,
  );
}

function checkRedirects(
  own: readonly DeclaredRoute[],
  routes: readonly DeclaredRoute[],
  { problems }: Conversion,
): void {
  const all = Map.groupBy(routes, ({ host }) => host);
  for (const { host, redirectedAt } of own)
    if (redirectedAt !== undefined && all.get(host)?.length !== 1)
      problems.error(redirectedAt, `expected a name that the stack does not serve or redirect elsewhere, got ${host}`);
}

/** The key has a host name, a map, or a list of these. */
export function declaredRoutes(fields: Fields): readonly DeclaredRoute[] {
  const { problems } = fields;
  const value = fields.find(hostKey);
  return (value?.kind === 'map' ? [value] : fields.list(hostKey)).flatMap((item): readonly DeclaredRoute[] => {
    const long = item.kind === 'map' ? new Fields(item, problems) : undefined;
    for (const name of long?.names.filter((each) => !longFormKeys.includes(each)) ?? [])
      long?.error(name, `unknown key; expected one of ${longFormKeys.join(', ')}`);
    const host = (item.kind === 'text' ? item.text : (long?.text('host') ?? '')).toLowerCase();
    if (checkDnsSubdomain(host.replace(/^\*\./, '')) !== undefined) {
      const found = long === undefined ? describeValue(item) : JSON.stringify(host);
      problems.error(long?.at('host') ?? item.at, `expected a host name such as shop.example.com, got ${found}`);
      return [];
    }
    const [path, port, https] = [long?.text('path') ?? '/', long?.whole('port'), long?.flag('https') ?? true];
    if (!path.startsWith('/')) long?.error('path', `expected a path that starts with /, got ${JSON.stringify(path)}`);
    if (port !== undefined && (port < 1 || port > 65_535))
      long?.error('port', `expected a port from 1 to 65535, got ${port}`);
    const route = { at: item.at, host, path, pathType: 'Prefix', port, https, annotations: {} } as const;
    if (long === undefined) return [route];
    const target = { ...route, annotations: limitsOf(long), certificate: certificateOf(long) };
    return [{ ...target, login: loginOf(long) }, ...redirectsTo(target, long)];
  });
}

function limitsOf(long: Fields): Readonly<Record<string, string>> {
  const [seconds, bytes] = [long.seconds('timeout'), long.size('max_upload', 2 ** 14)];
  if (seconds !== undefined && (seconds < 1 || seconds > 86_400))
    long.error('timeout', `expected a duration from 1s to 24h, got ${describeValue(long.find('timeout'))}`);
  if (bytes !== undefined && bytes < 0)
    long.error('max_upload', `expected a size such as 100m, or 0 for no limit, got ${bytes}`);
  return {
    ...(seconds !== undefined && { [`${nginxPrefix}proxy-read-timeout`]: String(Math.ceil(seconds)) }),
    ...(bytes !== undefined && { [`${nginxPrefix}proxy-body-size`]: String(bytes) }),
  };
}

/** A redirect keeps the scheme, because its target may have no certificate yet. */
function redirectsTo(target: DeclaredRoute, long: Fields): readonly DeclaredRoute[] {
  const annotations = {
    [`${nginxPrefix}permanent-redirect`]: `$scheme://${target.host}$request_uri`,
    [`${nginxPrefix}permanent-redirect-code`]: '308',
  };
  return long.texts('redirect_from').flatMap(({ at, text }) => {
    const host = text.toLowerCase();
    if (target.host.startsWith('*')) long.problems.error(at, `expected one host as the target, got ${target.host}`);
    else if (checkDnsSubdomain(host) !== undefined || !host.includes('.'))
      long.problems.error(at, `expected a host name such as www.${target.host}, got ${JSON.stringify(text)}`);
    else return { ...target, host, path: '/', annotations, redirectedAt: at };
    return [];
  });
}

/** The name of a service's first Ingress, and of the Service behind it. */
export function ingressName({ name }: ComposeService): string {
  return `${serviceObjectName(name).slice(0, 52)}-ingress`;
}

export function serviceOf(
  metadata: ObjectMeta,
  selector: Readonly<Record<string, string>>,
  numbers: readonly number[],
): Service {
  const ports = [...new Set(numbers)].map((port) => ({ name: `http-${port}`, port }));
  return { apiVersion: 'v1', kind: 'Service', metadata, spec: { selector, ports } };
}

/**
 * `name` is that of the Service. Without a class, the Ingress goes to the cluster's default controller. All routes have
 * the same `hasCertificate`.
 */
export function ingressOf(
  metadata: ObjectMeta,
  name: string,
  routes: readonly WebRoute[],
  ingressClassName: string | undefined,
): Ingress {
  const rules = [...Map.groupBy(routes, ({ host }) => host)].map(([host, own]) => {
    const paths = own.map(({ path, pathType, port = 80 }) => ({
      path,
      pathType,
      backend: { service: { name, port: { number: port } } },
    }));
    return {
      ...(host !== '' && { host }),
      http: { paths: [...new Map(paths.map((each) => [`${each.pathType} ${each.path}`, each])).values()] },
    };
  });
  // Each host has its own certificate, so a name that does not resolve yet blocks no other.
  const isAutomatic = routes.every(({ hasCertificate }) => !hasCertificate);
  const tls = [...new Set(routes.flatMap(({ host, https }) => (https ? host : [])))].map((host) => ({
    hosts: [host],
    secretName: isAutomatic ? `${host.replace('*', 'wildcard')}-tls` : certificateSecretName(host),
  }));
  return {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'Ingress',
    metadata: {
      ...metadata,
      ...(tls.length > 0 && isAutomatic && { annotations: { ...metadata.annotations, [tlsAcmeAnnotation]: 'true' } }),
    },
    spec: { ...(ingressClassName !== undefined && { ingressClassName }), rules, ...(tls.length > 0 && { tls }) },
  };
}
