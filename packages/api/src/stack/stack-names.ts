import type { Pod } from '../core/v1/pod.ts';
import type { HostAlias } from '../core/v1/pod-dns.ts';
import type { Service } from '../core/v1/service.ts';
import type { ObjectMeta } from '../meta/v1/object-meta.ts';
import { isIpAddress, isIpv4 } from '../text/ip-address.ts';
import { recordedState } from '../text/recorded-state.ts';
import { isDnsAlias } from './dns-aliases.ts';
import { behavesAsDocker } from './docker-behavior.ts';

/** The label with the stack name, on every object of a stack. */
export const stackLabel = 'berth.dev/stack';

/** A service of a Compose file, as the labels of its pods name it. */
export interface StackServiceName {
  readonly stack: string;
  readonly service: string;
}

export function stackServiceOf(labels: ObjectMeta['labels']): StackServiceName | undefined {
  const [stack, service] = [labels?.[stackLabel], labels?.['berth.dev/service']];
  return stack === undefined || service === undefined ? undefined : { stack, service };
}

/** Also true for a pod that a stack has kept since a release without the annotation of Docker's behavior. */
export function isStackPod({ metadata }: Pick<Pod, 'metadata'>): boolean {
  return behavesAsDocker(metadata) || metadata.labels?.[stackLabel] !== undefined;
}

/** Undefined unless the Service selects all replicas of a stack's service. */
export function selectedStackService({ spec }: Service): StackServiceName | undefined {
  return spec.type !== 'ExternalName' && Object.keys(spec.selector ?? {}).length === 2
    ? stackServiceOf(spec.selector)
    : undefined;
}

/** Whether the Service has the name of the stack's service that it selects. It then holds that service's addresses. */
export function isOwnService(service: Service): boolean {
  const name = selectedStackService(service)?.service;
  if (name === undefined) return false;
  return service.metadata.name === (/^[a-z]/.test(name) ? name : `s-${name}`.slice(0, 63).replace(/-+$/, ''));
}

/** Whether the pod asks 127.0.0.11, and the node searches the cluster's names for it. */
export function hasDockerResolver({ metadata, spec }: Pod): boolean {
  const { dnsPolicy = 'ClusterFirst', hostNetwork } = spec;
  return behavesAsDocker(metadata) && hostNetwork !== true && dnsPolicy.startsWith('ClusterFirst');
}

/** On a service's own Service: the name that Docker gives its containers. */
export const containerNameAnnotation = 'docker.berth.dev/container-name';
/** At the end of a container name, after a hyphen: the number of the replica. */
export const replicaNumber = '{n}';
/** On a service's own Service: the names that Docker gives its networks. */
export const networkNamesAnnotation = 'docker.berth.dev/networks';
/** On a service's own Service: addresses at which the pods of its stack reach it. */
export const staticAddressesAnnotation = 'docker.berth.dev/static-addresses';
/** On a pod: names for the address of its node. */
export const hostGatewayAnnotation = 'docker.berth.dev/host-gateway';

/** For each of these lists. Every node holds those of all Services. */
export const stackListLengthMax = 32;

export function isContainerName(name: string): boolean {
  return isDnsAlias(name.endsWith(`-${replicaNumber}`) ? name.replace(replicaNumber, '9999') : name);
}

/** A pod's packets for the other addresses never reach its node, or have no single receiver. */
export function isStaticAddress(text: string): boolean {
  const first = Number.parseInt(text, 10);
  return isIpv4(text) && first !== 0 && first !== 127 && first < 224;
}

/** The items of a list with commas. Undefined if it is too long, or has an invalid item. */
export function stackList(text: string, isValid: (item: string) => boolean): readonly string[] | undefined {
  const items = text.split(',');
  return items.length <= stackListLengthMax && items.every(isValid) ? items : undefined;
}

/** Empty if there is none. */
export function containerNameOf({ annotations }: ObjectMeta): string {
  const name = annotations?.[containerNameAnnotation] ?? '';
  return isContainerName(name) ? name : '';
}

export function networkNamesOf({ annotations }: ObjectMeta): readonly string[] {
  return stackList(annotations?.[networkNamesAnnotation] ?? '', isDnsAlias) ?? [];
}

export function staticAddressesOf({ annotations }: ObjectMeta): readonly string[] {
  return stackList(annotations?.[staticAddressesAnnotation] ?? '', isStaticAddress) ?? [];
}

export function hostGatewayNamesOf({ annotations }: ObjectMeta): readonly string[] {
  return stackList(annotations?.[hostGatewayAnnotation] ?? '', isDnsAlias) ?? [];
}

/** On a pod: `NAME=ADDRESS`, separated by commas, for the names that `hostAliases` does not allow, such as `my_db`. */
export const extraHostsAnnotation = 'docker.berth.dev/extra-hosts';

export function isExtraHost(entry: string): boolean {
  const [, address = ''] = /^\w[\w.-]{0,252}=(.+)$/.exec(entry) ?? [];
  return isIpAddress(address);
}

export function extraHostsOf({ annotations }: ObjectMeta): readonly HostAlias[] {
  return (annotations?.[extraHostsAnnotation]?.split(',') ?? []).filter(isExtraHost).map((entry) => {
    const [name = '', ip = ''] = entry.split('=');
    return { ip, hostnames: [name] };
  });
}

/** On the EndpointSlices of a service's own Service, which the role `edit` cannot write and a restore leaves out. */
export const addressRecordAnnotation = 'docker.berth.dev/address-record';

/** The pod addresses that belong to a stack's service. */
export interface AddressRecord {
  /** Those of former replicas, the longest unused first, and then those of the present ones. */
  readonly addresses: readonly string[];
  /** The ready replicas that may not listen yet, because they have no health check and have just started. */
  readonly starting?: readonly string[];
}

/** Ignores the slices of other controllers, because one of them copies the annotations of Endpoints objects. */
export function addressRecordOf(slices: readonly { readonly metadata: ObjectMeta }[]): Required<AddressRecord> {
  const records = slices.flatMap(({ metadata: { annotations, labels } }) => {
    if (labels?.['endpointslice.kubernetes.io/managed-by'] !== 'endpointslice-controller.k8s.io') return [];
    const isValid = ({ addresses, starting = [] }: AddressRecord): boolean =>
      [addresses, starting].every((list) => list.every((each) => typeof each === 'string' && isIpv4(each)));
    return recordedState<AddressRecord>(annotations?.[addressRecordAnnotation], isValid) ?? [];
  });
  return {
    addresses: [...new Set(records.flatMap(({ addresses }) => addresses))],
    starting: records.flatMap(({ starting = [] }) => starting),
  };
}

/** On the routes of a preview. They lack the label of the stack, so a new release does not prune them. */
export const previewRouteLabel = 'berth.dev/preview';
