import {
  type NetworkPolicy,
  networkSettings,
  networkSettingsKey,
  type Pod,
  resources,
  type Service,
  type ServicePort,
  type Stored,
} from '@berth/api';
import { isPodReady } from '@berth/api/health';
import {
  type ConnectionEnd,
  enforcedPolicies,
  policyPodOf,
  policyVerdict,
  verdictTexts,
} from '@berth/api/network-policy';
import { targetPort } from '@berth/api/rollout';
import type { ClusterState, Workload } from './cluster-state.ts';

/** The ready endpoints of one workload behind a Service, or those that it has once it is woken. Policies treat its replicas alike. */
export interface Backend {
  readonly end: ConnectionEnd;
  readonly workload: Workload | undefined;
  readonly port: number;
  readonly protocol: string;
}

/** How often a policy is compared with a connection. Afterwards, only connections with evidence of use are judged. */
const policyComparisonsMax = 1_000_000;

/** A documentation address (RFC 5737), which stands for the internet. */
export const outside: ConnectionEnd = { kind: 'address', address: '203.0.113.1' };

export const isPublished = ({ spec }: Service): boolean => spec.type === 'LoadBalancer' || spec.type === 'NodePort';
export const isHeadless = ({ spec }: Service): boolean => spec.clusterIP === 'None';

/** The endpoints of Services and the verdicts of network policies, in one state. */
export class ServiceAccess {
  readonly #state: ClusterState;
  readonly #isEnforced: boolean;
  readonly #policies = new Map<string, readonly NetworkPolicy[]>();
  readonly #backends = new Map<string, readonly Backend[]>();
  readonly #ends = new Map<Workload, ConnectionEnd>();
  #comparisons = 0;

  constructor(state: ClusterState) {
    this.#state = state;
    this.#isEnforced = networkSettings(state.of(resources.configMaps).get(networkSettingsKey)).policies === 'enforce';
  }

  get isOverLimit(): boolean {
    return this.#comparisons > policyComparisonsMax;
  }

  policiesOf(namespace: string): readonly NetworkPolicy[] {
    const stored = this.#isEnforced ? this.#state.of(resources.networkPolicies).list(namespace) : [];
    const policies = this.#policies.get(namespace) ?? enforcedPolicies(stored);
    this.#policies.set(namespace, policies);
    return policies;
  }

  /** One of its pods, or the next one if none is ready. */
  endOf(workload: Workload): ConnectionEnd {
    const end = this.#ends.get(workload) ?? this.#endOfPod(workload.pods.find(isPodReady) ?? workload.template);
    this.#ends.set(workload, end);
    return end;
  }

  /** The clients of a headless Service connect to the pods at any port. */
  backendsOf(service: Stored<Service>, declared: ServicePort): readonly Backend[] {
    const { name = '', port, protocol = 'TCP' } = declared;
    const { namespace = '', name: serviceName } = service.metadata;
    const key = `${namespace}/${serviceName}:${port}/${protocol}`;
    const known = this.#backends.get(key);
    if (known !== undefined) return known;
    const found = new Map<string, Backend>();
    const slices = this.#state
      .of(resources.endpointSlices)
      .labelled(namespace, { 'kubernetes.io/service-name': serviceName });
    for (const { endpoints = [], ports = [] } of slices) {
      const target = isHeadless(service) ? port : ports.find((each) => (each.name ?? '') === name)?.port;
      for (const { addresses, conditions, targetRef } of endpoints) {
        if (target === undefined || conditions?.ready === false) continue;
        const pod = this.#state.of(resources.pods).get(`${namespace}/${targetRef?.name}`);
        const workload = pod && this.#state.workloadOf(pod);
        const identity = `${workload?.id} ${target}`;
        if (found.has(identity)) continue;
        const end =
          pod === undefined ? ({ kind: 'address', address: addresses[0] ?? '' } as const) : this.#endOfPod(pod);
        found.set(identity, { end, workload, port: target, protocol });
      }
    }
    for (const workload of this.#state.sleepingBehind(service)) {
      const target = isHeadless(service) ? port : targetPort(workload.template, declared, service);
      if (target !== undefined)
        found.set(`${workload.id} ${target}`, { end: this.endOf(workload), workload, port: target, protocol });
    }
    this.#backends.set(key, [...found.values()]);
    return [...found.values()];
  }

  /** Why the policies deny a connection, in the words of `berth network can-reach`. */
  denial(source: ConnectionEnd, { end: destination, port, protocol }: Omit<Backend, 'workload'>): string | undefined {
    for (const direction of ['egress', 'ingress'] as const) {
      const own = direction === 'egress' ? source : destination;
      const policies = own.kind === 'pod' ? this.policiesOf(own.pod.namespace) : [];
      this.#comparisons += 1 + policies.length;
      const verdict = policyVerdict(policies, { source, destination, port, protocol }, direction);
      if (verdict.kind === 'denied')
        return verdictTexts(direction, verdict)
          .join('; ')
          .replace(/^denied: /, '');
    }
    return undefined;
  }

  /** The end is on no particular node, so that no verdict depends on where the scheduler has put a pod. */
  #endOfPod(pod: Pod): ConnectionEnd {
    const address = pod.status?.podIP ?? '';
    const found = policyPodOf({ ...pod, spec: { ...pod.spec, nodeName: 'any' } }, undefined);
    if (found === undefined) return { kind: 'node', nodeName: '', address };
    const namespaceLabels = this.#state.of(resources.namespaces).get(found.namespace)?.metadata.labels ?? {};
    return { kind: 'pod', address, pod: { ...found, address }, namespaceLabels };
  }
}
