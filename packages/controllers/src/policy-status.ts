import { policyTypeWarnings, resources } from '@berth/api';
import type { Controller, Plan } from './controller.ts';
import { statusWrites } from './status-write.ts';

const { customResourceDefinitions, validatingAdmissionPolicies } = resources;

/** Reports type-checking warnings in the status of each ValidatingAdmissionPolicy. */
export const policyStatusController: Controller = {
  name: 'policy-status',
  watches: [{ resource: validatingAdmissionPolicies.resource, keys: ({ metadata }) => [metadata.name] }],
  reconcile(view, key): Plan {
    const policy = view.of(validatingAdmissionPolicies).get(key);
    const observedGeneration = policy?.metadata.generation;
    if (policy === undefined || policy.status?.observedGeneration === observedGeneration) return { writes: [] };
    const expressionWarnings = policyTypeWarnings(policy, view.of(customResourceDefinitions).list());
    const typeChecking = expressionWarnings.length === 0 ? {} : { expressionWarnings };
    const status = {
      ...policy.status,
      ...(observedGeneration === undefined ? {} : { observedGeneration }),
      typeChecking,
    };
    return { writes: statusWrites(validatingAdmissionPolicies, policy, status) };
  },
};
