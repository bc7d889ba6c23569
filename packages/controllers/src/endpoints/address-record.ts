import {
  cidrOf,
  type Endpoint,
  type EndpointSlice,
  formatCidr,
  isIpv4,
  type Pod,
  parseIpv4,
  resources,
  type Stored,
} from '@berth/api';
import { type AddressRecord, addressRecordAnnotation, addressRecordOf } from '@berth/api/stack';
import type { Now, View } from '../controller.ts';
import { keyOf } from '../object-key.ts';
import { controllerOf } from '../ownership.ts';
import { availableInMs, isFinished } from '../pod-state.ts';

/** A service keeps this many addresses besides those of its replicas, and then loses the longest unused one. */
const formerAddressesMax = 256;
const nodePrefixLength = 24;

export interface RecordedAddresses {
  /** The annotation of the slice with these endpoints. */
  annotationsOf(endpoints: readonly Endpoint[]): Readonly<Record<string, string>>;
  /** When the record changes without a change of an object. */
  readonly changesInMs: number | undefined;
}

/**
 * An address that a replica of a stack's service has had stays with the service, until another pod has it. Each slice
 * lists all former addresses, so that none is lost with a slice.
 */
export function recordedAddresses(
  replicas: readonly Stored<Pod>[],
  slices: readonly Stored<EndpointSlice>[],
  view: View,
  now: Now,
): RecordedAddresses {
  const own = new Set(replicas.map(({ metadata }) => metadata.uid));
  const isFree = (address: string): boolean => podsAt(address, view).every(({ metadata }) => own.has(metadata.uid));
  const present = new Set(replicas.flatMap((pod) => keptAddress(pod, view) ?? []).filter(isFree));
  const former = addressRecordOf(slices)
    .addresses.filter((address) => !present.has(address) && isFree(address))
    .slice(-formerAddressesMax);
  // A single replica gets the connections in any case.
  const delays = new Map(
    (replicas.length > 1 ? replicas : [])
      .map((pod) => [pod.status?.podIP, startingForMs(pod, view, now)] as const)
      .filter(([, delayMs]) => delayMs > 0),
  );
  return {
    annotationsOf(endpoints) {
      const listed = [...new Set(endpoints.flatMap(({ addresses }) => addresses))].filter((ip) => present.has(ip));
      const starting = listed.filter((ip) => delays.has(ip));
      const record: AddressRecord = { addresses: [...former, ...listed], ...(starting.length > 0 && { starting }) };
      return record.addresses.length === 0 ? {} : { [addressRecordAnnotation]: JSON.stringify(record) };
    },
    changesInMs: delays.size === 0 ? undefined : Math.min(...delays.values()),
  };
}

/** Only an address of the node's own range, so that a node cannot divert the traffic for any other. */
function keptAddress({ spec, status }: Stored<Pod>, view: View): string | undefined {
  const [address, node] = [status?.podIP ?? '', view.of(resources.nodes).get(spec.nodeName ?? '')];
  const isInRange = spec.hostNetwork !== true && isIpv4(address) && node?.spec.podCIDR === blockOf(address);
  return isInRange ? address : undefined;
}

/** The range of a removed node passes to a new one, so the node is found by the address. */
function podsAt(address: string, view: View): readonly Stored<Pod>[] {
  return view
    .of(resources.nodes)
    .by('address', blockOf(address))
    .flatMap(({ metadata }) => view.of(resources.pods).by('node', metadata.name))
    .filter((pod) => pod.status?.podIP === address && !isFinished(pod));
}

function blockOf(address: string): string {
  return formatCidr(cidrOf(parseIpv4(address), nodePrefixLength));
}

/** Without a probe, a pod is ready before its program listens. Its workload says how long that may take. */
function startingForMs(pod: Stored<Pod>, view: View, now: Now): number {
  if (pod.spec.containers.some(({ readinessProbe }) => readinessProbe !== undefined)) return 0;
  const owner = controllerOf(pod);
  const key = keyOf(pod.metadata.namespace, owner?.name ?? '');
  const workload =
    owner?.kind === 'DaemonSet' ? view.of(resources.daemonSets).get(key) : view.of(resources.replicaSets).get(key);
  return availableInMs(pod, workload?.spec.minReadySeconds ?? 0, now) ?? 0;
}
