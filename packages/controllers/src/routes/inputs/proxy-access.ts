import { type NetworkPolicy, type Node, networkSettings, networkSettingsKey, type Pod, resources } from '@berth/api';
import { proxyNodes } from '@berth/api/ingress';
import {
  type ConnectionEnd,
  enforcedPolicies,
  type ProxyPeers,
  policyPodOf,
  policyVerdict,
  proxyPeer,
  proxyPodOf,
  selectedProxies,
} from '@berth/api/network-policy';
import type { View } from '../../controller.ts';
import { oncePerVersion } from '../../watch-filters.ts';
import type { RouteProblem } from './route-inputs.ts';

/** A policy with only the ports that it opens to all proxies. */
interface ReducedPolicy {
  readonly identity: string;
  readonly policy: NetworkPolicy;
  readonly characters: number;
}

interface NamespaceAccess {
  readonly policies: readonly NetworkPolicy[];
  readonly isTooLarge: boolean;
  /** By the labels and ports of a pod, which the replicas of a workload share. */
  readonly problems: Map<string, RouteProblem | undefined>;
}

/** The size of a namespace's reduced policies times the number of its pods. Beyond it, the status says that they are not checked. */
const comparedCharactersMax = 200_000_000;
const reducedPolicies = new WeakMap<NetworkPolicy, ReducedPolicy>();
const anyProxy: ConnectionEnd = { kind: 'address', address: '' };
const proxyPods = oncePerVersion((nodes: readonly Node[]) => {
  const pods = proxyNodes(nodes).flatMap((node) => proxyPodOf(node, []) ?? []);
  return { pods, addresses: pods.map(({ address }) => address).join() };
});

/** Whether network policies let the proxies connect to pods, in one state of the cluster. */
export class ProxyAccess {
  /** Changes with everything that a verdict depends on, except the policies and the pod. */
  readonly identity: string;
  readonly #view: Pick<View, 'of'>;
  readonly #proxies: ProxyPeers;
  readonly #namespaces = new Map<string, NamespaceAccess>();

  constructor(view: Pick<View, 'of'>) {
    const isEnforced = networkSettings(view.of(resources.configMaps).get(networkSettingsKey)).policies === 'enforce';
    const { addresses, pods } = proxyPods(isEnforced ? view.of(resources.nodes).list() : []);
    const namespaceLabels = view.of(resources.namespaces).get(proxyPeer.namespace)?.metadata.labels ?? {};
    this.#view = view;
    this.#proxies = { pods, namespaceLabels };
    this.identity = addresses + JSON.stringify(namespaceLabels);
  }

  /** The message follows the name of the pod's Service. */
  problemOf(stored: Pod, port: number): RouteProblem | undefined {
    const pod = policyPodOf(stored, undefined);
    if (pod === undefined || this.#proxies.pods.length === 0) return undefined;
    const { isTooLarge, policies, problems } = this.#accessTo(pod.namespace);
    if (policies.length === 0) return undefined;
    if (isTooLarge) {
      const message =
        'is in a namespace with too many network policies and pods to check them; use "berth network can-reach"';
      return { reason: 'PoliciesNotChecked', message, isUncertain: true };
    }
    const key = JSON.stringify([pod.labels, pod.namedPorts, port]);
    if (problems.has(key)) return problems.get(key);
    const destination: ConnectionEnd = { kind: 'pod', address: '', pod, namespaceLabels: {} };
    const verdict = policyVerdict(policies, { source: anyProxy, destination, protocol: 'TCP', port }, 'ingress');
    const problem =
      verdict.kind !== 'denied'
        ? undefined
        : {
            reason: 'BlockedByPolicy',
            message: `has pods for which NetworkPolicy ${verdict.policies[0]} blocks the ingress proxy on port ${port}; allow the pods with app.kubernetes.io/name=berth-ingress in namespace kube-system`,
          };
    problems.set(key, problem);
    return problem;
  }

  #accessTo(namespace: string): NamespaceAccess {
    const known = this.#namespaces.get(namespace);
    if (known !== undefined) return known;
    const reduced = enforcedPolicies(this.#view.of(resources.networkPolicies).list(namespace)).map((policy) =>
      this.#reduce(policy),
    );
    const characters = reduced.reduce((sum, each) => sum + each.characters, 0);
    const isTooLarge =
      characters > 0 && characters * this.#view.of(resources.pods).list(namespace).length > comparedCharactersMax;
    const access = { policies: reduced.map(({ policy }) => policy), isTooLarge, problems: new Map() };
    this.#namespaces.set(namespace, access);
    return access;
  }

  /** Compares the peers once for all pods, because a policy can have thousands of address blocks. */
  #reduce(policy: NetworkPolicy): ReducedPolicy {
    const known = reducedPolicies.get(policy);
    if (known?.identity === this.identity) return known;
    const byPorts = Map.groupBy(policy.spec?.ingress ?? [], ({ ports = [] }) => JSON.stringify(ports));
    const ingress = [...byPorts.values()].flatMap((rules) => {
      const selected = new Set(rules.flatMap(({ from = [] }) => selectedProxies(this.#proxies, policy, from)));
      return selected.size < this.#proxies.pods.length ? [] : { ports: rules[0]?.ports ?? [] };
    });
    const spec = { podSelector: {}, ...policy.spec, ingress, egress: [] };
    const reduced = { identity: this.identity, policy: { ...policy, spec }, characters: JSON.stringify(spec).length };
    reducedPolicies.set(policy, reduced);
    return reduced;
  }
}
