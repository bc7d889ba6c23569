import type { Node } from '../core/v1/node.ts';
import type { Pod } from '../core/v1/pod.ts';
import { isFinalPhase } from '../core/v1/pod-phase.ts';
import { proxyAddressOf, proxyStatusOf } from '../ingress/proxy-status.ts';
import type { Labels } from '../selector/label-requirement.ts';
import { isIpv4 } from '../text/ip-address.ts';
import { cidrContains, parseCidr, parseIpv4 } from '../text/ipv4.ts';

/** The properties of a pod that network policies depend on. */
export interface PolicyPod {
  /** Empty for the ingress proxy, which policies can allow as a peer but cannot isolate. */
  readonly uid: string;
  readonly namespace: string;
  readonly name: string;
  readonly labels: Labels;
  readonly nodeName: string;
  /** Empty until the node has reported one. */
  readonly address: string;
  readonly namedPorts: readonly { readonly name: string; readonly protocol: string; readonly port: number }[];
  /** Only for the ingress proxy: the TCP ports that clients connect to, and those on which it listens for them. */
  readonly listeners?: readonly { readonly port: number; readonly listenPort: number }[];
}

/** How policies select the built-in ingress proxy. */
export const proxyPeer = { namespace: 'kube-system', labels: { 'app.kubernetes.io/name': 'berth-ingress' } } as const;

/** Undefined for a pod that has no network of its own: it is not scheduled, has finished, or uses the host's. */
export function policyPodOf({ metadata, spec, status }: Pod, node: Node | undefined): PolicyPod | undefined {
  const { nodeName = '' } = spec;
  if (nodeName === '' || spec.hostNetwork === true || isFinalPhase(status?.phase)) return undefined;
  const { uid = '', namespace = '', name = '', labels = {} } = metadata;
  const sidecars = (spec.initContainers ?? []).filter(({ restartPolicy }) => restartPolicy === 'Always');
  const namedPorts = [...spec.containers, ...sidecars]
    .flatMap(({ ports = [] }) => ports)
    .flatMap(({ name: portName, protocol = 'TCP', containerPort }) =>
      portName === undefined ? [] : [{ name: portName, protocol, port: containerPort }],
    );
  // An address outside the node's range would give the pod's access to the real owner of that address.
  const { podIP = '' } = status ?? {};
  const range = podRangeOf(node);
  const address = range !== undefined && isIpv4(podIP) && cidrContains(range, parseIpv4(podIP)) ? podIP : '';
  return { uid, namespace, name, labels, nodeName, address, namedPorts };
}

/** The ingress proxy of a node, if it runs one. A pod that an earlier release started may have its address instead. */
export function proxyPodOf(node: Node, podsOnNode: readonly Pod[]): PolicyPod | undefined {
  const range = podRangeOf(node);
  if (range === undefined || proxyStatusOf(node) === undefined) return undefined;
  const address = proxyAddressOf(range);
  if (podsOnNode.some(({ status }) => status?.podIP === address && !isFinalPhase(status.phase))) return undefined;
  const nodeName = node.metadata.name ?? '';
  return { ...proxyPeer, uid: '', name: 'berth-ingress', nodeName, address, namedPorts: [] };
}

function podRangeOf(node: Node | undefined) {
  try {
    return node?.spec.podCIDR === undefined ? undefined : parseCidr(node.spec.podCIDR);
  } catch {
    return undefined;
  }
}
