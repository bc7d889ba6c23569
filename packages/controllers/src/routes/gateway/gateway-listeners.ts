import type { HostPattern, RouteTable, Stored } from '@berth/api';
import {
  type Gateway,
  type GatewayClass,
  type GatewayListener,
  gatewayGroup,
  gatewayResources,
  type ListenerSet,
} from '@berth/api/ingress';
import { type CertificateRequest, orderObstacle } from '../certificates/certificate-requests.ts';
import {
  certManagerAdvice,
  requestsCertificates,
  type SecretIssuer,
  secretIssuer,
} from '../certificates/secret-issuers.ts';
import { everyHost } from '../inputs/host-patterns.ts';
import {
  controllerName,
  dnsZone,
  type Fault,
  ingressMode,
  namespaceOf,
  oldestFirst,
  type RouteView,
  type TableDraft,
} from '../inputs/route-inputs.ts';
import { StepPass, type StepView } from '../inputs/step-cache.ts';
import { gatewayRefusal } from './gateway-allowance.ts';
import { entranceFault, type GatewayEntrance, gatewayClassEntrance, gatewayEntrance } from './gateway-entrance.ts';
import { allowsNamespace, isCoreKind, parentKey, referencedParent } from './gateway-references.ts';
import { listenerExcess } from './listener-budget.ts';
import { type FurtherCertificates, furtherCertificates, referencedCertificate } from './listener-certificates.ts';
import { isTakenAsNodePort } from './node-ports.ts';

export interface Listener {
  readonly owner: Stored<Gateway | ListenerSet>;
  readonly spec: GatewayListener;
  readonly host: HostPattern;
  /** The kinds of routes that may attach. */
  readonly kinds: readonly string[];
  /** Why the listener is not accepted. */
  readonly rejection: Fault | undefined;
  readonly unresolved: Fault | undefined;
  /** The key of its certificate in the table. */
  readonly certificate: string | undefined;
  /** The issuer of its first certificate. */
  readonly issuer: SecretIssuer | undefined;
  /** Undefined without a valid first certificate. */
  readonly certificatesByName: FurtherCertificates['byName'] | undefined;
  /** Accepted, and has a certificate if it needs one. */
  readonly isServed: boolean;
}

/** A Gateway or ListenerSet. */
export interface ListenerOwner {
  readonly object: Stored<Gateway | ListenerSet>;
  /** Why none of its listeners is served. */
  readonly rejection: Fault | undefined;
  readonly listeners: readonly Listener[];
}

export interface CompiledGateway {
  /** `namespace/name`. */
  readonly key: string;
  readonly entrance: GatewayEntrance;
  readonly gateway: ListenerOwner;
  readonly sets: readonly ListenerOwner[];
  /** Those of the Gateway, then those of its ListenerSets. */
  readonly listeners: readonly Listener[];
  readonly requests: readonly CertificateRequest[];
  /** The Gateway and its ListenerSets, by `parentKey`. */
  readonly owners: ReadonlyMap<string, ListenerOwner>;
  readonly certificates: RouteTable;
}

/** An accepted listener for each `PORT` and each `PORT HOST`. */
type TakenPorts = Map<string, GatewayListener>;

const routeKindsByProtocol: ReadonlyMap<string, readonly string[]> = new Map([
  ['HTTP', ['HTTPRoute', 'GRPCRoute']],
  ['HTTPS', ['HTTPRoute', 'GRPCRoute']],
  ['TLS', ['TLSRoute']],
]);

export function ownGatewayClasses(view: RouteView): readonly Stored<GatewayClass>[] {
  if (ingressMode(view) === 'off') return [];
  const classes = oldestFirst<GatewayClass>(view, gatewayResources.gatewayClasses);
  return classes.filter(({ spec }) => spec.controllerName === controllerName);
}

export function classRejection(view: RouteView, gatewayClass: GatewayClass): Fault | undefined {
  const message = gatewayClassEntrance(new StepPass(view), gatewayClass);
  return typeof message === 'string' ? { reason: 'InvalidParameters', message } : undefined;
}

function setsByParent(view: StepView): ReadonlyMap<string, readonly Stored<ListenerSet>[]> {
  const sets = oldestFirst<ListenerSet>(view, gatewayResources.listenerSets);
  return Map.groupBy(sets, (set) => referencedParent(set, set.spec.parentRef));
}

/** A step of its own, so that a change of a ListenerSet recompiles only its Gateway. */
function setsOf(view: StepView, parent: string): readonly Stored<ListenerSet>[] {
  return view.result(setsByParent).get(parent) ?? [];
}

