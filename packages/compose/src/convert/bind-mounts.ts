import { base64Encode, namespaceImage, podTemplateHash } from '@berth/api';
import { hostDirectoriesOf } from '@berth/api/backup';
import { originText } from '../document/problems.ts';
import { baseName, pathBelow, relativePath, resolvePath } from '../syntax/file-path.ts';
import { deployedSeed } from './anonymous-volumes.ts';
import { deployedVolumes, isBound } from './cluster-facts.ts';
import type { BindMount } from './declared-mounts.ts';
import { type Conversion, metadataOf, objectName, present, stackLabel } from './object-parts.ts';
import type { ResolvedMount, StackStorage } from './stack-storage.ts';
import { claimOf } from './volume-sources.ts';

/** The size limit of a ConfigMap. Larger contents are sent as an image. */
const bytesMax = 1024 * 1024;
const filesMax = 1_000;

/** The directory in an image that holds the copied local files. */
export const copyRoot = 'files';

/**
 * An absolute path refers to the node, as does every path while all nodes are on this machine. Otherwise, a relative
 * directory that any service writes to becomes a claim that is seeded from it once, and other relative paths become
 * read-only copies. A directory that already has data on the node or in a claim stays there when nodes join or leave.
 */
export function bindMount(mount: BindMount, storage: StackStorage): ResolvedMount | undefined {
  const { cluster, hasLocalNodes } = storage.conversion;
  if (!mount.isRelative) return nodePath(mount, storage.conversion);
  const root = writtenRoot(mount.path, storage);
  if (root === undefined) return hasLocalNodes ? nodePath(mount, storage.conversion) : readOnlyCopy(mount, storage);
  const claimName = nameFor('dir', root, storage.conversion);
  const isOnNode =
    deployedVolumes(cluster).some(({ hostPath }) => hostPath?.path === root) ||
    ((hasLocalNodes || isListed(root, storage.conversion)) && cluster?.claims.has(claimName) !== true);
  return isOnNode ? nodePath(mount, storage.conversion) : directoryClaim(mount, { claimName, root }, storage);
}

/** After `rm`, only the stack's claims still record that the directory is on a node. */
function isListed(path: string, { cluster, stack }: Conversion): boolean {
  return [...(cluster?.claims.values() ?? [])].some(
    (claim) => claim.metadata.labels?.[stackLabel] === stack && hostDirectoriesOf(claim).includes(path),
  );
}

function nodePath({ item, path }: BindMount, conversion: Conversion): ResolvedMount {
  const mustExist = item.fields('bind')?.flag('create_host_path') === false;
  const existing = conversion.files.kindOf(localPath(path, conversion)) === 'file' ? 'File' : 'Directory';
  // Without a type, a missing path is created as a directory, which is wrong for a socket.
  const type = path.endsWith('.sock') ? 'Socket' : mustExist ? existing : undefined;
  // The hint for a host directory is part of the volume's name, so changing it would restart deployed pods.
  return { hint: 'folder', source: { hostPath: present({ path, type }) } };
}

/** The outermost relative directory that contains the path and that any service writes. */
function writtenRoot(path: string, { allMounts, conversion }: StackStorage): string | undefined {
  return allMounts
    .flatMap((mount) => (mount.type === 'bind' && mount.isRelative && !mount.readOnly ? [mount.path] : []))
    .filter((each) => pathBelow(each, path) !== undefined)
    .filter((each) => (conversion.files.kindOf(localPath(each, conversion)) ?? 'directory') === 'directory')
    .toSorted((one, other) => one.length - other.length)[0];
}

