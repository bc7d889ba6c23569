// The three-way comparison of a project file: as it was deployed, as the checkout has it, and as the service has it.
import {
  absentFile,
  blockedFile,
  changedNames,
  type FileDelivery,
  type FileVersion,
  type FileVersions,
  hasSameContent,
  versionIn,
} from '@berth/api/stack';
import type { MountedFiles } from '../project/mounted-files.ts';
import { dirName } from '../syntax/file-path.ts';

export type FileList = Pick<FileDelivery, 'files' | 'untracked'>;

export interface Comparison {
  readonly local: FileList;
  /** What the deployed templates of the service list. After a failed update, there are two. */
  readonly bases: readonly FileList[];
  /** What the other services with this mount list. A node returns their files after a failed migration. */
  readonly others?: readonly FileList[];
  /** The answers of the nodes that have the directory. */
  readonly remote: readonly FileVersions[];
  readonly checkout: Pick<MountedFiles, 'historyOf' | 'isBinary'>;
  /** For a claim without a base: whether the file is as it was when the claim was filled. */
  isAsCopied(name: string): boolean;
}

export interface Outcome extends FileList, Pick<FileDelivery, 'replaces'> {
  /** The service has changed these too. */
  readonly conflicts: readonly string[];
  /** A directory or a link of the service is in the way of these. */
  readonly blocked: readonly string[];
  /** The untracked files that are left out as data. */
  readonly data: readonly string[];
}

/** The files about which the nodes have to be asked. */
export function namesToCompare({ bases, local }: Pick<Comparison, 'bases' | 'local'>): readonly string[] {
  if (bases.length === 0) return Object.keys(local.files);
  return [...new Set(bases.flatMap(({ files }) => changedNames(files, local.files)))].sort();
}

export function compareFiles(comparison: Comparison): Outcome {
  const { bases, checkout, local } = comparison;
  const names = namesToCompare(comparison);
  const states = new Map(names.map((name) => [name, stateOf(name, names, comparison)]));
  const having = (wanted: State): readonly string[] => names.filter((name) => states.get(name) === wanted);
  // Untracked binary files that both sides write are the stores of two running programs, and so are their neighbours.
  const untracked = new Set(local.untracked);
  const stores = having('conflict').filter((name) => untracked.has(name) && checkout.isBinary(name));
  const directories = new Set(stores.map(dirName));
  const isData = (name: string): boolean =>
    stores.length > 0 && untracked.has(name) && (directories.has(dirName(name)) || checkout.isBinary(name));
  const data = names.filter(isData);
  const earlier = data.map((name) => [name, versionIn(bases[0]?.files ?? {}, name)] as const);
  const entries = [...new Map([...Object.entries(local.files), ...earlier])];
  const files = Object.fromEntries(entries.filter(([, version]) => version !== absentFile));
  const written = names.filter((name) => !isData(name) && states.get(name) !== 'unchanged');
  const replaces = written.map((name) => [name, replacedVersions(name, comparison)] as const);
  return {
    files,
    untracked: local.untracked.filter((name) => Object.hasOwn(files, name)),
    replaces: Object.fromEntries(replaces.filter(([, versions]) => versions.length > 0)),
    conflicts: having('conflict').filter((name) => !isData(name)),
    blocked: having('blocked').filter((name) => !isData(name)),
    data,
  };
}

/** `unchanged`: only the service has changed it. */
type State = 'deliver' | 'unchanged' | 'conflict' | 'blocked';

function stateOf(name: string, names: readonly string[], comparison: Comparison): State {
  const { bases, checkout, local, others = [], remote } = comparison;
  const wanted = versionIn(local.files, name);
  const isAmong = (versions: readonly FileVersion[]) => (found: FileVersion) =>
    versions.some((each) => hasSameContent(each, found));
  if (bases.length === 0 && comparison.isAsCopied(name)) return 'unchanged';
  const delivered = [...bases, ...others].map(({ files }) => versionIn(files, name));
  const known = [wanted, ...(bases.length === 0 ? [absentFile] : delivered)];
  const found = remote.map((each) => versionIn(each, name)).filter((each) => !isAmong(known)(each));
  // The history is read only if it is needed.
  if (found.length === 0) return 'deliver';
  if (found.includes(blockedFile)) {
    const makesRoom = (other: string): boolean =>
      versionIn(local.files, other) === absentFile && (other.startsWith(`${name}/`) || name.startsWith(`${other}/`));
    return wanted === absentFile || names.some(makesRoom) ? 'deliver' : 'blocked';
  }
  // Git has every version that a commit has had, so replacing one loses nothing.
  const { isComplete, versions } = checkout.historyOf(name);
  if (found.every(isAmong(versions))) return 'deliver';
  const hasNeverChanged = isComplete && versions.length > 0 && versions.every(isAmong([wanted]));
  return bases.length === 0 && hasNeverChanged ? 'unchanged' : 'conflict';
}

function replacedVersions(name: string, { bases, local, remote }: Comparison): readonly FileVersion[] {
  const all = [...bases.map(({ files }) => files), ...remote].map((each) => versionIn(each, name));
  const versions = all.map((each) => (each === blockedFile ? absentFile : each));
  return [...new Set(versions)].filter((each) => each !== versionIn(local.files, name)).sort();
}
