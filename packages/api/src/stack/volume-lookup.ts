// Finds the volume that a user has named. A name that is shown for a volume always finds that volume.

import type { PersistentVolumeClaim } from '../core/v1/persistent-volume-claim.ts';
import { hostDirectoriesOf, isPinClaim } from '../volume/host-directories.ts';
import { projectPathsOf } from './stack-data-records.ts';
import { pathLabel, volumeLabelOf } from './volume-labels.ts';

/** A claim, or a directory of a node that backups include. */
export interface NamedVolume {
  /** The name of the claim, or the absolute path on the node. */
  readonly storedName: string;
  readonly label: string;
  /** The label, or the stored name if the label would not find this volume in a printed command. */
  readonly shownName: string;
  /** For a directory, the first claim that lists it. */
  readonly claim: PersistentVolumeClaim;
  readonly isDirectory: boolean;
}

/** Any user who can write a claim chooses its label, and an administrator may paste a command with it. */
const printableLabel = /^(?!-)[^\p{C}"`]{1,300}$/u;

/** The volumes of the claims of one namespace: first the claims, and then their directories. */
export function namedVolumes(
  claims: readonly PersistentVolumeClaim[],
  directoriesOf: (claim: PersistentVolumeClaim) => readonly string[] = hostDirectoriesOf,
): readonly NamedVolume[] {
  const recorded = claims.flatMap(({ metadata }) => Object.entries(projectPathsOf(metadata) ?? {}));
  const labels = new Map(recorded.map(([key, { path }]) => [path, pathLabel(key)]));
  const listed = claims.flatMap((claim) =>
    directoriesOf(claim).map((path) => ({
      storedName: path,
      label: labels.get(path) ?? path,
      claim,
      isDirectory: true,
    })),
  );
  const all = [
    ...claims.map((claim) => {
      const { name = '' } = claim.metadata;
      return { storedName: name, label: volumeLabelOf(claim), claim, isDirectory: false };
    }),
    ...[...Map.groupBy(listed, ({ storedName }) => storedName).values()].flatMap((same) => same.slice(0, 1)),
  ];
  const storedNames = new Set(all.map(({ storedName }) => storedName));
  const byLabel = Map.groupBy(all, ({ label }) => label);
  return all.map((volume) => {
    const { label, storedName } = volume;
    const isUsable = byLabel.get(label)?.length === 1 && !storedNames.has(label) && printableLabel.test(label);
    return { ...volume, shownName: isUsable ? label : storedName };
  });
}

/** False for a claim that only keeps a service on its node. */
export function holdsData({ claim, isDirectory }: NamedVolume): boolean {
  return isDirectory || !isPinClaim(claim);
}

export type VolumeMatch =
  | { readonly kind: 'found'; readonly volume: NamedVolume }
  /** `problem` continues a sentence such as "the namespace shop has". */
  | { readonly kind: 'unknown' | 'ambiguous'; readonly problem: string };

/** Further volumes are only counted. */
const listedMax = 20;

/** A stored name comes first, then a label, and then a label that is another spelling of the path. */
export function resolveVolume(text: string, volumes: readonly NamedVolume[]): VolumeMatch {
  const path = normalPath(text);
  const tests: readonly ((volume: NamedVolume) => boolean)[] = [
    ({ storedName }) => storedName === text,
    ({ label }) => label === text,
    ({ label, storedName }) =>
      text !== '' && [label, storedName].some((name) => name === path || name === pathLabel(path)),
  ];
  const [volume, ...others] = tests.map((test) => volumes.filter(test)).find(({ length }) => length > 0) ?? [];
  const quoted = JSON.stringify(text);
  if (volume === undefined) {
    const names = volumes.filter(holdsData).map(({ shownName }) => shownName);
    return { kind: 'unknown', problem: `no volume ${quoted}${names.length === 0 ? '' : expected(names)}` };
  }
  if (others.length === 0) return { kind: 'found', volume };
  const names = [volume, ...others].map(({ storedName }) => storedName);
  return { kind: 'ambiguous', problem: `several volumes with the name ${quoted}${expected(names)}` };
}

function expected(names: readonly string[]): string {
  const more = names.length > listedMax ? ` and ${names.length - listedMax} more` : '';
  return `; expected one of ${names.slice(0, listedMax).join(', ')}${more}`;
}

/** Without repeated and trailing slashes. A path stays a path, so `data/` never means the named volume `data`. */
function normalPath(text: string): string {
  if (!text.includes('/')) return text;
  const [first = '', ...rest] = text.split('/');
  const path = [first, ...rest.filter((part) => part !== '' && part !== '.')].join('/') || '/';
  return path.includes('/') ? path : pathLabel(path);
}
