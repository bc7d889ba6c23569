import { isAbsolutePath, isFields, isListOf, isText } from '../meta/json-annotation.ts';
import type { ObjectMeta } from '../meta/v1/object-meta.ts';
import { recordedState } from '../text/recorded-state.ts';

type Annotated = { readonly metadata: ObjectMeta };

/** On a pod: a list of `VolumeHandover` as JSON. */
export const volumeHandoverAnnotation = 'berth.dev/volume-handover';

/** When the pod is deleted, its node saves a directory of a stopped container as an image of the namespace, which can then seed a volume. */
export interface VolumeHandover {
  readonly container: string;
  readonly path: string;
  readonly image: string;
}

export function volumeHandoversOf({ metadata }: Annotated): readonly VolumeHandover[] {
  return recordedState(metadata.annotations?.[volumeHandoverAnnotation], isHandovers) ?? [];
}

export function volumeHandoverError(text: string): string | undefined {
  if (recordedState(text, isHandovers) !== undefined) return undefined;
  return 'must be a list such as [{"container": "db", "path": "/data", "image": "berth.local/NAMESPACE/data:1"}]';
}

function isHandovers(value: unknown): value is readonly VolumeHandover[] {
  return isListOf(
    value,
    (item): item is VolumeHandover =>
      isFields(item) && isText(item['container']) && isAbsolutePath(item['path']) && isText(item['image']),
  );
}

/** On a pod: mount options of its `nfs` volume of this name, separated by commas. Kubernetes has them only on PersistentVolumes, which a team cannot create. */
export function nfsOptionsKey(volume: string): string {
  return `nfs.berth.dev/${volume}`;
}

// Options of nfs(5) and mount(8) that affect only this mount. Those that change what `mount` does, or which address it uses, are left out.
const nfsFlag =
  /^(?:(?:no)?(?:ac|acl|atime|cto|diratime|fsc|intr|lock|migration|posix|rdirplus|relatime|resvport|sharecache|softreval)|hard|soft|softerr|sync|async|tcp|udp|fg|nodev|noexec|nosuid|strictatime|_netdev|nofail)$/;
const nfsValue =
  /^(?:(?:nfs|mount|minor)?vers(?:ion)?|(?:mount)?(?:port|proto)|[rw]size|timeo|retrans|retry|ac(?:reg|dir)(?:min|max)|actimeo|namlen|nconnect|lookupcache|local_lock|sec|xprtsec)=[\w.:]{1,32}$/;

export function isNfsOption(option: string): boolean {
  return nfsFlag.test(option) || nfsValue.test(option);
}

export function nfsOptionsError(text: string): string | undefined {
  const unknown = text.split(',').find((option) => !isNfsOption(option));
  return unknown === undefined
    ? undefined
    : `must be NFS mount options such as "nfsvers=3,nolock"; ${JSON.stringify(unknown)} is not allowed`;
}

/** Throws when an option is not allowed. */
export function nfsOptionsOf({ metadata }: Annotated, volume: string): readonly string[] {
  const text = metadata.annotations?.[nfsOptionsKey(volume)];
  const error = text === undefined ? undefined : nfsOptionsError(text);
  if (error !== undefined) throw new Error(`annotation ${nfsOptionsKey(volume)}: ${error}`);
  return text?.split(',') ?? [];
}
