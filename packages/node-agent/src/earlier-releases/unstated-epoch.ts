import type { agentV1 } from '@berth/wire';

interface EarlierServer {
  /** It is in the list that an accepted server sent last. */
  readonly isMember: boolean;
  /** Only a session shows it. Rejections and HTTP responses do not. */
  readonly syncedRevision: number | undefined;
}

/**
 * Why a node refuses a server of 0.2.0 or earlier, which states no epoch; undefined if it obeys. An abandoned history
 * never reaches the revision at which a later epoch starts.
 */
export function unstatedEpochRefusal(
  seen: agentV1.Epoch,
  { isMember, syncedRevision }: EarlierServer,
): string | undefined {
  if (syncedRevision === undefined ? isMember : syncedRevision >= seen.revision) return undefined;
  const found = syncedRevision === undefined ? 'is not a known member' : `is at revision ${syncedRevision}`;
  return `the server states no epoch and ${found}, but the node's epoch starts at revision ${seen.revision}. Stop this server. If it has the right state, stop all others, delete identity/epoch.json in the agent's data directory, and restart the agent`;
}
