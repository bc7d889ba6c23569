import { base64Decode, base64Encode, type VolumeSource } from '@berth/api';
import { privateFilesName } from '@berth/api/stack';
import { originText } from '../document/problems.ts';
import { resolvePath } from '../syntax/file-path.ts';
import { deployedVolumes } from './cluster-facts.ts';
import { arePrivateFiles } from './contents.ts';
import type { BindMount } from './declared-mounts.ts';
import { directoryClaim } from './directory-claims.ts';
import { type DeployedCopy, deployedCopy, entryName, nameFor, namesText, seedOf } from './local-files.ts';
import { type Conversion, metadataOf, present } from './object-parts.ts';
import type { NodePlace } from './path-places.ts';
import { localPath, projectPath } from './project-paths.ts';
import type { ResolvedMount, StackStorage } from './stack-storage.ts';

/** The size limit of a ConfigMap. Larger contents are sent as an image. */
const bytesMax = 1024 * 1024;
const filesMax = 1_000;

/** A bind mount becomes a path of the node, a claim that is seeded from it once, or a read-only copy. */
export function bindMount(mount: BindMount, storage: StackStorage): ResolvedMount | undefined {
  const place = storage.places.placeOf(mount);
  switch (place.type) {
    case 'node':
      return nodePath(mount, place, storage.conversion);
    case 'claim':
      return directoryClaim(mount, place, storage);
    case 'copy':
      return readOnlyCopy(mount, storage);
  }
}

function nodePath({ item, path: own }: BindMount, place: NodePlace, conversion: Conversion): ResolvedMount {
  const { isLocal, kind, path } = place;
  const existingType = (): string => {
    const deployed = deployedVolumes(conversion.cluster).find(
      ({ hostPath }) => hostPath?.path === path && hostPath.type,
    );
    const found = kind ?? conversion.files.kindOf(localPath(own, conversion));
    const known = isLocal && conversion.hasLocalNodes ? undefined : deployed?.hostPath?.type;
    return known ?? (found === 'file' ? 'File' : 'Directory');
  };
  const mustExist = item.fields('bind')?.flag('create_host_path') === false;
  // Without a type, a missing path is created as a directory, which is wrong for a socket.
  const type = path.endsWith('.sock') ? 'Socket' : mustExist ? existingType() : undefined;
  // The hint for a host directory is part of the volume's name, so changing it would restart deployed pods.
  return { hint: 'folder', source: { hostPath: present({ path, type }) } };
}

function readOnlyCopy({ at, path }: BindMount, storage: StackStorage): ResolvedMount | undefined {
  const { conversion } = storage;
  const { cluster, files, problems } = conversion;
  const local = localPath(path, conversion);
  const name = nameFor('files', path, conversion);
  const deployed = deployedCopy(path, conversion);
  const kept = deployed && files.kindOf(local) === undefined ? keptCopy(name, local, deployed, storage) : undefined;
  if (kept !== undefined) {
    const remedy = 'To deploy it without files, create it as an empty directory';
    problems.warn(at, `${local} does not exist on this machine, so the services keep its deployed copy. ${remedy}`);
    return kept;
  }
  const kind = files.kindOf(local) ?? 'directory';
  if (kind !== 'file' && kind !== 'directory') {
    problems.error(at, `${local} is neither a file nor a directory, so it cannot be copied to other machines`);
    return undefined;
  }
  const own = kind === 'file' ? [''] : (files.list(local) ?? []);
  const others = kind === 'directory' && deployed ? ignoredFiles(local, own, deployed, conversion) : new Map();
  if (others.size > 0)
    problems.warn(
      at,
      `Git ignores ${namesText([...others.keys()].map((each) => resolvePath(local, each)))}, which this checkout lacks, so the services keep the deployed version. To remove such a file, deploy it once as an empty file`,
    );
  const names = others.size > 0 ? [...own, ...others.keys()].sort() : own;
  if (names.length === 0) return { ...copyOf('directory'), identity: name, source: { emptyDir: {} } };
  if (own.length <= filesMax && (files.measure?.(local).bytes ?? 0) <= bytesMax) {
    const contents = names.flatMap((file, index) => {
      const bytes = others.get(file) ?? files.read(resolvePath(local, file));
      return bytes === undefined ? [] : [{ file: file || 'file', key: keyOf(file, index), bytes }];
    });
    const binaryData = Object.fromEntries(contents.map(({ bytes, key }) => [key, base64Encode(bytes)]));
    const items = contents.map(({ bytes, file, key }) => ({ key, path: file, mode: modeOf(bytes) }));
    return { ...copyOf(kind), source: storedCopy(name, local, { binaryData, items }, storage) };
  }
  const seed = seedOf(name, path, deployed?.seed, conversion);
  if (others.size > 0)
    problems.warnOfDanger(
      at,
      `ignored-files:${projectPath(path, conversion)}`,
      `${local} has become too large to keep those ignored files. Add them to this checkout`,
    );
  if (cluster === undefined)
    problems.warn(at, `${local} is too large for a ConfigMap: only \`berth stack deploy\` sends it to the nodes`);
  storage.copies.set(seed.image, { path, image: seed.image, origin: originText(at), isReadOnly: true });
  return { ...copyOf(kind), identity: name, source: { emptyDir: {} }, seed };
}

