import { type ApiObject, checkDnsSubdomain, type Ingress, type Service, tlsAcmeAnnotation } from '@berth/api';
import { describeValue } from '../document/compose-value.ts';
import { Fields } from '../document/fields.ts';
import { objectErrors } from './object-check.ts';
import { type ComposeService, type Conversion, metadataOf, serviceObjectName } from './object-parts.ts';
import { knownPorts } from './ports.ts';
import { firstRouter, traefikRoutes, type WebRoute } from './traefik-labels.ts';

const hostKey = 'x-berth-host';
const longFormKeys = ['host', 'path', 'port', 'https'];

/**
 * The Ingress of a service with `x-berth-host` or with Traefik's labels, and the Service behind it. Labels cause only
 * warnings, because files with any labels could be deployed before they had an effect.
 */
export function webObjects(
  service: ComposeService,
  all: readonly ComposeService[],
  selector: Readonly<Record<string, string>>,
  conversion: Conversion,
): readonly ApiObject[] {
  const { fields } = service;
  if (fields.has(hostKey)) {
    const objects = objectsOf(service, declaredRoutes(fields), selector, conversion, { ingressClassName: 'berth' });
    return typeof objects === 'string'
      ? (fields.error(hostKey, `${objects}; set \`port\` in the long form`) ?? [])
      : objects;
  }
  const at = firstRouter(service);
  if (at === undefined) return [];
  const traefik = all.find((each) => /(?:^|\/)traefik(?:[:@]|$)/.test(each.fields.text('image') ?? ''));
  const routes = traefik ? `the stack runs Traefik itself, as ${traefik.name}` : traefikRoutes(service, all);
  // Without a class, the Ingress goes to the cluster's default controller.
  const objects = typeof routes === 'string' ? routes : objectsOf(service, routes, selector, conversion, {});
  const error = typeof objects === 'string' ? objects : objects.flatMap(objectErrors)[0];
  if (error === undefined && typeof objects !== 'string') return objects;
  conversion.problems.warn(at, `ignored: the Traefik labels create no Ingress, because ${error}`);
  return [];
}

/** The key has a host name, a map, or a list of these. */
function declaredRoutes(fields: Fields): readonly WebRoute[] {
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

/** Returns a message if the port is ambiguous. */
function objectsOf(
  service: ComposeService,
  routes: readonly WebRoute[],
  selector: Readonly<Record<string, string>>,
  conversion: Conversion,
  spec: Pick<NonNullable<Ingress['spec']>, 'ingressClassName'>,
): readonly ApiObject[] | string {
  if (routes.length === 0) return [];
  const known = knownPorts(service).flatMap(({ port, protocol }) => (protocol === 'TCP' ? port : []));
  const [defaultPort = 80] = known.includes(80) ? [] : known;
  if (defaultPort !== 80 && known.length > 1 && routes.some(({ port }) => port === undefined))
    return `the service has several ports (${known.slice(0, 5).join(', ')}), and none is chosen`;
  const name = `${serviceObjectName(service.name).slice(0, 52)}-ingress`;
  const ports = [...new Set(routes.map(({ port = defaultPort }) => port))].map((port) => ({
    name: `http-${port}`,
    port,
  }));
  const metadata = metadataOf(conversion, name, { service: service.name });
  const backend: Service = { apiVersion: 'v1', kind: 'Service', metadata, spec: { selector, ports } };
  const rules = [...Map.groupBy(routes, ({ host }) => host)].map(([host, own]) => {
    const paths = own.map(({ path, pathType, port = defaultPort }) => ({
      path,
      pathType,
      backend: { service: { name, port: { number: port } } },
    }));
    return {
      host,
      http: { paths: [...new Map(paths.map((each) => [`${each.pathType} ${each.path}`, each])).values()] },
    };
  });
  // Each host has its own certificate, so a name that does not resolve yet blocks no other.
  const tls = [...new Set(routes.flatMap(({ host, https }) => (https ? host : [])))].map((host) => ({
    hosts: [host],
    secretName: `${host.replace('*', 'wildcard')}-tls`,
  }));
  const ingress: Ingress = {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'Ingress',
    metadata: { ...metadata, ...(tls.length > 0 && { annotations: { [tlsAcmeAnnotation]: 'true' } }) },
    spec: { ...spec, rules, ...(tls.length > 0 && { tls }) },
  };
  return [backend, ingress];
}
