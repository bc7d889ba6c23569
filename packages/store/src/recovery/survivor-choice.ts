import type { MemberInspection } from './stopped-member.ts';

/** A stopped member, with the operator's name for it and the result of its inspection. */
export interface Survivor {
  readonly name: string;
  readonly inspection: Pick<MemberInspection, 'clusterId' | 'lastTerm' | 'lastIndex' | 'storage'>;
}

export interface SurvivorChoice {
  /** The member to recover. Undefined if none can be recovered without accepting data loss. */
  readonly recommended: string | undefined;
  /** For the operator. */
  readonly reason: string;
  /** Best first. */
  readonly ranking: readonly Survivor[];
}

/**
 * Chooses the survivor to recover from. As in a Raft election, the most up-to-date log wins (last term, then last
 * index), because it has everything that the others can have acknowledged. Quarantined members have lost data and rank
 * last.
 */
export function chooseSurvivor(survivors: readonly Survivor[]): SurvivorChoice {
  const ranking = [...survivors].sort(byPreference);
  const [best] = ranking;
  if (best === undefined) return { recommended: undefined, reason: 'there is no surviving member to inspect', ranking };
  const clusters = new Set(survivors.map(({ inspection }) => inspection.clusterId));
  if (clusters.size > 1) {
    const reason = `these are members of different clusters: ${[...clusters].join(', ')}`;
    return { recommended: undefined, reason, ranking };
  }
  const { lastTerm, lastIndex, storage } = best.inspection;
  if (storage.verdict === 'quarantined') {
    const lost = storage.reasons.join('; ');
    const reason = `every survivor has lost acknowledged data (${best.name}: ${lost}): restore a snapshot, or accept the loss`;
    return { recommended: undefined, reason, ranking };
  }
  const reason = `${best.name} holds the latest entry, index ${lastIndex} of term ${lastTerm}, and its data is not damaged`;
  return { recommended: best.name, reason, ranking };
}

function byPreference({ inspection: a }: Survivor, { inspection: b }: Survivor): number {
  const quarantined = ({ storage }: Survivor['inspection']): number => Number(storage.verdict === 'quarantined');
  return quarantined(a) - quarantined(b) || b.lastTerm - a.lastTerm || b.lastIndex - a.lastIndex;
}
