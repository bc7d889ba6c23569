import type { CopyCaveats } from '../volume/backup-annotations.ts';
import { type ComparedObject, ownersOf } from './restorable-object.ts';

/**
 * The warnings for a restore of these claims, which are given by name. `isRestoredSeparately` says whether another claim
 * gets its data from the backup in some other way.
 */
export function restoreWarnings(
  restored: ReadonlyMap<string, CopyCaveats | undefined>,
  isRestoredSeparately: (claim: string) => boolean = () => false,
): readonly string[] {
  return [...restored].flatMap(([claim, caveats]) => {
    const inconsistency = caveats?.inconsistency;
    const others = (caveats?.usedWith ?? []).filter((name) => !restored.has(name) && !isRestoredSeparately(name));
    const without = `${others.length === 1 ? 'claim' : 'the claims'} ${others.join(', ')}`;
    return [
      ...(inconsistency === undefined ? [] : [`the copy of claim ${claim} is not consistent: ${inconsistency}`]),
      ...(others.length === 0
        ? []
        : [
            `claim ${claim} is restored without ${without}, which its pods also use, and a database may not start with data from different times. If the backup has them all, restore them together: run "berth backup restore" with --replace and without --claim`,
          ]),
    ];
  });
}

/** Warns of each owner whose claims were captured separately, because no pod uses them together. */
export function replicaWarnings(
  claims: readonly ComparedObject[],
  caveats: Readonly<Record<string, CopyCaveats>> = {},
): readonly string[] {
  const owned = claims.flatMap((claim) =>
    ownersOf(claim).map(({ kind, name }) => ({ owner: `${kind} ${name}`, claim: claim.metadata.name })),
  );
  return [...Map.groupBy(owned, ({ owner }) => owner)].flatMap(([owner, members]) => {
    const [first = '', ...others] = members.map(({ claim }) => claim);
    if (others.every((name) => caveats[first]?.usedWith?.includes(name))) return [];
    return `the claims ${[first, ...others].join(', ')} of ${owner} are from different moments. If they hold replicas of a database, a standby can be ahead of its primary: once the primary runs, recreate each standby from it`;
  });
}
