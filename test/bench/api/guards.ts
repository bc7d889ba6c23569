import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ApiConnection } from './api-connection.ts';

/** Logs every request, and the bodies of writes. */
const auditPolicy = {
  apiVersion: 'audit.k8s.io/v1',
  kind: 'Policy',
  rules: [
    { level: 'Request', verbs: ['create', 'update', 'patch', 'delete', 'deletecollection'] },
    { level: 'Metadata' },
  ],
};

/** Flags that make a server keep an audit log. */
export function auditFlags(directory: string): Readonly<Record<string, string>> {
  const path = join(directory, 'audit-policy.json');
  writeFileSync(path, JSON.stringify(auditPolicy));
  return { 'audit-policy': path };
}

/** Gives the namespace `default` a quota, and returns a connection of a user with the role `edit` there. */
export async function guard(admin: ApiConnection, program: string, kubeconfig: string): Promise<ApiConnection> {
  await admin.send('POST', '/api/v1/namespaces/default/resourcequotas', {
    body: {
      metadata: { name: 'team' },
      spec: { hard: { pods: '1M', 'requests.cpu': '1M', 'requests.memory': '1Pi' } },
    },
  });
  await admin.send('POST', '/apis/rbac.authorization.k8s.io/v1/namespaces/default/rolebindings', {
    body: {
      metadata: { name: 'team' },
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'edit' },
      subjects: [{ apiGroup: 'rbac.authorization.k8s.io', kind: 'User', name: 'ann' }],
    },
  });
  const own = join(kubeconfig, '..', 'ann.kubeconfig');
  const env = { ...process.env, KUBECONFIG: kubeconfig };
  writeFileSync(own, execFileSync(process.execPath, [program, 'user', 'add', 'ann'], { env }), { mode: 0o600 });
  return new ApiConnection(own);
}
