import {
  composeVolumeAnnotation,
  isNfsOption,
  type PersistentVolumeClaim,
  volumeLabelOf,
  wholeAmount,
} from '@berth/api';
import { volumeNameAnnotation } from '@berth/api/stack';
import type { Fields } from '../document/fields.ts';
import { parseBytes } from '../document/units.ts';
import { hostPath, isAbsolute } from '../syntax/file-path.ts';
import { isBound } from './cluster-facts.ts';
import type { NamedMount } from './declared-mounts.ts';
import { annotationsOf, type Conversion, isExternal, metadataOf, present, stackLabel } from './object-parts.ts';
import { bytesText } from './resources.ts';
import type { ResolvedMount, StackStorage } from './stack-storage.ts';

/** Compose volumes have no size, but claims need one. */
export const defaultClaimBytes: number = 10 * 2 ** 30;
const sizeKey = 'x-berth-size';

interface ClaimOptions {
  /** The size that the file asks for. */
  readonly bytes?: number | undefined;
  readonly defaultBytes?: number;
  readonly className?: string;
  readonly annotations?: Readonly<Record<string, string>>;
  /** The name of the volume in the Compose file. */
  readonly label?: string;
}

/** Defaults apply only when a claim is created, and a claim with data can only grow. */
export function claimOf(name: string, conversion: Conversion, options: ClaimOptions): PersistentVolumeClaim {
  const { annotations = {}, bytes, className, defaultBytes = defaultClaimBytes, label } = options;
  const existing = conversion.cluster?.claims.get(name);
  const { accessModes = ['ReadWriteOnce'], resources, storageClassName } = existing?.spec ?? {};
  const size = resources?.requests?.['storage'];
  const staysAsItIs = size !== undefined && (bytes === undefined || (isBound(existing) && bytes <= wholeAmount(size)));
  const claim: PersistentVolumeClaim = {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: metadataOf(conversion, name, { annotations }),
    spec: present({
      accessModes,
      resources: { requests: { storage: staysAsItIs ? size : bytesText(bytes ?? defaultBytes) } },
      storageClassName: className && (storageClassName ?? className),
    }),
  };
  // A claim of 0.4.0 that already gives the name stays unchanged.
  if (label === undefined || label === volumeLabelOf(claim)) return claim;
  const labelled = { ...annotations, [composeVolumeAnnotation]: label };
  return { ...claim, metadata: { ...claim.metadata, annotations: labelled } };
}

/** A named volume is a claim, unless its options make it an NFS mount, a path of the node or a tmpfs. */
export function namedVolume({ at, source: key, subPath }: NamedMount, storage: StackStorage): ResolvedMount {
  const { conversion } = storage;
  const { cluster, problems, project, stack } = conversion;
  const volume = project.top.fields('volumes')?.fields(key);
  const base = { hint: key, subPath };
  const { dockerName = '', name: claimName = '' } = storage.volumeClaims.get(key) ?? {};
  const mount = { ...base, source: { persistentVolumeClaim: { claimName } } };
  const other = volume && (isExternal(volume) ? mount : otherSource(volume, conversion));
  if (other !== undefined && volume?.has(sizeKey))
    volume.warn(sizeKey, 'ignored: the stack creates no claim for this volume');
  if (other !== undefined) return { ...base, ...other };
  const existing = cluster?.claims.get(claimName);
  if (existing === undefined || existing.metadata.labels?.[stackLabel] === stack) {
    const annotations = {
      ...annotationsOf(volume?.pairs('labels') ?? [], problems),
      [volumeNameAnnotation]: dockerName,
    };
    // Docker refuses `driver_opts.size` on most file systems, so a file that both run needs the extension.
    const bytes = volume?.size(sizeKey, 2 ** 20) ?? volume?.fields('driver_opts')?.bytes('size');
    storage.claims.set(claimName, claimOf(claimName, conversion, { annotations, bytes, label: key }));
  } else {
    const message = `the claim ${claimName} does not belong to this stack: it is used as if it had \`external: true\``;
    problems.warn(volume?.value.at ?? at, message);
  }
  return mount;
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