/** The Gateway with this `parentKey`, or the Gateway of the ListenerSet with it. */
export function gatewayOf(view: StepView, parent: string): CompiledGateway | undefined {
  const [kind, key = ''] = parent.split(/ (.*)/s);
  if (kind !== 'ListenerSet') return kind === 'Gateway' ? view.result(compileGateway, key) : undefined;
  const set = view.of(gatewayResources.listenerSets).get(key) as Stored<ListenerSet> | undefined;
  const gateway = set && referencedParent(set, set.spec.parentRef);
  return gateway?.startsWith('Gateway ') ? gatewayOf(view, gateway) : undefined;
}

/** Decides on the listeners of a Gateway. Undefined unless it belongs to the built-in controller. */
export function compileGateway(view: StepView, key: string): CompiledGateway | undefined {
  const object = view.of(gatewayResources.gateways).get(key) as Stored<Gateway> | undefined;
  const gatewayClass = ownGatewayClasses(view).find(({ metadata }) => metadata.name === object?.spec.gatewayClassName);
  if (object === undefined || gatewayClass === undefined) return undefined;
  const entrance = gatewayEntrance(view, gatewayClass, object);
  const table: TableDraft = {};
  const listeners: Listener[] = [];
  const taken: TakenPorts = new Map();
  const ownerOf = (owner: ListenerOwner['object'], fault: Fault | undefined): ListenerOwner => {
    const rejection = fault ?? limitFault(view, owner);
    const specs = rejection === undefined ? owner.spec.listeners : [];
    const own = specs.map((spec) => listenerOf(view, { key, entrance, table, taken }, owner, spec));
    for (const { spec } of own.filter((listener) => listener.rejection === undefined))
      taken.set(`${spec.port}`, spec).set(`${spec.port} ${spec.hostname ?? everyHost}`, spec);
    listeners.push(...own);
    return { object: owner, rejection, listeners: own };
  };
  const gateway = ownerOf(object, entrance.rejection ?? gatewayRejection(object) ?? gatewayRefusal(view, object));
  const sets = view
    .result(setsOf, parentKey(object))
    .map((set) => ownerOf(set, setRejection(view, object, gateway.rejection, set)));
  const hasPort80 = taken.get('80')?.protocol === 'HTTP';
  const byHost = Map.groupBy(
    listeners.filter(({ rejection }) => rejection === undefined),
    ({ host }) => host,
  );
  const requests = (hasPort80 || dnsZone(view) !== undefined ? listeners : [])
    .flatMap((each) => requestOf(key, each, byHost.get(each.host)?.[0]) ?? [])
    .map((request): CertificateRequest => (hasPort80 ? request : { ...request, lacksHttp: true }));
  const owners = new Map([gateway, ...sets].map((owner) => [parentKey(owner.object), owner]));
  return { key, entrance, gateway, sets, listeners, requests, owners, certificates: table };
}

function limitFault(view: StepView, owner: ListenerOwner['object']): Fault | undefined {
  const message = listenerExcess(view, owner);
  return message === undefined ? undefined : { reason: 'Invalid', message };
}

function gatewayRejection({ spec }: Gateway): Fault | undefined {
  // Ignoring the validation of client certificates would expose the routes.
  if ((spec.tls?.frontend ?? spec.tls?.backend) !== undefined)
    return { reason: 'Invalid', message: 'client certificates (spec.tls) are not supported' };
  return undefined;
}

function setRejection(
  view: StepView,
  gateway: Stored<Gateway>,
  rejection: Fault | undefined,
  set: Stored<ListenerSet>,
): Fault | undefined {
  if (!allowsNamespace(view, gateway, gateway.spec.allowedListeners?.namespaces ?? {}, set))
    return { reason: 'NotAllowed', message: 'spec.allowedListeners of the Gateway does not allow this namespace' };
  return rejection && { reason: 'ParentNotAccepted', message: 'the Gateway is not accepted' };
}

interface GatewayDraft {
  readonly key: string;
  readonly entrance: GatewayEntrance;
  readonly table: TableDraft;
  /** The listeners of the owners that take precedence. */
  readonly taken: TakenPorts;
}

function portFault(view: StepView, gateway: string, { port }: GatewayListener): Fault | undefined {
  if (!view.result(isTakenAsNodePort, `${gateway} ${port}`)) return undefined;
  return { reason: 'PortUnavailable', message: `port ${port} is the node port of a Service; choose another port` };
}

