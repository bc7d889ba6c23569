import type { HealthReport } from '@berth/api/health';
import { resolveResource } from '@berth/client';
import { discover } from '@berth/client/basics';
import type { ApiClient } from '../client/api-client.ts';

type Spec = HealthReport['spec'];

/** Resolves `--about`. Without it, a report is about its namespace. */
export async function reportSubject(
  client: ApiClient,
  about: string | undefined,
  namespaceFlag: string | undefined,
): Promise<{ readonly namespace: string; readonly subject: Spec['subject'] }> {
  const namespace = namespaceFlag ?? client.namespace;
  if (about === undefined) return { namespace, subject: { kind: 'Namespace', name: namespace } };
  if (about === 'cluster') return { namespace: 'kube-system', subject: { kind: 'Cluster', name: 'cluster' } };
  const [, type, name] = /^([^/]+)\/([^/]+)$/.exec(about) ?? [];
  if (type === undefined || name === undefined)
    throw new Error(`--about: expected KIND/NAME or "cluster", got ${JSON.stringify(about)}`);
  const kind = type === 'zone' ? 'Zone' : resolveResource(await discover(client), type).kind;
  return { namespace: kind === 'Zone' || kind === 'Node' ? 'kube-system' : namespace, subject: { kind, name } };
}

export async function sendHealthReport(client: ApiClient, namespace: string, name: string, spec: Spec): Promise<void> {
  await client.json({
    method: 'PUT',
    path: `/apis/berth.dev/v1/namespaces/${encodeURIComponent(namespace)}/healthreports/${encodeURIComponent(name)}`,
    body: { apiVersion: 'berth.dev/v1', kind: 'HealthReport', metadata: { name, namespace }, spec },
  });
}
