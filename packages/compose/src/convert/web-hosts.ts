import {
  type ApiObject,
  checkDnsSubdomain,
  type Ingress,
  type ObjectMeta,
  type Service,
  tlsAcmeAnnotation,
} from '@berth/api';
import { describeValue } from '../document/compose-value.ts';
import { Fields } from '../document/fields.ts';
import { type ComposeService, type Conversion, metadataOf, serviceObjectName } from './object-parts.ts';
import { knownPorts } from './ports.ts';

export const hostKey = 'x-berth-host';
const longFormKeys = ['host', 'path', 'port', 'https'];

/** A host and path under which a service is published. */
export interface WebRoute {
  /** Empty for every host. */
  readonly host: string;
  readonly path: string;
  readonly pathType: 'Exact' | 'Prefix';
  /** The container port, if the file names one for this route. */
  readonly port: number | undefined;
  readonly https: boolean;
}

/** The Ingress of a service with `x-berth-host`, and the Service behind it. */
export function webObjects(
  service: ComposeService,
  selector: Readonly<Record<string, string>>,
  conversion: Conversion,
): readonly ApiObject[] {
  const declared = declaredRoutes(service.fields);
  if (declared.length === 0) return [];
  const known = knownPorts(service).flatMap(({ port, protocol }) => (protocol === 'TCP' ? port : []));
  const [defaultPort = 80] = known.includes(80) ? [] : known;
  if (defaultPort !== 80 && known.length > 1 && declared.some(({ port }) => port === undefined)) {
    const found = `the service has several ports (${known.slice(0, 5).join(', ')}), and none is chosen`;
    return service.fields.error(hostKey, `${found}; set \`port\` in the long form`) ?? [];
  }
  const routes = declared.map((route) => ({ ...route, port: route.port ?? defaultPort }));
  const metadata = metadataOf(conversion, ingressName(service), { service: service.name });
  return [
    serviceOf(
      metadata,
      selector,
      routes.map(({ port }) => port),
    ),
    ingressOf(metadata, ingressName(service), routes, 'berth'),
  ];
}

/** The key has a host name, a map, or a list of these. */
export function declaredRoutes(fields: Fields): readonly WebRoute[] {
  const { problems } = fields;
  const value = fields.find(hostKey);
  return (value?.kind === 'map' ? [value] : fields.list(hostKey)).flatMap((item): readonly WebRoute[] => {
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
    return [{ host, path, pathType: 'Prefix', port, https }];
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

/** `name` is that of the Service. Without a class, the Ingress goes to the cluster's default controller. */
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
  const tls = [...new Set(routes.flatMap(({ host, https }) => (https ? host : [])))].map((host) => ({
    hosts: [host],
    secretName: `${host.replace('*', 'wildcard')}-tls`,
  }));
  return {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'Ingress',
    metadata: {
      ...metadata,
      ...(tls.length > 0 && { annotations: { ...metadata.annotations, [tlsAcmeAnnotation]: 'true' } }),
    },
    spec: { ...(ingressClassName !== undefined && { ingressClassName }), rules, ...(tls.length > 0 && { tls }) },
  };
}
