import { formatQuantity, type Pod, podAmounts, wholeAmount } from '@berth/api';

const resource = 'ephemeral-storage';

/** A pod's ephemeral storage usage in bytes. */
export interface DiskUse {
  /** By emptyDir volume. */
  readonly volumes: ReadonlyMap<string, number>;
  /** By container: its writable layer and its logs. */
  readonly containers: ReadonlyMap<string, number>;
}

/** The disk-backed emptyDir volumes, which count as ephemeral storage. */
export function diskVolumes({ spec }: Pod): readonly string[] {
  return (spec.volumes ?? []).flatMap(({ emptyDir, name }) =>
    emptyDir === undefined || emptyDir.medium === 'Memory' ? [] : [name],
  );
}

export function hasVolumeLimit({ spec }: Pod): boolean {
  return (spec.volumes ?? []).some(({ emptyDir }) => emptyDir?.medium !== 'Memory' && isLimit(emptyDir?.sizeLimit));
}

export function hasContainerLimit({ spec }: Pod): boolean {
  return podAmounts(spec, 'limits').has(resource);
}

export interface DiskExcess {
  /** The kubelet's name for the kind of limit. */
  readonly signal: string;
  readonly message: string;
}

/** The first exceeded limit. Undefined if the pod is within all limits. */
export function diskExcess({ spec }: Pod, { containers, volumes }: DiskUse): DiskExcess | undefined {
  for (const { emptyDir, name } of spec.volumes ?? []) {
    const limit = emptyDir?.sizeLimit;
    if (isBeyond(volumes.get(name), limit))
      return { signal: 'emptydirfs.limit', message: `the volume ${name} holds more than its limit of ${limit}` };
  }
  for (const { name, resources } of [...(spec.initContainers ?? []), ...spec.containers]) {
    const limit = resources?.limits?.[resource];
    if (isBeyond(containers.get(name), limit))
      return {
        signal: 'ephemeralcontainerfs.limit',
        message: `the container ${name} has written more to the disk than its limit of ${limit}`,
      };
  }
  const together = podAmounts(spec, 'limits').get(resource);
  const limit = together === undefined ? undefined : formatQuantity(together);
  const used = [...volumes.values(), ...containers.values()].reduce((sum, bytes) => sum + bytes, 0);
  if (!isBeyond(used, limit)) return undefined;
  return {
    signal: 'ephemeralpodfs.limit',
    message: `containers and volumes have written more to the disk than the limit of all containers together, ${limit}`,
  };
}

/** Zero means no limit. */
function isLimit(text: string | undefined): text is string {
  return text !== undefined && wholeAmount(text) > 0;
}

function isBeyond(bytes: number | undefined, limit: string | undefined): boolean {
  return bytes !== undefined && isLimit(limit) && bytes > wholeAmount(limit);
}
