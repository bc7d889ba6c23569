import type { Feature, JsonClient } from '@berth/api';

/** The features that every server has. */
export async function serverFeatures(client: JsonClient): Promise<readonly string[]> {
  const request = { path: '/apis/berth.dev', query: { features: true } };
  return (await client.json<{ readonly features?: readonly string[] }>(request)).features ?? [];
}

export async function serversLack(client: JsonClient, feature: Feature): Promise<boolean> {
  return !(await serverFeatures(client)).includes(feature);
}
