import type { Epoch } from './generated/berth/agent/v1/agent.ts';

/** The gRPC and HTTP response header in which a server states its epoch, as JSON. */
export const epochHeader = 'berth-epoch';

/** Undefined unless the text is a valid epoch. */
export function parseEpoch(text: string): Epoch | undefined {
  try {
    const { ancestors, id, revision } = JSON.parse(text) as Epoch;
    const isValid = typeof id === 'string' && Number.isSafeInteger(revision) && revision >= 0;
    return isValid && ancestors.every((each) => typeof each === 'string') ? { id, revision, ancestors } : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Whether a node that has seen the epoch `seen` must refuse a server of the epoch `stated`. A node's epoch only rises, and
 * an epoch starts above its parent. So this covers the epochs that the node has left, ancestors and older siblings.
 */
export function isAbandoned(stated: Epoch, seen: Epoch): boolean {
  return stated.id !== seen.id && stated.revision <= seen.revision;
}

/** Why the server of an abandoned epoch is refused, and the remedy. */
export function abandonmentMessage(stated: Epoch, seen: Epoch): string {
  const cause = seen.ancestors.includes(stated.id)
    ? 'a recovery or restore has replaced its state'
    : 'another recovery or restore is later, or one of them ran with a wrong clock';
  return `the server's epoch starts at revision ${stated.revision}, and the node's at ${seen.revision}: ${cause}. Stop this server. To continue with its state instead, stop all servers and run "berth recover --data-dir DIR --after-revision ${seen.revision}" on its machine`;
}
