import { type ApiObject, imageBaseName, type Service } from '@berth/api';
import { dnsAliasesOf } from '@berth/api/stack';
import { fileDanger, Problems, placeOf } from '../document/problems.ts';
import { checkBypassedProtections } from './bypassed-protections.ts';
import { type ComposeService, type Conversion, metadataOf, objectName, serviceLabel } from './object-parts.ts';
import { isAmbiguousService } from './traefik-backends.ts';
import { type RouterObjects, routerObjects, webRouteOf } from './traefik-ingresses.ts';
import { type Definition, traefikLabels } from './traefik-labels.ts';
import { authServers, stackMiddlewares } from './traefik-middlewares.ts';
import { hasOwnEntryPoint, onlyRedirects, type Router, routerOf, usesHttps } from './traefik-routers.ts';
import { declaredRoutes, hostKey, ingressName, ingressOf, serviceOf } from './web-hosts.ts';

/** What became of one router of Traefik's labels. The cluster decides the rest when it compiles the Ingresses. */
export interface RouterResult {
  readonly name: string;
  readonly protocol: 'http' | 'tcp' | 'udp';
  /** The Compose service that has the labels. */
  readonly service: string;
  /** `compose.yaml:12:5` */
  readonly place: string;
  readonly rule: string;
  /** Its service has `traefik.enable`, without which Traefik may be configured to ignore it. */
  readonly isEnabled: boolean;
  /** It only sends the clients of every host to HTTPS. */
  readonly redirectsAll?: true;
  /** An `unneeded` router belongs to Traefik itself, or `x-berth-host` replaces it. */
  readonly outcome: 'converted' | 'refused' | 'unneeded';
  /** Their names. Those of a refused router respond with 503. */
  readonly ingresses: readonly string[];
  /** Each has the form `problem; remedy`. */
  readonly differences: readonly string[];
}

export interface TraefikStack {
  /** In the order in which they must be written. */
  readonly objects: readonly ApiObject[];
  readonly routers: readonly RouterResult[];
  /** Adds the ports at which middlewares may ask the service to the Service of one of its names. */
  withAuthPorts(service: Service): Service;
}

type SelectorOf = (service: ComposeService) => Readonly<Record<string, string>>;
type Verdict = Pick<RouterResult, 'differences' | 'outcome' | 'redirectsAll'>;

/** A router that cannot be converted responds with 503. It is an error only if another route would bypass it. */
export function traefikStack(
  services: readonly ComposeService[],
  selectorOf: SelectorOf,
  conversion: Conversion,
): TraefikStack {
  const traefik = services.find(isTraefik);
  const isLeft = traefik !== undefined && !conversion.replacesTraefik;
  const obstacle = conversion.cluster?.middlewareObstacle;
  checkBypassedProtections(services, conversion, { isApplied: !isLeft && obstacle === undefined });
  if (isLeft) return leftToTraefik(traefik, services, conversion);
  const labels = traefikLabels(services, conversion);
  const middlewares = stackMiddlewares(labels.definitions, conversion);
  const results: RouterResult[] = [];
  const read = labels.definitions.filter(isRouter).flatMap((definition) => {
    const router = routerOf(definition, labels, middlewares, conversion);
    const verdict = omission(router, traefik);
    if (verdict !== undefined) results.push(reported(definition, verdict, [], conversion));
    return verdict === undefined ? router : [];
  });
  const routers = obstacle === undefined ? read : read.map((router) => asPlainRouter(router, read, obstacle));
  const otherHosts = services.flatMap(({ fields }) => declaredRoutes(fields).map(({ host }) => host));
  const made =
    obstacle === undefined
      ? routerObjects(routers, otherHosts, selectorOf, conversion)
      : plainObjects(routers, selectorOf, conversion);
  for (const router of routers) {
    const { definition, differences, refusals } = router;
    const verdict: Verdict =
      refusals.length > 0 ? { outcome: 'refused', differences: refusals } : { outcome: 'converted', differences };
    results.push(reported(definition, verdict, made.ingresses.get(router) ?? [], conversion));
  }
  warnOfUnusedServices(labels.definitions, read, conversion);
  const defined = [...middlewares.byName.values()].flatMap((each) =>
    typeof each === 'string' || obstacle ? [] : [...each.secrets, each.middleware],
  );
  return {
    objects: [...new Set([...defined, ...made.services, ...[...made.ingresses.values()].flat()])],
    routers: results,
    withAuthPorts: (service) => withAuthPorts(service, authServers(middlewares), routers),
  };
}

