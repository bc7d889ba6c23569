import {
  type ApiObject,
  type ConfigMap,
  dnsZoneOf,
  type Kind,
  type NetworkSettings,
  networkSettings,
  networkSettingsKey,
  pemBlocks,
  type RouteTableEntry,
  type RouteTarget,
  resources,
  type Secret,
  type Service,
  type ServicePort,
  type Stored,
} from '@berth/api';
import { gatewayResources } from '@berth/api/ingress';
import type { AnyObject, KindView, Resource } from '../../controller.ts';
import { compareAge, compareText, objectKey } from '../../object-key.ts';
import { type KeyPair, keyPairIn } from './key-pair.ts';
import { securityPolicyFields } from './security-policy-kinds.ts';
import type { StepView } from './step-cache.ts';

/** Identifies the built-in ingress in an IngressClass and in a GatewayClass. */
export const controllerName = 'berth.dev/ingress';
export const systemNamespace = 'kube-system';

export interface RouteView {
  of<T extends ApiObject>(kind: Kind<T>): ObjectReader<T>;
  of(resource: Resource): ObjectReader<ApiObject>;
}

type ObjectReader<T extends ApiObject> = Pick<KindView<T>, 'get' | 'list'>;

/** The route table while it is being built. */
export type TableDraft = Record<string, RouteTableEntry>;

/** In the order of lookup. Those of Traefik exist only if their definitions are installed. */
export const middlewareResources: readonly Resource[] = [
  resources.routeMiddlewares.resource,
  'middlewares.traefik.io',
  'middlewares.traefik.containo.us',
];

export const certManagerCertificates: Resource = 'certificates.cert-manager.io';

/** The resources that the compiler reads. */
export const routeInputs: readonly Resource[] = [
  ...[
    resources.configMaps,
    resources.customResourceDefinitions,
    resources.entrances,
    resources.ingressClasses,
    resources.ingresses,
    resources.namespaces,
    resources.networkPolicies,
    resources.resourceQuotas,
    resources.secrets,
    resources.services,
  ].map(({ resource }) => resource),
  ...Object.values(gatewayResources),
  ...Object.keys(securityPolicyFields),
  ...middlewareResources,
  certManagerCertificates,
];

export function systemConfigMap(view: RouteView, name: string): Stored<ConfigMap> | undefined {
  return view.of(resources.configMaps).get(`${systemNamespace}/${name}`);
}

export function ingressMode(view: RouteView): NetworkSettings['ingress'] {
  return networkSettings(view.of(resources.configMaps).get(networkSettingsKey)).ingress;
}

/** The zone of public DNS. Undefined while that is off. */
export function dnsZone(view: RouteView): string | undefined {
  return dnsZoneOf(view.of(resources.configMaps).get(networkSettingsKey));
}

/** The objects of a resource in the order of precedence: the oldest first, then by namespace and name. */
export function oldestFirst<T extends ApiObject>(
  view: RouteView,
  resource: Resource,
  namespace?: string,
): readonly Stored<T>[] {
  return view.of(resource).list(namespace).toSorted(comparePrecedence) as Stored<T>[];
}

export function comparePrecedence(left: AnyObject, right: AnyObject): number {
  const isSameAge = left.metadata.creationTimestamp === right.metadata.creationTimestamp;
  return isSameAge ? compareText(objectKey(left), objectKey(right)) : compareAge(left, right);
}

export function namespaceOf({ metadata }: AnyObject): string {
  return metadata.namespace ?? '';
}

/** `gateway` is `namespace/name`, or undefined for the ports of all Ingresses. */
export function frontendKey(gateway: string | undefined, port: number): string {
  return `frontend ${gateway ?? 'ingress'} ${port}`;
}

/** Why a reference cannot be used. `reason` is the reason of a Gateway API condition. */
export interface Fault {
  readonly reason: string;
  readonly message: string;
}

