import type { VolumeMount } from '@berth/api';
import type { Fields } from '../document/fields.ts';
import { isAbsolute } from '../syntax/file-path.ts';
import type { VolumeSet } from './volume-set.ts';

export interface Devices {
  readonly mounts: readonly VolumeMount[];
  /** The mount paths that the engine has to grant as devices. */
  readonly granted: readonly string[];
}

/** A privileged container has all devices of the node under their own paths, so it needs only those that get another path. */
export function devicesOf(fields: Fields, volumes: VolumeSet): Devices {
  const isPrivileged = fields.flag('privileged') === true;
  const mounts = fields.items('devices').flatMap((device): readonly VolumeMount[] => {
    const source = device.text('source') ?? '';
    const target = device.text('target') ?? source;
    if (!isAbsolute(source) || !isAbsolute(target)) {
      const found = JSON.stringify(source === target ? source : `${source}:${target}`);
      const hint = source.includes('=') ? '; request GPUs with `deploy.resources.reservations.devices`' : '';
      fields.problems.error(
        device.value.at,
        `expected a device such as /dev/ttyUSB0:/dev/ttyUSB0, got ${found}${hint}`,
      );
      return [];
    }
    // The engine does not copy symbolic links such as those in /dev/serial/by-id.
    if (isPrivileged && source === target && !/\/by-[a-z]+(?:\/|$)/.test(source)) return [];
    const name = volumes.add('device', { hostPath: { path: source, type: deviceType(source) } });
    const isWritable = (device.text('permissions') ?? 'rwm').includes('w');
    return [{ name, mountPath: target, ...(!isWritable && { readOnly: true }) }];
  });
  return { mounts, granted: isPrivileged ? [] : mounts.map(({ mountPath }) => mountPath) };
}

/** Directories of devices: all devices in them are meant. */
const directories =
  /^\/dev\/(?:accel|bus(?:\/usb(?:\/\d+)?)?|dma_heap|dri|dvb(?:\/adapter\d+)?|infiniband|input|net|snd|usb|vfio|(?:[a-z0-9]+\/by-[a-z]+))\/?$/;
const blockDevices =
  /^\/dev\/(?:[shv]d[a-z]|xvd|nvme\d+n|loop\d|md|dm-|mapper\/(?!control)|disk\/|sr\d|cdrom|dvd|mmcblk|nbd|zd\d|zvol\/)/;

/** The type makes the node check the path: otherwise a directory would be created in place of a missing device. */
function deviceType(path: string): string {
  if (directories.test(path)) return 'Directory';
  return blockDevices.test(path) ? 'BlockDevice' : 'CharDevice';
}