export function isTraefik({ fields }: ComposeService): boolean {
  return imageBaseName(fields.text('image') ?? '') === 'traefik';
}

/** The names of the services whose labels define a router or its backend, whichever proxy serves it. */
export function servicesWithRoutes(services: readonly ComposeService[], conversion: Conversion): readonly string[] {
  const { definitions } = traefikLabels(services, { ...conversion, problems: new Problems() });
  return definitions.flatMap(({ owner, section }) => (section === 'http.middlewares' ? [] : [owner.name]));
}

export function hasRouters(services: readonly ComposeService[], conversion: Conversion): boolean {
  return traefikLabels(services, { ...conversion, problems: new Problems() }).definitions.some(isRouter);
}

function isRouter({ section }: Definition): boolean {
  return section.endsWith('.routers');
}

function leftToTraefik(
  traefik: ComposeService,
  services: readonly ComposeService[],
  conversion: Conversion,
): TraefikStack {
  const quiet = { ...conversion, problems: new Problems() };
  const definitions = traefikLabels(services, quiet).definitions.filter(isRouter);
  const reason = `the stack runs Traefik itself, as ${traefik.name}; remove that service to have Berth serve them`;
  if (definitions[0] !== undefined)
    conversion.problems.warnOfDanger(
      definitions[0].at,
      `own-traefik:${traefik.name}`,
      `the sites of the Traefik labels will be down, because Traefik cannot read labels in Berth, and ${reason}`,
    );
  const routers = definitions.map((each) => reported(each, { outcome: 'refused', differences: [reason] }, [], quiet));
  return { objects: [], routers, withAuthPorts: (service) => service };
}

/** Why a router gets no Ingress, not even one that responds with 503. */
function omission(router: Router, traefik: ComposeService | undefined): Verdict | undefined {
  const { options, owner, section } = router.definition;
  const unneeded = (difference: string): Verdict => ({ outcome: 'unneeded', differences: [difference] });
  if (section !== 'http.routers')
    return {
      outcome: 'refused',
      differences: ['TCP and UDP routers are not converted; publish the port with `ports`, or write a TLSRoute'],
    };
  if (owner.fields.has(hostKey)) return unneeded(`${hostKey} replaces it and its middlewares; remove one of the two`);
  if (onlyRedirects(router) && router.alternatives.every((each) => Object.keys(each).length === 0))
    return { ...unneeded('it redirects every host to HTTPS; set that on the Entrance'), redirectsAll: true };
  // As a refused router, it would respond with 503 in place of the redirect that its host gets anyway.
  if (onlyRedirects(router) && router.refusals.length > 0 && router.refusals.every(isAmbiguousService))
    return unneeded(`${router.refusals[0]}, or remove it: Traefik ignores it too, and a host with TLS is redirected`);
  const isInternal = /^(?!noop@).*@internal$/.test(options.get('service')?.value ?? '');
  const redirects = router.middlewares.some(({ type }) => type === 'redirectRegex');
  if (isInternal || (traefik !== undefined && router.backend?.service.name === traefik.name && !redirects))
    return unneeded("it leads to Traefik itself; remove it, and use Berth's dashboard");
  return undefined;
}

function reported(
  { at, isEnabled, name, options, owner, section }: Definition,
  verdict: Verdict,
  ingresses: readonly ApiObject[],
  { problems }: Conversion,
): RouterResult {
  const state = verdict.outcome === 'converted' ? '' : ingresses.length > 0 ? ' responds with 503' : ' is not served';
  const weight = verdict.outcome === 'refused' ? { danger: fileDanger(`router:${name}`) } : {};
  for (const difference of verdict.differences) problems.warn(at, `the router ${name}${state}: ${difference}`, weight);
  return {
    name,
    protocol: section.split('.')[0] as RouterResult['protocol'],
    service: owner.name,
    place: placeOf(at),
    isEnabled,
    rule: options.get('rule')?.value ?? '',
    ingresses: ingresses.map(({ metadata }) => metadata.name ?? ''),
    ...verdict,
  };
}

