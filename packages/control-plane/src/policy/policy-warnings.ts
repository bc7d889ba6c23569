import { type Kind, policySection, resources } from '@berth/api';
import type { AdmissionRequest, AdmissionStep, ObjectCache } from '@berth/registry';
import type { NodeReports } from '../sections/node-reports.ts';
import { CachedPolicyCluster } from './cached-policy-cluster.ts';

const namedMax = 3;

/** Warns the author of a NetworkPolicy if the cluster, or some of its nodes, will not enforce it. */
export class PolicyWarnings implements AdmissionStep {
  readonly name = 'network-policy-warnings';
  readonly #cache: ObjectCache;
  #reports: NodeReports | undefined;

  constructor(cache: ObjectCache) {
    this.#cache = cache;
  }

  /** The gateway starts after the registry. */
  begin(reports: NodeReports): void {
    this.#reports = reports;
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

  /** Every agent that enforces policies sends a report for the section. */
  #outdatedNodes(): readonly string[] {
    const reports = this.#reports?.all(policySection);
    if (reports === undefined) return [];
    return this.#cache
      .of(resources.nodes)
      .list()
      .filter(({ status }) =>
        status?.conditions?.some(({ reason, type }) => type === 'Ready' && reason === 'AgentReady'),
      )
      .map(({ metadata }) => metadata.name)
      .filter((name) => !reports.has(name));
  }
}
