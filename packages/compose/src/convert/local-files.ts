import {
  engineSettingsOf,
  namespaceImage,
  parseImage,
  podTemplateHash,
  type Volume,
  type VolumeSeed,
} from '@berth/api';
import { privateFilesName } from '@berth/api/stack';
import { baseName } from '../syntax/file-path.ts';
import { type Conversion, objectName } from './object-parts.ts';
import { localPath, projectPath } from './project-paths.ts';
import { templateOf } from './workload-template.ts';

/** The directory in an image that holds the copied local files. */
export const copyRoot = 'files';

/** Files that only keep a directory in Git, or that a file manager leaves. */
export function isPlaceholder(name: string): boolean {
  return /^\.(?:gitkeep|keep|gitignore|DS_Store)$/.test(baseName(name));
}

/**
 * The names of the files at a path of this machine, without placeholders; `''` for the path itself. A directory that
 * cannot be read has none: it holds the data of a container that has run here.
 */
export function localFiles(path: string, conversion: Conversion): readonly string[] {
  const { files } = conversion;
  const local = localPath(path, conversion);
  const names = ifReadable(() => (files.kindOf(local) === 'file' ? [''] : files.list(local)));
  return (names ?? []).filter((name) => !isPlaceholder(name));
}

/** Undefined if the user may not read a file, or a running container has just removed it. */
function ifReadable<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (['EACCES', 'EPERM', 'ENOENT'].includes((error as { readonly code?: string }).code ?? '')) return undefined;
    throw error;
  }
}

/** `a, b, c and 4 more` */
export function namesText(names: readonly string[]): string {
  const namedMax = 10;
  return names.slice(0, namedMax).join(', ') + (names.length > namedMax ? ` and ${names.length - namedMax} more` : '');
}

/** Derived from the path within the project, so that it is the same from any working directory and in any checkout. */
export function nameFor(prefix: string, path: string, conversion: Conversion): string {
  const { namespace, stack } = conversion;
  const own = projectPath(path, conversion);
  const hash = podTemplateHash(stack === namespace ? own : [stack, own]);
  return [prefix, objectName(baseName(own).slice(0, 40)), hash].filter((part) => part !== '').join('-');
}

/** Whether the image of a seed was made from the files that this machine has at the path. */
function isSeedOf({ image }: VolumeSeed, path: string, conversion: Conversion): boolean {
  const size = conversion.files.measure?.(localPath(path, conversion));
  const { tag: digest = '' } = parseImage(image);
  return size !== undefined && (size.digest === digest || size.hadDigest?.(digest) === true);
}

/** The image that carries the files of a path to the nodes. Unchanged files keep the deployed one. */
export function seedOf(
  name: string,
  path: string,
  deployed: VolumeSeed | undefined,
  conversion: Conversion,
): VolumeSeed {
  const { cluster, files, namespace } = conversion;
  if (deployed !== undefined && isSeedOf(deployed, path, conversion)) return deployed;
  const digest = (cluster && files.measure?.(localPath(path, conversion)).digest) ?? 'latest';
  return { image: namespaceImage(namespace, `volumes/${name}:${digest}`), path: `/${copyRoot}` };
}

export interface DeployedCopy {
  readonly kind: 'file' | 'directory';
  readonly volume: Volume;
  readonly seed: VolumeSeed | undefined;
}

/** The read-only copy of a path that a deployed workload mounts. */
export function deployedCopy(path: string, conversion: Conversion): DeployedCopy | undefined {
  const name = nameFor('files', path, conversion);
  // As `VolumeSet` names the `emptyDir` of a copy.
  const ownName = `files-${podTemplateHash([name, 'files', { emptyDir: {} }])}`;
  for (const { workload } of conversion.cluster?.workloads.values() ?? []) {
    const { metadata = {}, spec } = templateOf(workload);
    const volume = spec?.volumes?.find(
      ({ configMap, name: own, secret }) =>
        own === ownName ||
        `${configMap?.name}-`.startsWith(`${name}-`) ||
        secret?.secretName?.startsWith(privateFilesName(name)),
    );
    for (const container of spec?.containers ?? []) {
      const mount = container.volumeMounts?.find((each) => each.name === volume?.name);
      if (volume === undefined || mount === undefined) continue;
      const seed = engineSettingsOf({ metadata }, container.name).seeds?.[volume.name];
      return { kind: mount.subPath === 'file' ? 'file' : 'directory', volume, seed };
    }
  }
  return undefined;
}

/** The key of a file in the copy of a directory, without the number that makes it unique. */
export function entryName(file: string): string {
  return baseName(file).replaceAll(/[^-._a-zA-Z0-9]/g, '-');
}