/** Why requests to an accepted object fail. The message names no pod, so that it stays the same during a rollout. */
export interface RouteProblem extends Fault {
  /** Requests may succeed in spite of it. */
  readonly isUncertain?: true;
  /** The key of a Service that has no ready endpoint, and no workload that a request would wake. */
  readonly emptyService?: string;
}

/** The key of a certificate in the table is this, followed by the key of its Secret. */
export const certificatePrefix = 'certificate ';

/** The name of the Secret in `kube-system` with the last good certificate of a Secret. A recreated Secret has none. */
export function certificateCopyName({ metadata }: Stored<Secret>): string {
  return `berth-certificate-${metadata.uid}`;
}

/** The Secret whose certificate the proxies get for this key: the last good copy, or else the Secret itself. */
export function servedSecret(view: RouteView, secretKey: string): Stored<Secret> | undefined {
  const secrets = view.of(resources.secrets);
  const secret = secrets.get(secretKey);
  const copy = secret && secrets.get(`${systemNamespace}/${certificateCopyName(secret)}`);
  return copy !== undefined && typeof keyPairIn(view, copy) === 'object' ? copy : secret;
}

/**
 * Adds the last good certificate of a Secret to the table, and returns its key. Wrong names and dates are no fault
 * here, because some clients do not verify them; the status reports them.
 */
export function addCertificate(view: StepView, table: TableDraft, secretKey: string): string | Fault {
  const pair = view.result(servedPair, secretKey);
  if (typeof pair === 'string') return { reason: 'InvalidCertificateRef', message: `Secret ${secretKey} ${pair}` };
  table[certificatePrefix + secretKey] = pair.entry;
  return certificatePrefix + secretKey;
}

/** A step, so that a compilation can yield after each Secret. It reads both versions, because the status needs them. */
function servedPair(view: StepView, secretKey: string): KeyPair | string {
  const versions = [servedSecret(view, secretKey), view.of(resources.secrets).get(secretKey)];
  return versions.map((secret) => secret && keyPairIn(view, secret))[0] ?? 'does not exist';
}

export function hasCertificate(pem: string): boolean {
  return pemBlocks(pem).some(({ label }) => label === 'CERTIFICATE');
}

const portIndexes = new WeakMap<Service, ReadonlyMap<number | string | undefined, ServicePort>>();

/** By number and by name. */
function tcpPortsOf(service: Service): ReadonlyMap<number | string | undefined, ServicePort> {
  const known = portIndexes.get(service);
  if (known !== undefined) return known;
  const index = new Map<number | string | undefined, ServicePort>();
  for (const port of service.spec.ports ?? [])
    if ((port.protocol ?? 'TCP') === 'TCP') index.set(port.port, port).set(port.name, port);
  portIndexes.set(service, index);
  return index;
}

/** Finds a TCP port of a Service by its number or name. */
export function servicePort(view: RouteView, serviceKey: string, port: number | string): ServicePort | Fault {
  const reason = 'BackendNotFound';
  const service = view.of(resources.services).get(serviceKey);
  if (service === undefined) return { reason, message: `Service ${serviceKey} does not exist` };
  if (service.spec.type === 'ExternalName')
    return { reason, message: `Service ${serviceKey} has the type ExternalName, which cannot be a backend` };
  const found = tcpPortsOf(service).get(port);
  return found ?? { reason, message: `Service ${serviceKey} has no TCP port ${port}` };
}

export function protocolOf({ appProtocol = '' }: ServicePort): Pick<RouteTarget, 'protocol' | 'tls'> {
  if (['https', 'kubernetes.io/wss'].includes(appProtocol.toLowerCase())) return { tls: {} };
  return ['kubernetes.io/h2c', 'h2c', 'grpc'].includes(appProtocol) ? { protocol: 'http2' } : {};
}

/** The name of a headless Service resolves to its pods, so a URL with that name reaches ports that it does not list. */
export function reachesAllPorts(service: Service | undefined): boolean {
  return service?.spec.clusterIP === 'None' && Object.keys(service.spec.selector ?? {}).length > 0;
}
