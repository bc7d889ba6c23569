import { type EngineSettings, nfsOptionsKey, type VolumeMount, type VolumeSeed } from '@berth/api';
import type { Fields } from '../document/fields.ts';
import { anonymousVolume } from './anonymous-volumes.ts';
import { bindMount } from './bind-mounts.ts';
import type { DeclaredMount } from './declared-mounts.ts';
import { devicesOf } from './devices.ts';
import { fileDelivery } from './file-deliveries.ts';
import { copyRoot } from './local-files.ts';
import { type ComposeService, present } from './object-parts.ts';
import { bytesText } from './resources.ts';
import type { ResolvedMount, StackStorage } from './stack-storage.ts';
import type { VolumeSet } from './volume-set.ts';
import { namedVolume } from './volume-sources.ts';

export interface Mounts {
  readonly mounts: readonly VolumeMount[];
  /** Mount paths whose volume is populated from the image while it is empty. */
  readonly filled: readonly string[];
  /** By volume name. */
  readonly seeds: Readonly<Record<string, VolumeSeed>>;
  readonly files: NonNullable<EngineSettings['files']>;
  /** Paths of devices. */
  readonly devices: readonly string[];
  /** Annotations for the pod. */
  readonly annotations: Readonly<Record<string, string>>;
}

/** The mounts of one container: `volumes`, `volumes_from`, `tmpfs`, `shm_size`, `devices` and the `VOLUME`s of its image. */
export function mountsOf({ fields, name: service }: ComposeService, storage: StackStorage, volumes: VolumeSet): Mounts {
  const filled: string[] = [];
  const seeds: Record<string, VolumeSeed> = {};
  const files: Record<string, Mounts['files'][string]> = {};
  const annotations: Record<string, string> = {};
  const mounts = storage.mountsOf(service).flatMap((mount): readonly VolumeMount[] => {
    const resolved = resolve(mount, service, storage);
    if (resolved === undefined) return [];
    const { hint, identity, nfsOptions = [], seed, source, subPath } = resolved;
    const name = identity === undefined ? volumes.add(hint, source) : volumes.addOwn(hint, identity, source);
    const mountPath = mount.written ?? mount.target;
    const readOnly = mount.readOnly || resolved.readOnly === true || undefined;
    if ('isFilled' in mount && mount.isFilled && !readOnly) filled.push(mountPath);
    if (seed !== undefined) seeds[name] = seed;
    const delivery = mount.type === 'bind' ? fileDelivery(mount, service, storage) : undefined;
    if (delivery !== undefined) {
      const { image, secretName } = delivery;
      const list = volumes.add('project', { secret: { secretName } });
      const contents = image && volumes.addOwn('project', secretName, { emptyDir: {} });
      if (image && contents) seeds[contents] = { image, path: `/${copyRoot}` };
      files[mountPath] = { list, ...(contents && { contents }) };
    }
    if (nfsOptions.length > 0) annotations[nfsOptionsKey(name)] = nfsOptions.join(',');
    const isNodePath = mount.type === 'bind' && source.hostPath !== undefined;
    const mountPropagation = isNodePath ? propagationOf(mount.item.fields('bind')) : undefined;
    return [present({ name, mountPath, subPath, readOnly, mountPropagation })];
  });
  const devices = devicesOf(fields, volumes);
  const byPath = new Map([...mounts, ...devices.mounts].map((mount) => [mount.mountPath, mount]));
  return { mounts: [...byPath.values()], filled, seeds, files, devices: devices.granted, annotations };
}

function resolve(mount: DeclaredMount, service: string, storage: StackStorage): ResolvedMount | undefined {
  switch (mount.type) {
    case 'bind':
      return bindMount(mount, storage);
    case 'volume':
      return namedVolume(mount, storage);
    case 'anonymous':
      return anonymousVolume(mount, storage);
    case 'tmpfs': {
      const emptyDir = { medium: 'Memory', ...(mount.bytes !== undefined && { sizeLimit: bytesText(mount.bytes) }) };
      return { hint: 'memory', identity: service + mount.target, source: { emptyDir } };
    }
  }
}

function propagationOf(bind: Fields | undefined): string | undefined {
  const propagation = bind?.oneOf('propagation', ['private', 'rprivate', 'shared', 'rshared', 'slave', 'rslave']);
  if (propagation === undefined || propagation.endsWith('private')) return undefined;
  return propagation.endsWith('shared') ? 'Bidirectional' : 'HostToContainer';
}
