import {
  type ApiObject,
  type ConfigMap,
  gatewayResources,
  type Kind,
  type NetworkSettings,
  networkSettings,
  networkSettingsKey,
  type ProxyCertificate,
  pemBlocks,
  type RouteTableEntry,
  type RouteTarget,
  resources,
  type Secret,
  type Service,
  type ServicePort,
  type Stored,
} from '@berth/api';
import type { AnyObject, KindView, Resource } from '../controller.ts';
import { compareAge, compareText, objectKey } from '../object-key.ts';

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

/** The resources that the compiler reads. */
export const routeInputs: readonly Resource[] = [
  ...[
    resources.configMaps,
    resources.customResourceDefinitions,
    resources.ingressClasses,
    resources.ingresses,
    resources.namespaces,
    resources.secrets,
    resources.services,
  ].map(({ resource }) => resource),
  ...Object.values(gatewayResources),
];

export function systemConfigMap(view: RouteView, name: string): Stored<ConfigMap> | undefined {
  return view.of(resources.configMaps).get(`${systemNamespace}/${name}`);
}

export function ingressMode(view: RouteView): NetworkSettings['ingress'] {
  return networkSettings(view.of(resources.configMaps).get(networkSettingsKey)).ingress;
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

/** The key of a certificate in the table is this, followed by the key of its Secret. */
export const certificatePrefix = 'certificate ';

const parsedSecrets = new WeakMap<Secret, ProxyCertificate | undefined>();

/** Adds the certificate of a Secret to the table, and returns its key. */
export function addCertificate(view: RouteView, table: TableDraft, secretKey: string): string | Fault {
  const reason = 'InvalidCertificateRef';
  const secret = view.of(resources.secrets).get(secretKey);
  if (secret === undefined) return { reason, message: `Secret ${secretKey} does not exist` };
  if (!parsedSecrets.has(secret)) parsedSecrets.set(secret, certificateOf(secret));
  const certificate = parsedSecrets.get(secret);
  if (certificate === undefined)
    return { reason, message: `Secret ${secretKey} must have a PEM certificate in tls.crt and its key in tls.key` };
  table[certificatePrefix + secretKey] = certificate;
  return certificatePrefix + secretKey;
}

function certificateOf({ data }: Secret): ProxyCertificate | undefined {
  const [chainPem, keyPem] = [atob(data?.['tls.crt'] ?? ''), atob(data?.['tls.key'] ?? '')];
  const hasKey = pemBlocks(keyPem).some(({ label }) => label.endsWith('PRIVATE KEY'));
  return hasKey && hasCertificate(chainPem) ? { kind: 'certificate', chainPem, keyPem } : undefined;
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

export function protocolOf({ appProtocol }: ServicePort): Pick<RouteTarget, 'protocol'> {
  return ['kubernetes.io/h2c', 'h2c', 'grpc'].includes(appProtocol ?? '') ? { protocol: 'http2' } : {};
}
