import type { CopyCaveats } from '../core/v1/backup-annotations.ts';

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
            `claim ${claim} is restored without ${without}, which its pods also use, and a database may not start with data from different times. To restore them together, run "berth backup restore" with --replace and without --claim`,
          ]),
    ];
  });
}