function warnOfUnusedServices(
  definitions: readonly Definition[],
  routers: readonly Router[],
  { problems }: Conversion,
): void {
  for (const { at, name, owner, section } of definitions) {
    if (section !== 'http.services' || definitions.some((each) => isRouter(each) && each.owner === owner)) continue;
    if (!routers.some(({ backend }) => backend?.name === name))
      problems.warn(at, `ignored: no router of the stack uses the service ${name}; add a router with a Host rule`);
  }
}

/** The middleware may belong to another stack, so the ports of the service's own routers are included. */
function withAuthPorts(service: Service, servers: ReturnType<typeof authServers>, routers: readonly Router[]): Service {
  const { metadata, spec } = service;
  const isNamed = (host: string): boolean =>
    objectName(host.split(`.${metadata.namespace}`)[0] ?? '') === metadata.name ||
    dnsAliasesOf(metadata).includes(host);
  const wanted = new Set([
    ...servers.flatMap(({ host, port }) => (isNamed(host) ? port : [])),
    ...routers.flatMap(({ backend }) =>
      backend && objectName(backend.service.name) === metadata.labels?.[serviceLabel] ? backend.port : [],
    ),
  ]);
  for (const { port, protocol } of spec.ports ?? []) if (protocol === 'TCP') wanted.delete(port);
  if (wanted.size === 0) return service;
  const added = [...wanted].map((port) => ({ name: `tcp-${port}`, protocol: 'TCP', port, targetPort: port }));
  return { ...service, spec: { ...spec, ports: [...(spec.ports ?? []), ...added] } };
}

/** Where annotations may be ignored, a service is published only if none of its routers depends on them. */
function asPlainRouter(router: Router, all: readonly Router[], obstacle: string): Router {
  const isPlain = (each: Router): boolean =>
    each.refusals.length === 0 &&
    !hasOwnEntryPoint(each) &&
    each.backend?.service.name === each.definition.owner.name &&
    !Object.keys(each.backend.annotations).some((key) => key.endsWith('scheme')) &&
    each.middlewares.every(({ type }) => type === 'redirectScheme' || type === 'compress') &&
    each.alternatives.every(
      ({ host, path, ...rest }) => host && path?.type !== 'regex' && Object.keys(rest).length === 0,
    );
  const { owner } = router.definition;
  const related = all.filter(
    ({ backend, definition }) => definition.owner === owner || backend?.service.name === owner.name,
  );
  if (related.every(isPlain))
    return {
      ...router,
      differences: [...router.differences, `only its hosts and paths are converted, because ${obstacle}`],
    };
  return {
    ...router,
    refusals: [...router.refusals, `a router of ${owner.name} needs more than hosts and paths, but ${obstacle}`],
  };
}

function plainObjects(routers: readonly Router[], selectorOf: SelectorOf, conversion: Conversion): RouterObjects {
  // A host with a certificate is redirected to HTTPS anyway.
  const served = routers.filter((router) => router.refusals.length === 0 && !onlyRedirects(router));
  const made = [...Map.groupBy(served, ({ definition }) => definition.owner)].map(([owner, own]) => {
    const metadata = metadataOf(conversion, ingressName(owner), { service: owner.name });
    const routes = own.flatMap((router) => {
      const https = usesHttps({ ...router, tls: router.tls ?? false });
      return router.alternatives.map((each) => ({ ...webRouteOf(each, router), https }));
    });
    const service = serviceOf(
      metadata,
      selectorOf(owner),
      routes.flatMap(({ port }) => port ?? []),
    );
    return { own, service, ingress: ingressOf(metadata, ingressName(owner), routes, conversion.cluster?.ingressClass) };
  });
  return {
    services: made.map(({ service }) => service),
    ingresses: new Map(made.flatMap(({ ingress, own }) => own.map((router) => [router, [ingress]]))),
  };
}
