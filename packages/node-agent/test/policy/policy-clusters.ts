import type {
  IPBlock,
  LabelSelector,
  Labels,
  NetworkPolicy,
  NetworkPolicyPeer,
  NetworkPolicyPort,
  NetworkPolicySpec,
} from '@berth/api';
import type { PolicyCluster, PolicyMode, PolicyPod } from '@berth/api/network-policy';
import type { Dice } from '@berth/testing';
import { labPods } from './policy-lab.ts';

/** A cluster of the lab's pods, which a test changes in place. Each pod has its UID as the label `name`. */
export class LabCluster implements PolicyCluster {
  policyMode: PolicyMode = 'enforce';
  allPolicies: readonly NetworkPolicy[] = [];
  pods: readonly PolicyPod[] = labPods.map((pod) => ({
    ...pod,
    name: pod.uid,
    labels: { name: pod.uid },
    namedPorts: [],
  }));
  labelsOfNamespaces: Readonly<Record<string, Labels>> = { x: {}, y: {} };

  mode(): PolicyMode {
    return this.policyMode;
  }

  policies(namespace?: string): readonly NetworkPolicy[] {
    return this.allPolicies.filter(({ metadata }) => namespace === undefined || metadata.namespace === namespace);
  }

  namespaces(): readonly string[] {
    return Object.keys(this.labelsOfNamespaces);
  }

  namespaceLabels(namespace: string): Labels {
    return this.labelsOfNamespaces[namespace] ?? {};
  }

  podsIn(namespace: string, labels: Labels): readonly PolicyPod[] {
    const hasLabels = (pod: PolicyPod) => Object.entries(labels).every(([key, value]) => pod.labels[key] === value);
    return this.pods.filter((pod) => pod.namespace === namespace && hasLabels(pod));
  }

  podsOn(nodeName: string): readonly PolicyPod[] {
    return this.pods.filter((pod) => pod.nodeName === nodeName);
  }
}

export function aPolicy(namespace: string, name: string, spec: NetworkPolicySpec): NetworkPolicy {
  const metadata = { namespace, name };
  return {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'NetworkPolicy',
    metadata,
    spec: { policyTypes: ['Ingress'], ...spec },
  };
}

export const blocks: readonly IPBlock[] = [
  { cidr: '0.0.0.0/0' },
  { cidr: '0.0.0.0/0', except: ['10.244.0.0/16', '10.244.1.0/24'] },
  { cidr: '0.0.0.0/0', except: ['0.0.0.0/4', '192.0.2.128/25', '255.0.0.0/8'] },
  { cidr: '10.244.0.0/16', except: ['10.244.1.3/32', '10.244.2.0/31', '10.244.2.2/32'] },
  { cidr: '10.244.1.77/24' },
  { cidr: '10.244.2.3/32' },
  { cidr: '192.0.2.0/24', except: ['192.0.2.0/25'] },
  { cidr: '192.0.2.0/24', except: ['192.0.2.0/25', '192.0.2.128/25'] },
  { cidr: '::/0' },
];

/** Draws from small sets of values, so that selectors and ports often match and often do not. */
export class RandomObjects {
  readonly #roll: Dice;

  constructor(roll: Dice) {
    this.#roll = roll;
  }

  oneOf<T>(values: readonly T[]): T {
    return values[this.#roll(values.length)] as T;
  }

  labels(): Labels {
    return Object.fromEntries(this.#some(3, () => [this.oneOf(['app', 'tier']), this.oneOf(['1', '2'])]));
  }

  pod(pod: PolicyPod): PolicyPod {
    const namedPorts = this.#some(4, () => ({
      name: this.oneOf(['web', 'admin']),
      protocol: this.#protocol(),
      port: this.oneOf([80, 81, 90]),
    }));
    return { ...pod, labels: this.labels(), namedPorts };
  }

  policy(name: string): NetworkPolicy {
    const peers = () => this.#some(2, () => this.#peer());
    const ports = () => this.#some(3, () => this.#port());
    return aPolicy(this.oneOf(['x', 'y']), name, {
      podSelector: this.#selector(),
      policyTypes: this.oneOf([['Ingress'], ['Egress'], ['Ingress', 'Egress']]),
      ingress: this.#some(3, () => ({ from: peers(), ports: ports() })),
      egress: this.#some(3, () => ({ to: peers(), ports: ports() })),
    });
  }

  #some<T>(max: number, make: () => T): T[] {
    return Array.from({ length: this.#roll(max + 1) }, make);
  }

  #protocol(): string {
    return this.oneOf(['TCP', 'TCP', 'UDP', 'SCTP']);
  }

  #selector(): LabelSelector {
    const key = this.oneOf(['app', 'tier']);
    const value = this.oneOf(['1', '2']);
    return this.oneOf<LabelSelector>([
      {},
      { matchLabels: { [key]: value } },
      { matchExpressions: [{ key, operator: this.oneOf(['In', 'NotIn']), values: [value] }] },
      { matchExpressions: [{ key, operator: this.oneOf(['Exists', 'DoesNotExist']) }] },
    ]);
  }

  #peer(): NetworkPolicyPeer {
    const [podSelector, namespaceSelector] = [this.#selector(), this.#selector()];
    const ipBlock = this.oneOf(blocks);
    return this.oneOf([{ podSelector }, { namespaceSelector }, { podSelector, namespaceSelector }, { ipBlock }]);
  }

  #port(): NetworkPolicyPort {
    const ranges = [
      { port: 80, endPort: 81 },
      { port: 81, endPort: 300 },
      { port: 1, endPort: 80 },
    ];
    const port = this.oneOf([{}, { port: 80 }, { port: 90 }, { port: 'web' }, { port: 'admin' }, this.oneOf(ranges)]);
    return { protocol: this.#protocol(), ...port };
  }
}