function directoryClaim(
  { at, path }: BindMount,
  { claimName, root }: { readonly claimName: string; readonly root: string },
  storage: StackStorage,
): ResolvedMount {
  const { conversion } = storage;
  const { cluster, files, namespace } = conversion;
  const local = localPath(root, conversion);
  storage.claims.set(claimName, claimOf(claimName, conversion, {}));
  const isNew = !isBound(cluster?.claims.get(claimName));
  const hasFiles = isNew && (files.list(local) ?? []).length > 0;
  let seed = deployedSeed(claimName, storage);
  if (hasFiles && cluster !== undefined) {
    const digest = files.measure?.(local).digest ?? 'latest';
    seed = { image: namespaceImage(namespace, `volumes/${claimName}:${digest}`), path: `/${copyRoot}` };
    storage.copies.set(seed.image, { path: root, image: seed.image, origin: originText(at) });
  }
  return {
    hint: 'dir',
    source: { persistentVolumeClaim: { claimName } },
    subPath: pathBelow(root, path) || undefined,
    seed,
  };
}

function readOnlyCopy({ at, path }: BindMount, storage: StackStorage): ResolvedMount | undefined {
  const { conversion } = storage;
  const { cluster, files, namespace, problems } = conversion;
  const local = localPath(path, conversion);
  const kind = files.kindOf(local) ?? 'directory';
  if (kind !== 'file' && kind !== 'directory') {
    problems.error(at, `${local} is neither a file nor a directory, so it cannot be copied to other machines`);
    return undefined;
  }
  const name = nameFor('files', path, conversion);
  const names = kind === 'file' ? [''] : (files.list(local) ?? []);
  const part = { readOnly: true, subPath: kind === 'file' ? 'file' : undefined };
  if (names.length === 0) return { hint: 'files', identity: name, source: { emptyDir: {} }, readOnly: true };
  const size = files.measure?.(local) ?? { bytes: 0, digest: 'latest' };
  if (names.length <= filesMax && size.bytes <= bytesMax) {
    const contents = names.flatMap((file, index) => {
      const bytes = files.read(resolvePath(local, file));
      return bytes === undefined ? [] : [{ file: file || 'file', key: keyOf(file, index), bytes }];
    });
    const binaryData = Object.fromEntries(contents.map(({ bytes, key }) => [key, base64Encode(bytes)]));
    const items = contents.map(({ bytes, file, key }) => ({ key, path: file, mode: modeOf(bytes) }));
    storage.configMaps.set(name, {
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: metadataOf(conversion, name),
      binaryData,
    });
    return { ...part, hint: 'files', source: { configMap: { name, items } } };
  }
  const digest = cluster === undefined ? 'latest' : size.digest;
  const seed = { image: namespaceImage(namespace, `volumes/${name}:${digest}`), path: `/${copyRoot}` };
  if (cluster === undefined)
    problems.warn(at, `${local} is too large for a ConfigMap: only \`berth stack deploy\` sends it to the nodes`);
  storage.copies.set(seed.image, { path, image: seed.image, origin: originText(at) });
  return { ...part, hint: 'files', identity: name, source: { emptyDir: {} }, seed };
}

/** The path in the form that `ProjectFiles` accepts and that the user knows. */
export function localPath(path: string, { directory }: Conversion): string {
  return pathBelow(directory, path) === undefined ? path : relativePath(directory, path);
}

/** Derived from the path within the project, so that it is the same from any working directory and in any checkout. */
function nameFor(prefix: string, path: string, { directory, namespace, project, stack }: Conversion): string {
  const own = relativePath(resolvePath(directory, project.dir), path);
  const hash = podTemplateHash(stack === namespace ? own : [stack, own]);
  return [prefix, objectName(baseName(own).slice(0, 40)), hash].filter((part) => part !== '').join('-');
}

function keyOf(name: string, index: number): string {
  return `${index}-${baseName(name).replaceAll(/[^-._a-zA-Z0-9]/g, '-')}`.slice(0, 253);
}

/** Scripts start with `#!`, and programs with the ELF signature. */
function modeOf(bytes: Uint8Array): number {
  const start = String.fromCharCode(...bytes.subarray(0, 4));
  return start.startsWith('#!') || start === '\x7fELF' ? 0o555 : 0o444;
}
