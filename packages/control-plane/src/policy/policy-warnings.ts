import { agentLacks, type Kind, resources } from '@berth/api';
import type { AdmissionRequest, AdmissionStep, ObjectCache } from '@berth/registry';
import { CachedPolicyCluster } from './cached-policy-cluster.ts';

const namedMax = 3;

/** Warns the author of a NetworkPolicy if the cluster, or some of its nodes, will not enforce it. */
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
    const outdated = this.#outdatedNodes();
    if (outdated.length === 0) return;
    const more = outdated.length > namedMax ? ` and ${outdated.length - namedMax} more` : '';
    context.warn?.(
      `network policies are not enforced for pods on ${outdated.slice(0, namedMax).join(', ')}${more}: upgrade the agent there`,
    );
  }

  #outdatedNodes(): readonly string[] {
    return this.#cache
      .of(resources.nodes)
      .list()
      .filter(({ status }) =>
        status?.conditions?.some(({ reason, type }) => type === 'Ready' && reason === 'AgentReady'),
      )
      .filter((node) => agentLacks(node, 'policies'))
      .map(({ metadata }) => metadata.name);
  }
}