/** The deployed files that only another checkout can have. An empty one has been given up. */
function ignoredFiles(
  local: string,
  names: readonly string[],
  deployed: DeployedCopy,
  conversion: Conversion,
): ReadonlyMap<string, Uint8Array> {
  const { binaryData = {}, items = [] } = deployedContents(deployed, conversion) ?? {};
  const missing = items.filter(({ key, path }) => binaryData[key] && !names.includes(path));
  const ignored =
    missing.length === 0 ? [] : conversion.files.mountedFiles?.(local)?.ignored(missing.map(({ path }) => path));
  return new Map(
    missing
      .filter(({ path }) => ignored?.includes(path))
      .map(({ key, path }) => [path, base64Decode(binaryData[key] ?? '')]),
  );
}

function deployedContents({ volume }: DeployedCopy, { cluster }: Conversion): CopiedContents | undefined {
  const { configMaps, secrets } = cluster ?? {};
  const { items = [] } = volume.configMap ?? volume.secret ?? {};
  const binaryData =
    configMaps?.get(volume.configMap?.name ?? '')?.binaryData ?? secrets?.get(volume.secret?.secretName ?? '')?.data;
  return binaryData && { binaryData, items: items.map(({ key, mode, path }) => present({ key, path, mode })) };
}

function copyOf(kind: DeployedCopy['kind']): Omit<ResolvedMount, 'source'> {
  return { hint: 'files', readOnly: true, subPath: kind === 'file' ? 'file' : undefined };
}

/** A file that Git ignores exists in only one checkout. Undefined if the deployed copy has no files. */
function keptCopy(
  name: string,
  local: string,
  deployed: DeployedCopy,
  storage: StackStorage,
): ResolvedMount | undefined {
  const { kind, seed } = deployed;
  if (seed !== undefined) return { ...copyOf(kind), identity: name, source: { emptyDir: {} }, seed };
  const contents = deployedContents(deployed, storage.conversion);
  return contents && { ...copyOf(kind), source: storedCopy(name, local, contents, storage) };
}

interface CopiedContents {
  readonly binaryData: Readonly<Record<string, string>>;
  readonly items: NonNullable<NonNullable<VolumeSource['configMap']>['items']>;
}

function storedCopy(
  name: string,
  local: string,
  { binaryData, items }: CopiedContents,
  storage: StackStorage,
): VolumeSource {
  const { contents, conversion } = storage;
  if (arePrivateFiles(name, local, conversion)) {
    const secretName = privateFilesName(name);
    contents.set(name, {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: metadataOf(conversion, secretName),
      data: binaryData,
    });
    return { secret: { secretName, items } };
  }
  contents.set(name, { apiVersion: 'v1', kind: 'ConfigMap', metadata: metadataOf(conversion, name), binaryData });
  return { configMap: { name, items } };
}

function keyOf(name: string, index: number): string {
  return `${index}-${entryName(name)}`.slice(0, 253);
}

/** Scripts start with `#!`, and programs with the ELF signature. */
function modeOf(bytes: Uint8Array): number {
  const start = String.fromCharCode(...bytes.subarray(0, 4));
  return start.startsWith('#!') || start === '\x7fELF' ? 0o555 : 0o444;
}
