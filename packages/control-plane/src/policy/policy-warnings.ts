import { type Kind, resources } from '@berth/api';
import type { AdmissionRequest, AdmissionStep, ObjectCache } from '@berth/registry';
import { CachedPolicyCluster } from './cached-policy-cluster.ts';

/** Warns the author of a NetworkPolicy if the cluster will not enforce it. */
export class PolicyWarnings implements AdmissionStep {
  readonly name = 'network-policy-warnings';
  readonly #cache: ObjectCache;

  constructor(cache: ObjectCache) {
    this.#cache = cache;
  }

  appliesTo({ resource }: Kind, operation: string): boolean {
    return resource === resources.networkPolicies.resource && (operation === 'create' || operation === 'update');
  }

  admit(_draft: unknown, { context }: AdmissionRequest): void {
    if (new CachedPolicyCluster(this.#cache).mode() === 'audit')
      context.warn?.(
        'network policies are in audit mode: denied traffic is counted but not dropped. An administrator can enforce them with "berth network set policies=enforce"',
      );
  }
}
