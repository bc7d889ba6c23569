// Serves clusters with a server or an agent of 0.5.0 or earlier, which cannot seal a namespace. One NetworkPolicy
// confines the pods of a copy there, but not their DNS queries.
import { agentLacks, type Node } from '@berth/api';
import { type ComparedObject, findObject } from '@berth/api/backup';
import { isolationPolicyName } from '@berth/api/internal';
import { type PolicyStatusReport, policyStatusPath } from '@berth/api/network-policy';
import type { ApiClient } from '../client/api-client.ts';

export const policiesPath = (namespace: string): string =>
  `/apis/networking.k8s.io/v1/namespaces/${encodeURIComponent(namespace)}/networkpolicies`;

/** Why the one policy would not confine every pod of a namespace that has these policies. */
export async function policyObstacle(
  client: ApiClient,
  nodes: readonly Node[],
  policies: readonly ComparedObject[],
): Promise<string | undefined> {
  const { mode } = await client.json<PolicyStatusReport>({ path: policyStatusPath });
  if (mode !== 'enforce')
    return `network policies are in the mode ${mode}. Run "berth network set policies=enforce" first`;
  const outdated = nodes.find((node) => agentLacks(node, 'policies'));
  if (outdated !== undefined)
    return `the agent of ${outdated.metadata.name} does not enforce network policies. Run "berth upgrade" first`;
  const other = policies.find(({ metadata }) => metadata.name !== isolationPolicyName);
  return (
    other && `its NetworkPolicy ${other.metadata.name} could allow connections. Choose a new namespace with --into`
  );
}

export async function writeIsolationPolicy(client: ApiClient, namespace: string): Promise<void> {
  const own = [{ podSelector: {} }];
  const spec = { podSelector: {}, policyTypes: ['Ingress', 'Egress'], ingress: [{ from: own }], egress: [{ to: own }] };
  const metadata = { name: isolationPolicyName };
  const body = { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata, spec };
  const path = `${policiesPath(namespace)}/${isolationPolicyName}`;
  const isNew = (await findObject(client, path)) === undefined;
  await client.json(isNew ? { method: 'POST', path: policiesPath(namespace), body } : { method: 'PUT', path, body });
}
