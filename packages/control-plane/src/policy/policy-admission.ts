import { type ApiObject, deepEqual, type NetworkPolicy, resources } from '@berth/api';
import { policyExcesses } from '@berth/api/network-policy';
import type { AdmissionStep, ObjectCache } from '@berth/registry';

const { networkPolicies } = resources;

/**
 * Rejects a NetworkPolicy that would put itself or another one over the limit of the namespace. Concurrent writes can
 * pass the limit together; the resolver enforces it in any case.
 */
export function policyAdmission(cache: Pick<ObjectCache, 'of'>): AdmissionStep {
  return {
    name: 'network-policy-limits',
    appliesTo: ({ resource }, operation) =>
      resource === networkPolicies.resource && (operation === 'create' || operation === 'update'),
    admit(draft, { before }, errors) {
      const policy = { ...draft } as ApiObject as NetworkPolicy;
      // The finalizers of a policy that is over the limit can still be removed.
      if (before !== undefined && deepEqual(before['spec'], policy.spec)) return;
      const stored = cache.of(networkPolicies).list(policy.metadata.namespace);
      const earlier = policyExcesses(stored);
      const others = stored.filter(({ metadata }) => metadata.name !== policy.metadata.name);
      const [, excess] =
        policyExcesses([...others, policy])
          .entries()
          .find(([each]) => !earlier.has(each)) ?? [];
      if (excess !== undefined) errors.forbidden('spec', excess);
    },
  };
}
