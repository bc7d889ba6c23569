// Which containers could be two instances of one database on the same files.
import { posix } from 'node:path';
import { deepEqual, isWithin, type Pod, type VolumeMount } from '@berth/api';
import {
  type DatabaseKind,
  mayRunSameServer,
  mountOf,
  overlap,
  type SharedMount,
  serverKindOf,
  sharedMounts,
} from '@berth/api/databases';
import { stackLabel } from '@berth/api/stack';
import type { SpecifiedContainer } from '../pod-model/pod-situation.ts';

/** The reason of a container that waits for another instance to stop. */
export const databaseInUse = 'DatabaseInUse';

export interface Instance {
  readonly pod: Pod;
  readonly spec: SpecifiedContainer['spec'];
}

export function mountsOf({ pod, spec }: Instance): readonly SharedMount[] {
  return sharedMounts(spec, pod.spec, pod.metadata.namespace);
}

export function canWrite(instance: Instance, place: string): boolean {
  return mountsOf(instance).some((each) => overlap(each.place, place));
}

/** The place of a directory in the container. Undefined unless it is in a shared mount. */
export function placeOf(instance: Instance, directory: string): string | undefined {
  const mount = mountOf(mountsOf(instance), directory);
  return mount && mount.place + directory.slice(mount.mountPath.length);
}

/** A server on shared files that would not notice a second one. */
export interface OpenServer {
  readonly instance: Instance;
  readonly kind: DatabaseKind;
  /** The place of its data directory. */
  readonly place: string;
  /** The place of the mount that contains the directory. */
  readonly mountPlace: string;
}

export function openServer(instance: Instance, kind: DatabaseKind, directory: string): OpenServer | undefined {
  const [mount, place] = [mountOf(mountsOf(instance), directory), placeOf(instance, directory)];
  if (mount === undefined || place === undefined || kind.locksFiles) return undefined;
  return { instance, kind, place, mountPlace: mount.place };
}

/** The server that the container's image and command announce, with the data directory of the usual images. */
export function expectedServer(instance: Instance): OpenServer | undefined {
  const kind = serverKindOf(instance.spec);
  return kind?.directories.map((each) => openServer(instance, kind, `${each}/data`)).find(Boolean);
}

/** The same for all revisions of a workload, and for the one-off pods of a stack's service. */
function workloadOf({ metadata: { labels = {}, namespace, ownerReferences = [], uid } }: Pod): string {
  const owner = ownerReferences.find(({ controller }) => controller)?.name;
  const name = labels[stackLabel] ?? owner?.replace(`-${labels['pod-template-hash']}`, '') ?? uid;
  return `${namespace}/${name}`;
}

/** Whether both would run the same server, if one of them does, and can write the same files. */
export function areTwins(one: Instance, other: Instance): boolean {
  const programOf = ({ spec: { args = [], command = [], image } }: Instance) => [image, command, args];
  const isSameService = one.spec.name === other.spec.name && workloadOf(one.pod) === workloadOf(other.pod);
  const isSameProgram = deepEqual(programOf(one), programOf(other)) || mayRunSameServer(one.spec, other.spec);
  return (isSameService || isSameProgram) && shareFiles(one, other);
}

export function shareFiles(one: Instance, other: Instance): boolean {
  return mountsOf(one).some(({ place }) => canWrite(other, place));
}

/**
 * Whether the container mounts the server's volume or directory, and may run beside it if it only reads the data. One
 * that is known to start a server waits instead. A mount that only lies around the server's does not count, such as an
 * application's `.:/app` around `./pgdata`. A server in memory may have an application's directory as its own.
 */
export function isGuest(own: Instance, { instance, kind, mountPlace, place }: OpenServer): boolean {
  if (kind.evidence === 'keeps data in memory' || areTwins(own, instance) || serverKindOf(own.spec) === kind)
    return false;
  return mountsOf(own).some((each) => isWithin(mountPlace, each.place) && isWithin(each.place, place));
}

/** The container's mounts, in which these places can only be read. The rest of each volume stays writable. */
export function withReadOnlyPlaces({ pod, spec }: Instance, places: readonly string[]): readonly VolumeMount[] {
  const mounts = new Map((spec.volumeMounts ?? []).map((mount) => [posix.resolve('/', mount.mountPath), mount]));
  for (const mount of spec.volumeMounts ?? [])
    for (const { mountPath, place } of mountsOf({ pod, spec: { ...spec, volumeMounts: [mount] } }))
      for (const below of places.filter((each) => isWithin(place, each)).map((each) => each.slice(place.length))) {
        const target = mountPath + below;
        const subPath = posix.join(mount.subPath ?? '', `.${below}`);
        if (below === '') mounts.set(target, { ...mount, readOnly: true });
        else if (!mounts.has(target)) mounts.set(target, { ...mount, mountPath: target, subPath, readOnly: true });
      }
  return [...mounts.values()];
}