function listenerOf(
  view: StepView,
  { key: gateway, entrance, table, taken }: GatewayDraft,
  owner: Listener['owner'],
  spec: GatewayListener,
): Listener {
  const supported = routeKindsByProtocol.get(spec.protocol);
  const rivals = [
    ...[`${spec.port}`, `${spec.port} ${spec.hostname ?? everyHost}`].flatMap((key) => taken.get(key) ?? []),
    ...owner.spec.listeners.filter((other) => other !== spec && routeKindsByProtocol.has(other.protocol)),
  ];
  const unsupported = { reason: 'UnsupportedProtocol', message: `protocol ${spec.protocol} is not HTTP, HTTPS or TLS` };
  const rejection =
    conflictOf(spec, rivals) ??
    (supported === undefined ? unsupported : (entranceFault(entrance, spec) ?? portFault(view, gateway, spec)));
  const named = spec.allowedRoutes?.kinds ?? [];
  const valid = named.filter(({ group = gatewayGroup, kind }) => group === gatewayGroup && supported?.includes(kind));
  const invalidKinds = {
    reason: 'InvalidRouteKinds',
    message: `allowedRoutes.kinds has a kind that protocol ${spec.protocol} does not support`,
  };
  const certificate =
    rejection === undefined && terminatesTls(spec) ? certificateOf(view, table, owner, spec) : undefined;
  const certificateFault = typeof certificate === 'object' ? certificate : undefined;
  const further =
    typeof certificate === 'string' ? furtherCertificates(view, table, { owner, spec }, certificate) : undefined;
  const [closed] = entrance.effects.errors.map((error) => ({
    reason: 'InvalidParameters',
    message: `all routes respond with 503: ${error}`,
  }));
  return {
    owner,
    spec,
    host: spec.hostname ?? everyHost,
    kinds: named.length === 0 ? (supported ?? []) : valid.map(({ kind }) => kind),
    rejection,
    issuer: rejection === undefined ? issuerOf(view, owner, spec) : undefined,
    certificatesByName: further?.byName,
    unresolved:
      certificateFault ?? closed ?? further?.fault ?? (valid.length < named.length ? invalidKinds : undefined),
    certificate: typeof certificate === 'string' ? certificate : undefined,
    isServed: rejection === undefined && certificateFault === undefined,
  };
}

function terminatesTls({ protocol, tls }: GatewayListener): boolean {
  return protocol === 'HTTPS' || (protocol === 'TLS' && tls?.mode !== 'Passthrough');
}

function conflictOf(spec: GatewayListener, rivals: readonly GatewayListener[]): Fault | undefined {
  const family = ({ protocol }: GatewayListener): string => (protocol === 'HTTPS' ? 'TLS' : protocol);
  const onPort = spec.protocol === 'UDP' ? [] : rivals.filter(({ port }) => port === spec.port);
  if (onPort.some((other) => family(other) !== family(spec)))
    return { reason: 'ProtocolConflict', message: `another listener uses port ${spec.port} with another protocol` };
  if (onPort.some(({ hostname }) => hostname === spec.hostname))
    return { reason: 'HostnameConflict', message: `another listener has the same hostname on port ${spec.port}` };
  return undefined;
}

function certificateOf(
  view: StepView,
  table: TableDraft,
  owner: Listener['owner'],
  spec: GatewayListener,
): string | Fault {
  const certificate = referencedCertificate(view, table, owner, spec.tls?.certificateRefs?.[0]);
  if (typeof certificate === 'string') return certificate;
  if (issuerOf(view, owner, spec) === 'cert-manager')
    return { ...certificate, message: `${certificate.message}; ${certManagerAdvice}` };
  if (!requestsCertificates(view, owner)) return certificate;
  const condition = dnsZone(view) === undefined ? ' if the Gateway has an HTTP listener on port 80' : '';
  const obstacle = listenerObstacle(view, owner, spec) ?? `ACME orders it${condition}`;
  return { ...certificate, message: `${certificate.message}; ${obstacle}` };
}

function issuerOf(view: StepView, owner: Listener['owner'], spec: GatewayListener): SecretIssuer | undefined {
  const [reference] = spec.tls?.certificateRefs ?? [];
  if (reference === undefined || !terminatesTls(spec) || !isCoreKind(reference, 'Secret')) return undefined;
  const { name, namespace = namespaceOf(owner) } = reference;
  const isRequested = requestsCertificates(view, owner) && listenerObstacle(view, owner, spec) === undefined;
  return namespace === namespaceOf(owner) ? secretIssuer(view, owner, name, { isRequested }) : undefined;
}

function listenerObstacle(view: StepView, owner: Listener['owner'], spec: GatewayListener): string | undefined {
  const { namespace = namespaceOf(owner) } = spec.tls?.certificateRefs?.[0] ?? {};
  // A ReferenceGrant allows reading a Secret, not writing it.
  if (namespace !== namespaceOf(owner)) return 'ACME writes only Secrets in the namespace of the listener';
  return orderObstacle(view, spec.hostname ?? everyHost);
}

function requestOf(
  gateway: string,
  { host, issuer, owner, spec }: Listener,
  first: Listener | undefined,
): CertificateRequest | undefined {
  const [reference] = spec.tls?.certificateRefs ?? [];
  if (reference === undefined || issuer !== 'ACME') return undefined;
  // A ListenerSet must not get a certificate for a host that an earlier listener of another namespace has.
  if (first === undefined || namespaceOf(first.owner) !== namespaceOf(owner)) return undefined;
  return { about: owner, secretName: reference.name, hosts: [host], gateway };
}
