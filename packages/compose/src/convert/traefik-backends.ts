import { traefikAnnotationPrefix, traefikFlag } from '@berth/api/ingress';
import { imageFactsOf } from './cluster-facts.ts';
import type { ComposeService, Conversion } from './object-parts.ts';
import { knownPorts } from './ports.ts';
import { type Definition, localName } from './traefik-labels.ts';

/** Where a router sends its requests. */
export interface Backend {
  /** The name of the Traefik service. */
  readonly name: string;
  readonly service: ComposeService;
  readonly port: number;
  /** For the Service. */
  readonly annotations: Readonly<Record<string, string>>;
  readonly differences: readonly string[];
}

const remedies: readonly (readonly [RegExp, string])[] = [
  [/healthcheck/, 'give the Compose service a healthcheck'],
  [/passhostheader/, 'set Host in customRequestHeaders of a headers middleware'],
  [
    /serverstransport/,
    "remove it, unless the container's certificate must be verified, which needs a BackendTLSPolicy",
  ],
];
const portRemedy = 'set traefik.http.services.NAME.loadbalancer.server.port';
export const unknownImagePort: string = `it uses port 80 until a deploy finds an EXPOSE in the image; ${portRemedy}`;
const cookieOption = /^sticky\.cookie(?:\.(?:name|secure|httponly|samesite|maxage|path|domain))?$/;

/** Follows the router's reference as Traefik does. A text says why there is no backend, with a remedy. */
export function backendOf(
  { options, owner }: Definition,
  definitions: readonly Definition[],
  conversion: Conversion,
): Backend | string {
  const wanted = localName(options.get('service')?.value ?? '');
  const services = definitions.filter(({ section }) => section === 'http.services');
  const own = services.filter((each) => each.owner === owner);
  if (wanted === '' && own.length > 1)
    return `its container defines ${own.length} services; choose one with the option service`;
  const named = wanted === '' ? own : services.filter(({ name }) => name === wanted);
  const definition = named.find((each) => each.owner === owner) ?? named[0];
  if (definition !== undefined) return definedBackend(definition, services, conversion);
  // Traefik names the service of a container without service labels after the container.
  const isMeant = (name: string): boolean =>
    [name, `${name}-${conversion.stack}`, `${conversion.stack}-${name}`].some(
      (each) => each.toLowerCase().replaceAll('_', '-') === wanted,
    );
  const [name, fields] = [...conversion.project.services].find(([each]) => isMeant(each)) ?? [];
  const service = wanted === '' ? owner : name && fields && { name, fields };
  if (!service || services.some((each) => each.owner.name === service.name))
    return `no label of the stack defines its service ${wanted}; set traefik.http.services.NAME.loadbalancer.server.port on a service of the stack, and use that name`;
  return { name: service.name, service, annotations: {}, ...defaultPort(service, conversion) };
}

export function isAmbiguousService(refusal: string): boolean {
  return refusal.startsWith('its container defines ');
}

function definedBackend(
  { name, options, owner }: Definition,
  services: readonly Definition[],
  conversion: Conversion,
): Backend | string {
  const annotations: Record<string, string> = {};
  const differences: string[] = [];
  let port: number | undefined;
  for (const [full, { key, value }] of options) {
    const option = full.replace(/^loadbalancer\./, '').replace(/^sticky$/, 'sticky.cookie');
    const found = `its service ${name} has ${key}=${value}`;
    if (option === full || option === 'server.url')
      return `${found}, which is not supported; use loadbalancer.server.port, or write an HTTPRoute`;
    if (option === 'server.port') {
      port = value === '' ? undefined : Number(value);
      if (!/^\d*$/.test(value) || port === 0 || Number(value) > 65_535) return `${found}; use a port from 1 to 65535`;
    } else if (option === 'server.scheme') {
      if (!/^(?:https?|h2c)$/i.test(value)) return `${found}; use http, https or h2c`;
      if (value !== 'http') annotations[`${traefikAnnotationPrefix}service.serversscheme`] = value;
    } else if (cookieOption.test(option))
      annotations[`${traefikAnnotationPrefix}service.${option}`] = value || (option === 'sticky.cookie' ? 'true' : '');
    else if (!(option === 'passhostheader' && traefikFlag(value)) && option !== 'responseforwarding.flushinterval')
      differences.push(
        `${key} of its service ${name} is ignored; ${remedies.find(([pattern]) => pattern.test(option))?.[1] ?? 'correct its name, or remove it'}`,
      );
  }
  if (services.some((each) => each.name === name && each.owner !== owner))
    differences.push(
      `several Compose services define its service ${name}, but only ${owner.name} gets the requests; use deploy.replicas`,
    );
  const chosen = port === undefined ? defaultPort(owner, conversion) : { port, differences: [] };
  return { name, service: owner, annotations, port: chosen.port, differences: [...differences, ...chosen.differences] };
}

/** Traefik takes the lowest port. Port 80 and the only port in the file come first, as in earlier versions of Berth. */
function defaultPort(service: ComposeService, conversion: Conversion): Pick<Backend, 'differences' | 'port'> {
  const declared = knownPorts(service).flatMap(({ port, protocol }) => (protocol === 'TCP' ? port : []));
  const all = [...declared, ...(imageFactsOf(service, conversion)?.ports ?? [])];
  const [lowest] = all.sort((one, other) => one - other);
  if (lowest === undefined) return { port: 80, differences: [unknownImagePort] };
  const port = (declared.length === 1 ? declared[0] : all.find((each) => each === 80)) ?? lowest;
  return {
    port,
    differences: port === lowest ? [] : [`it uses port ${port}, but Traefik would use ${lowest}; ${portRemedy}`],
  };
}
