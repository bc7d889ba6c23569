import type { JsonClient } from '@berth/api';
import { versionRefusal } from '@berth/api/basics';
import { serverFeatures } from '../server-features.ts';

/**
 * Servers up to 0.6.0 send no version header, so only their features tell them apart. An earlier one would accept a
 * deploy or a restore, and ignore a part of it.
 */
export async function refuseOldServers(client: JsonClient): Promise<void> {
  const isRecent = (await serverFeatures(client)).includes('sealedNamespaces');
  const refusal = versionRefusal('a server', isRecent ? '0.6.0' : undefined);
  if (refusal !== undefined) throw new Error(refusal);
}
