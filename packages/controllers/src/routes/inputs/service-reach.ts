import {
  type Labels,
  labelSelectorTerms,
  matchesLabels,
  type NetworkPolicy,
  type NetworkPolicyPeer,
  type NetworkPolicyPort,
  networkSettings,
  networkSettingsKey,
  resources,
  type Service,
  type Stored,
} from '@berth/api';
import { policyExcesses } from '@berth/api/network-policy';
import { objectKey } from '../../object-key.ts';
import { namespaceOf, type RouteView } from './route-inputs.ts';
import { comparedByValue, isListed, type Step, type StepView } from './step-cache.ts';

/** What a policy's verdict on a pod depends on. The replicas of a workload share it. */
interface Destination {
  readonly labels: Labels;
  /** The number of the target port, and its names. */
  readonly ports: readonly (number | string)[];
}

/**
 * Whether some pod of `client` could connect to every pod of the Service. The pods are read only if the Service's
 * selector and port do not show that for all pods that it can select.
 */
export function admitsNamespace(
  view: StepView,
  service: Stored<Service>,
  targetPort: number | string,
  client: string,
): boolean {
  if (networkSettings(view.of(resources.configMaps).get(networkSettingsKey)).policies === 'audit') return true;
  const { selector = {} } = service.spec;
  const { labels = {} } = view.of(resources.namespaces).get(client)?.metadata ?? {};
  const policies = view.result(ingressPolicies, namespaceOf(service)).map(({ rules, terms }) => ({
    terms,
    rules: rules.filter(({ from = [] }) => from.length === 0 || from.some((peer) => coversNamespace(peer, labels))),
  }));
  const admits = ({ rules }: (typeof policies)[number], targets: Destination['ports']): boolean =>
    rules.some(
      ({ ports = [] }) => ports.length === 0 || ports.some((port) => targets.some((each) => coversPort(port, each))),
    );
  const verdicts = policies.flatMap((policy) => {
    const decided = policy.terms.filter(({ key }) => Object.hasOwn(selector, key));
    if (!matchesLabels(decided, selector)) return [];
    return [{ isOpen: admits(policy, [targetPort]), selectsAll: decided.length === policy.terms.length }];
  });
  if (verdicts.every(({ isOpen }) => isOpen) || verdicts.some(({ isOpen, selectsAll }) => isOpen && selectsAll))
    return true;
  const pods = view.result(destinations, `${objectKey(service)} ${targetPort}`);
  return (
    pods.length > 0 &&
    pods.every((pod) => {
      const selecting = policies.filter(({ terms }) => matchesLabels(terms, pod.labels));
      return selecting.length === 0 || selecting.some((policy) => admits(policy, pod.ports));
    })
  );
}

/** The key is `SERVICE TARGET_PORT`. A Service without a selector has none. */
const destinations: Step<readonly Destination[]> = comparedByValue((view, key) => {
  const [serviceKey = '', portText = ''] = key.split(' ');
  const service = view.of(resources.services).get(serviceKey);
  const selector = Object.entries(service?.spec.selector ?? {});
  if (service === undefined || selector.length === 0) return [];
  const found = new Map<string, Destination>();
  for (const { metadata, spec } of view.of(resources.pods).list(namespaceOf(service))) {
    const { labels = {} } = metadata;
    if (!selector.every(([name, value]) => labels[name] === value)) continue;
    const sidecars = (spec.initContainers ?? []).filter(({ restartPolicy }) => restartPolicy === 'Always');
    const named = [...spec.containers, ...sidecars]
      .flatMap(({ ports = [] }) => ports)
      .filter(({ protocol = 'TCP' }) => protocol === 'TCP');
    const number = Number(portText) || named.find(({ name }) => name === portText)?.containerPort;
    const names = named.flatMap(({ containerPort, name }) => (containerPort === number && name) || []);
    const destination = { labels, ports: number === undefined ? [portText] : [number, ...names] };
    found.set(JSON.stringify(destination), destination);
  }
  return [...found.keys()].sort().map((text) => found.get(text) as Destination);
});

/** Whether a compilation has read the pods of the namespace. They are not among `routeInputs`, because they change often. */
export function readsPods(view: RouteView, namespace: string): boolean {
  return isListed(view, resources.pods.resource, namespace);
}

function ingressPolicies(view: StepView, namespace: string) {
  const policies: readonly NetworkPolicy[] = view.of(resources.networkPolicies).list(namespace);
  const excesses = policyExcesses(policies);
  return policies
    .filter(({ spec }) => spec?.policyTypes?.includes('Ingress'))
    .map((policy) => ({
      terms: labelSelectorTerms(policy.spec?.podSelector),
      rules: excesses.has(policy) ? [] : (policy.spec?.ingress ?? []),
    }));
}

/** A pod selector excludes nothing, because a namespace chooses the labels of its pods. */
function coversNamespace({ ipBlock, namespaceSelector }: NetworkPolicyPeer, labels: Labels): boolean {
  if (ipBlock !== undefined) return ipBlock.cidr === '0.0.0.0/0' && (ipBlock.except ?? []).length === 0;
  return namespaceSelector !== undefined && matchesLabels(labelSelectorTerms(namespaceSelector), labels);
}

function coversPort({ endPort, port, protocol = 'TCP' }: NetworkPolicyPort, target: number | string): boolean {
  if (protocol !== 'TCP') return false;
  if (typeof port === 'number' && typeof target === 'number') return target >= port && target <= (endPort ?? port);
  return port === undefined || port === target;
}
