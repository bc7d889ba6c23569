import type { Node } from '@berth/api';
import { isPrivateAddress, type OverlayNode, relayAnnotation } from '@berth/api/overlay';

export interface RelayCandidate {
  readonly node: OverlayNode;
  /** The value of the relay annotation. */
  readonly preference: string | undefined;
  /** RFC 3339. Undefined if the node is not ready. */
  readonly readySince: string | undefined;
  readonly createdAt: string;
}

export function relayCandidate({ metadata, status }: Node, node: OverlayNode): RelayCandidate {
  const ready = status?.conditions?.find(({ type }) => type === 'Ready');
  return {
    node,
    preference: metadata.annotations?.[relayAnnotation],
    readySince: ready?.status === 'True' ? (ready.lastTransitionTime ?? '') : undefined,
    createdAt: metadata.creationTimestamp ?? '',
  };
}

/**
 * Chooses two nodes that the others can reach, in different zones if possible. Among equal nodes, the one that has been
 * ready for longest wins, so a relay that returns does not displace its successor.
 */
export function chooseRelays(all: readonly RelayCandidate[]): readonly string[] {
  const members = all.filter(({ node }) => node.facts?.keys !== undefined);
  // A relay serves only pairs of other nodes.
  if (members.length < 3) return [];
  const candidates = members.filter(({ preference }) => preference !== 'false');
  const first = best(candidates, undefined);
  if (first === undefined) return [];
  const second = best(
    candidates.filter((each) => each !== first),
    first.node.zone,
  );
  return second === undefined ? [first.node.name] : [first.node.name, second.node.name];
}

function best(candidates: readonly RelayCandidate[], avoidedZone: string | undefined): RelayCandidate | undefined {
  // Each 1 is a drawback, and the first one weighs most.
  const rankOf = ({ node, preference, readySince }: RelayCandidate): string => {
    const isPreferred = preference === 'true';
    const isPublished = node.publicAddress !== undefined;
    const drawbacks = [
      node.facts?.isBehindNat === true && !isPublished && !isPreferred,
      readySince === undefined,
      !isPreferred,
      !isPublished && isPrivateAddress(node.address),
      node.zone === avoidedZone,
    ];
    return `${drawbacks.map(Number).join('')} ${readySince} ${node.name}`;
  };
  const ranked = candidates.map((candidate) => ({ candidate, rank: rankOf(candidate) }));
  return ranked.sort((a, b) => (a.rank < b.rank ? -1 : 1))[0]?.candidate;
}
