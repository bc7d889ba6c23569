import { expect, test } from 'vitest';
import { ownContainerId } from '../src/dev/container/container-caller.ts';

const id = '0123456789abcdef'.repeat(4);
const nameMountedAt = (place: string): string =>
  `612 590 254:0 /var/lib/docker/containers/${id}/hostname ${place} rw,relatime - ext4 /dev/vda rw\n`;

test("the container ID comes from the /etc/hostname mount, not from other containers' mounts", () => {
  expect(ownContainerId(nameMountedAt('/etc/hostname'))).toBe(id);
  expect(ownContainerId(nameMountedAt('/var/lib/docker/overlay2/a/merged/etc/hostname'))).toBeUndefined();
});
