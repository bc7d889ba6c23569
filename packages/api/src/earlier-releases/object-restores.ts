import type { Feature } from '../features/feature-table.ts';
import type { JsonClient } from '../json-client.ts';

/**
 * Servers of 0.2.0 ignore the parameter `restore`, and delete an object whose owner does not exist yet. While a cluster
 * has one, objects are restored by ordinary writes, and get their owners afterwards.
 */
export function lacksObjectRestores(client: JsonClient): Promise<boolean> {
  return serversLack(client, 'objectRestores');
}

export async function serversLack(client: JsonClient, feature: Feature): Promise<boolean> {
  const request = { path: '/apis/berth.dev', query: { features: true } };
  const { features = [] } = await client.json<{ readonly features?: readonly string[] }>(request);
  return !features.includes(feature);
}

export const earlierRestoreWarning =
  'a server is older than 0.3.0, so field managers and the status of custom resources are not restored; Helm and operators may need them';
