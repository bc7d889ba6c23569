import { type Feature, features } from '@berth/api';
import { serversLack } from '@berth/api/backup';
import type { ApiClient } from './api-client.ts';

/** For a request that an earlier server would accept without carrying it out. */
export async function requireFeature(client: ApiClient, feature: Feature): Promise<void> {
  const { since, title } = features[feature];
  if (await serversLack(client, feature))
    throw new Error(`${title} need Berth ${since} on the servers; upgrade the cluster first`);
}
