import { isNfsOption, type PersistentVolumeClaim } from '@berth/api';
import type { Fields } from '../document/fields.ts';
import { parseBytes } from '../document/units.ts';
import { hostPath, isAbsolute } from '../syntax/file-path.ts';
import { deployedVolumes } from './cluster-facts.ts';
import type { NamedMount } from './declared-mounts.ts';
import {
  annotationsOf,
  type Conversion,
  givenName,
  isExternal,
  metadataOf,
  objectName,
  stackLabel,
} from './object-parts.ts';
import { bytesText } from './resources.ts';
import type { ResolvedMount, StackStorage } from './stack-storage.ts';

/** Compose volumes have no size, but claims need one. */
const defaultClaimBytes = 10 * 2 ** 30;

interface ClaimOptions {
  readonly bytes?: number | undefined;
  readonly annotations?: Readonly<Record<string, string>>;
}

export function claimOf(name: string, conversion: Conversion, options: ClaimOptions): PersistentVolumeClaim {
  const { annotations = {}, bytes = defaultClaimBytes } = options;
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: metadataOf(conversion, name, { annotations }),
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: bytesText(bytes) } } },
  };
}

/** A named volume is a claim, unless its options make it an NFS mount, a path of the node or a tmpfs. */
export function namedVolume({ at, source: name, subPath }: NamedMount, storage: StackStorage): ResolvedMount {
  const { conversion } = storage;
  const volume = conversion.project.top.fields('volumes')?.fields(name);
  const base = { hint: name, subPath };
  if (volume !== undefined && isExternal(volume))
    return { ...base, source: { persistentVolumeClaim: { claimName: claimName(name, volume) } } };
  const other = volume === undefined ? undefined : otherSource(volume, conversion);
  if (other !== undefined) {
    const users = storage.workloadsWith((mount) => mount.type === 'volume' && mount.source === name);
    if (other.source.emptyDir !== undefined && users > 1)
      conversion.problems.warn(at, `the tmpfs volume ${name} is not shared: every pod gets its own`);
    return { ...base, ...other };
  }
  const { isOwn, name: claim } = claimInCluster(name, volume, conversion);
  if (isOwn) {
    const annotations = annotationsOf(volume?.pairs('labels') ?? [], conversion.problems);
    const bytes = volume?.fields('driver_opts')?.bytes('size');
    storage.claims.set(claim, claimOf(claim, conversion, { annotations, bytes }));
  } else {
    const message = `the claim ${claim} does not belong to this stack: it is used as if it had \`external: true\``;
    conversion.problems.warn(volume?.value.at ?? at, message);
  }
  return { ...base, source: { persistentVolumeClaim: { claimName: claim } } };
}

/** As in Compose, two stacks share a volume only if the file gives it a `name`. In a shared namespace, the second stack gets `STACK-NAME`. */
function claimInCluster(
  name: string,
  volume: Fields | undefined,
  { cluster, stack }: Conversion,
): { readonly name: string; readonly isOwn: boolean } {
  const plain = claimName(name, volume);
  const prefixed = objectName(`${stack}-${name}`);
  const ownerOf = (claim: string) => cluster?.claims.get(claim)?.metadata.labels?.[stackLabel];
  const isNamed = volume?.has('name') === true;
  const isInUse = deployedVolumes(cluster).some(
    ({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName === plain,
  );
  const isTaken = (ownerOf(plain) ?? stack) !== stack && !isInUse;
  const hasPrefix = !isNamed && (isTaken || (ownerOf(prefixed) === stack && ownerOf(plain) !== stack && !isInUse));
  const chosen = hasPrefix ? prefixed : plain;
  return { name: chosen, isOwn: cluster?.claims.has(chosen) !== true || ownerOf(chosen) === stack };
}

function claimName(name: string, volume: Fields | undefined): string {
  return objectName(givenName(name, volume));
}

type OtherSource = Pick<ResolvedMount, 'source' | 'nfsOptions' | 'readOnly'>;

/** The `local` driver accepts the options of `mount`: NFS, a host directory or tmpfs. */
function otherSource(volume: Fields, { project }: Conversion): OtherSource | undefined {
  const driver = volume.text('driver') ?? 'local';
  if (!['', 'default', 'local'].includes(driver)) return volume.error('driver', `not supported: ${driver}; use local`);
  const options = volume.fields('driver_opts');
  const device = options?.text('device') ?? '';
  const type = options?.text('type') ?? '';
  if (options === undefined || (type === '' && device === '')) return undefined;
  const flags = (options.text('o') ?? '').split(',').flatMap((flag) => flag.trim() || []);
  if (/^nfs4?$/.test(type)) return nfsSource(options, flags);
  const ignore = (known: RegExp): void => {
    const others = flags.filter((flag) => !known.test(flag));
    if (others.length > 0) options.warn('o', `ignored: ${others.join(',')}`);
  };
  if (type === 'tmpfs') {
    ignore(/^(?:size=|rw$)/);
    const size = parseBytes(flagValue('size', flags) ?? '');
    return { source: { emptyDir: { medium: 'Memory', ...(size ? { sizeLimit: bytesText(size) } : {}) } } };
  }
  if (!flags.includes('bind') && !flags.includes('rbind'))
    return options.error('type', `not supported: ${JSON.stringify(type)}; use nfs, tmpfs or o: bind`);
  const path = hostPath(options.at('device'), device, project.variables);
  if (device === '' || !isAbsolute(path)) return options.error('device', 'expected the path of a directory');
  ignore(/^(?:r?bind|rw|ro)$/);
  return { source: { hostPath: { path, type: 'Directory' } }, ...(flags.includes('ro') && { readOnly: true }) };
}

function nfsSource(options: Fields, flags: readonly string[]): OtherSource | undefined {
  const device = options.text('device') ?? '';
  const server = flagValue('addr', flags) ?? /^([^:]+):/.exec(device)?.[1];
  const path = device.replace(/^[^:]*:/, '');
  if (server === undefined || !isAbsolute(path))
    return options.error('device', 'expected o: addr=SERVER and device: :/PATH');
  const given = flags.filter((flag) => !/^(?:addr=|r[ow]$|defaults$)/.test(flag));
  const unknown = given.find((flag) => !isNfsOption(flag));
  if (unknown !== undefined)
    return options.error('o', `not supported: the NFS mount option ${JSON.stringify(unknown)}`);
  const needsVersion = options.text('type') === 'nfs4' && !given.some((flag) => /^(?:nfs)?vers=/.test(flag));
  return {
    source: { nfs: { server, path, ...(flags.includes('ro') && { readOnly: true }) } },
    nfsOptions: [...(needsVersion ? ['nfsvers=4'] : []), ...given],
  };
}

function flagValue(name: string, flags: readonly string[]): string | undefined {
  return flags.findLast((flag) => flag.startsWith(`${name}=`))?.slice(name.length + 1);
}
