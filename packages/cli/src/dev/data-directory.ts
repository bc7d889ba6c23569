import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { HostPlan } from './cluster-plan.ts';

/** The files that servers and agents write last when they join. After that they need no token. */
const membershipFiles = { server: 'server.json', node: 'identity/identity.json' } as const;

/** Written by an agent whose node was removed from the cluster. It must join again with a new token. */
const removalFile = 'identity/removed.json';

/** Whether the host with this data directory has joined the cluster and has not been removed. */
export function isMember(role: HostPlan['role'], dataDir: string): boolean {
  return existsSync(join(dataDir, membershipFiles[role])) && !existsSync(join(dataDir, removalFile));
}

/** The path of a server's admin kubeconfig. It is duplicated here to avoid loading the whole server package. */
export function adminKubeconfig(dataDir: string): string {
  return join(dataDir, 'admin.kubeconfig');
}

/** The id of the cluster that the node with this data directory belongs to; undefined before it has joined. */
export function clusterIdOf(dataDir: string): string | undefined {
  const file = join(dataDir, membershipFiles.node);
  return existsSync(file)
    ? (JSON.parse(readFileSync(file, 'utf8')) as { readonly clusterId: string }).clusterId
    : undefined;
}
