import {
  type Labels,
  labelSelectorTerms,
  matchesLabels,
  type NetworkPolicy,
  type NetworkPolicyPeer,
  type NetworkPolicyPort,
  networkSettings,
  networkSettingsKey,
  policyExcesses,
  resources,
  type Service,
  type Stored,
} from '@berth/api';
import { namespaceOf } from './route-inputs.ts';
import type { StepView } from './step-cache.ts';

/**
 * Whether some pod of `client` could connect to every pod that the Service can select. It reads no pods, so that the
 * verdict also holds for those that start later. Where it depends on the pods, it is false.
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
  const verdicts = view.result(ingressPolicies, namespaceOf(service)).flatMap(({ rules, terms }) => {
    const decided = terms.filter(({ key }) => Object.hasOwn(selector, key));
    if (!matchesLabels(decided, selector)) return [];
    const admits = rules.some(
      ({ from = [], ports = [] }) =>
        (ports.length === 0 || ports.some((port) => coversPort(port, targetPort))) &&
        (from.length === 0 || from.some((peer) => coversNamespace(peer, labels))),
    );
    return [{ admits, selectsAll: decided.length === terms.length }];
  });
  return verdicts.every(({ admits }) => admits) || verdicts.some(({ admits, selectsAll }) => admits && selectsAll);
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
