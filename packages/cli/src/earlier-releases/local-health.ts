import type { ApiObject, Kind, Stored } from '@berth/api';
import { clusterHealth, clusterSubject, type HealthResponse, healthKinds, healthProblem } from '@berth/api/health';
import { type ApiClient, ApiFailure } from '../client/api-client.ts';

/** Evaluates the health model from listed objects. Servers up to 0647f38 serve neither that model nor a version. */
export async function evaluateLocally(client: ApiClient): Promise<HealthResponse> {
  const { clusterId, items, leader, reason, revision, servedBy } = await client.json<
    Pick<HealthResponse, 'clusterId' | 'revision' | 'servedBy'> & {
      readonly leader: string;
      readonly reason?: string;
      readonly items: readonly { readonly name: string }[];
    }
  >({ path: '/berth/v1/servers' });
  const objects = new Map<string, readonly ApiObject[]>();
  const hidden = [`the state of ${items.length} servers, because ${servedBy} does not serve health checks`];
  for (const { apiVersion, group, plural, resource } of healthKinds) {
    const path = `/${group === '' ? 'api' : 'apis'}/${apiVersion}/${plural}`;
    try {
      const query = { resourceVersion: '0' };
      objects.set(resource, (await client.json<{ readonly items: readonly ApiObject[] }>({ path, query })).items);
    } catch (error) {
      if (!(error instanceof ApiFailure && (error.code === 404 || error.code === 403))) throw error;
      hidden.push(resource);
    }
  }
  const list = <T extends ApiObject>({ resource }: Kind<T>) => (objects.get(resource) ?? []) as readonly Stored<T>[];
  const problems =
    leader === '' ? [healthProblem('NoLeader', clusterSubject, `the servers have no leader: ${reason}`)] : [];
  return { clusterId, servedBy, revision, hidden, ...clusterHealth(list, { servers: [], problems }, Date.now()) };
}
