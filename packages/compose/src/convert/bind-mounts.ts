import { base64Encode, type VolumeSource } from '@berth/api';
import { originText } from '../document/problems.ts';
import { baseName, resolvePath } from '../syntax/file-path.ts';
import { deployedVolumes } from './cluster-facts.ts';
import type { BindMount } from './declared-mounts.ts';
import { directoryClaim } from './directory-claims.ts';
import { type DeployedCopy, deployedCopy, localFiles, nameFor, namesText, seedOf } from './local-files.ts';
import { type Conversion, metadataOf, present } from './object-parts.ts';
import type { NodePlace } from './path-places.ts';
import { localPath } from './project-paths.ts';
import type { ResolvedMount, StackStorage } from './stack-storage.ts';

/** The size limit of a ConfigMap. Larger contents are sent as an image. */
const bytesMax = 1024 * 1024;
const filesMax = 1_000;

/** A bind mount becomes a path of the node, a claim that is seeded from it once, or a read-only copy. */
export function bindMount(mount: BindMount, storage: StackStorage): ResolvedMount | undefined {
  const place = storage.places.placeOf(mount);
  switch (place.type) {
    case 'node':
      warnOfUnsentFiles(mount, place, storage.conversion);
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

function warnOfUnsentFiles(mount: BindMount, { isLocal, path }: NodePlace, conversion: Conversion): void {
  const { hasLocalNodes, namespace, problems, stack } = conversion;
  // Another machine never sends the files of a path such as `~/data`.
  const isExpected = !isLocal && !mount.readOnly && (mount.isRelative || hasLocalNodes);
  const names = isExpected ? localFiles(mount.path, conversion) : [];
  if (names.length === 0) return;
  const files = namesText(names.map((name) => localPath(resolvePath(mount.path, name), conversion)));
  const stop = `berth stack stop ${stack}${namespace === stack ? '' : ` -n ${namespace}`}`;
  const message = [
    `the services keep using ${path} on their node, so these local files are not deployed: ${files}.`,
    `If the services only read them, add \`:ro\` to each mount of them. Otherwise change them on the node.`,
    ...(hasLocalNodes
      ? [`If the data has moved to ${mount.path}, run "${stop}", rename ${path}, and deploy again.`]
      : []),
    `To end this warning, write ${path} as the source of the mount`,
  ];
  problems.warn(mount.at, message.join(' '));
}

function readOnlyCopy({ at, path }: BindMount, storage: StackStorage): ResolvedMount | undefined {
  const { conversion } = storage;
  const { cluster, files, problems } = conversion;
  const local = localPath(path, conversion);
  const name = nameFor('files', path, conversion);
  const deployed = deployedCopy(path, conversion);
  const kept = deployed && files.kindOf(local) === undefined ? keptCopy(name, deployed, storage) : undefined;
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
  const names = kind === 'file' ? [''] : (files.list(local) ?? []);
  if (names.length === 0) return { ...copyOf('directory'), identity: name, source: { emptyDir: {} } };
  if (names.length <= filesMax && (files.measure?.(local).bytes ?? 0) <= bytesMax) {
    const contents = names.flatMap((file, index) => {
      const bytes = files.read(resolvePath(local, file));
      return bytes === undefined ? [] : [{ file: file || 'file', key: keyOf(file, index), bytes }];
    });
    const binaryData = Object.fromEntries(contents.map(({ bytes, key }) => [key, base64Encode(bytes)]));
    const items = contents.map(({ bytes, file, key }) => ({ key, path: file, mode: modeOf(bytes) }));
    return { ...copyOf(kind), source: configMapOf(name, { binaryData, items }, storage) };
  }
  const seed = seedOf(name, path, deployed?.seed, conversion);
  if (cluster === undefined)
    problems.warn(at, `${local} is too large for a ConfigMap: only \`berth stack deploy\` sends it to the nodes`);
  storage.copies.set(seed.image, { path, image: seed.image, origin: originText(at), isReadOnly: true });
  return { ...copyOf(kind), identity: name, source: { emptyDir: {} }, seed };
}

function copyOf(kind: DeployedCopy['kind']): Omit<ResolvedMount, 'source'> {
  return { hint: 'files', readOnly: true, subPath: kind === 'file' ? 'file' : undefined };
}

/** A file that Git ignores exists in only one checkout. Undefined if the deployed copy has no files. */
function keptCopy(
  name: string,
  { kind, seed, volume }: DeployedCopy,
  storage: StackStorage,
): ResolvedMount | undefined {
  if (seed !== undefined) return { ...copyOf(kind), identity: name, source: { emptyDir: {} }, seed };
  const { items = [], name: version = '' } = volume.configMap ?? {};
  const binaryData = storage.conversion.cluster?.configMaps?.get(version)?.binaryData;
  const contents = binaryData && {
    binaryData,
    items: items.map(({ key, mode, path }) => present({ key, path, mode })),
  };
  return contents && { ...copyOf(kind), source: configMapOf(name, contents, storage) };
}

interface CopiedContents {
  readonly binaryData: Readonly<Record<string, string>>;
  readonly items: NonNullable<NonNullable<VolumeSource['configMap']>['items']>;
}

function configMapOf(name: string, { binaryData, items }: CopiedContents, storage: StackStorage): VolumeSource {
  const metadata = metadataOf(storage.conversion, name);
  storage.configMaps.set(name, { apiVersion: 'v1', kind: 'ConfigMap', metadata, binaryData });
  return { configMap: { name, items } };
}

function keyOf(name: string, index: number): string {
  return `${index}-${baseName(name).replaceAll(/[^-._a-zA-Z0-9]/g, '-')}`.slice(0, 253);
}

/** Scripts start with `#!`, and programs with the ELF signature. */
function modeOf(bytes: Uint8Array): number {
  const start = String.fromCharCode(...bytes.subarray(0, 4));
  return start.startsWith('#!') || start === '\x7fELF' ? 0o555 : 0o444;
}
