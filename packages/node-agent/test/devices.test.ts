import type { Container, Pod } from '@berth/api';
import { afterEach, expect, test } from 'vitest';
import { containerDevices, DeviceAllocator } from '../src/device/device-allocator.ts';
import {
  type DeviceInventory,
  deviceCapacity,
  deviceInventory,
  type NamedDevice,
} from '../src/device/device-inventory.ts';
import { aPod } from './support/fake-node.ts';

const modem = 'example.com/modem';
const missing: NamedDevice[] = [];
afterEach(() => missing.splice(0));

function inventoryOf(...files: readonly string[]): Promise<DeviceInventory> {
  return deviceInventory({
    named: files.map((path) => ({ resource: modem, paths: [path] })),
    engine: { runtimes: ['runc'] },
    filePrefix: '',
    onMissing: (device) => missing.push(device),
  });
}

const asking = (name: string, count: number): Container => ({
  name,
  image: 'web',
  resources: { limits: { [modem]: String(count) }, requests: { [modem]: String(count) } },
});

function podOf(uid: string, containers: readonly Container[], annotations: Pod['metadata']['annotations'] = {}): Pod {
  return aPod({ containers }, { uid, annotations });
}

test('a node advertises the configured devices that exist', async () => {
  const inventory = await inventoryOf('/dev/null', '/dev/nowhere', '/dev/zero');
  expect(deviceCapacity(inventory)).toEqual({ [modem]: '2' });
  expect(missing).toEqual([{ resource: modem, paths: ['/dev/nowhere'] }]);
});

test('no device is allocated to two pods, whether or not the first has its sandbox yet', async () => {
  const inventory = await inventoryOf('/dev/null', '/dev/zero', '/dev/full');
  const allocator = new DeviceAllocator({ inventory, given: () => [{ devices: `{"${modem}":[0]}`, pod: undefined }] });
  const reserved = allocator.reserve(podOf('a', [asking('web', 1)]));
  expect(reserved.devices).toBe(`{"${modem}":[1]}`);
  expect(() => allocator.reserve(podOf('b', [asking('web', 2)]))).toThrow(
    'the node has too few free example.com/modem devices: requested: 2, available: 1',
  );
  reserved[Symbol.dispose]();
  expect(allocator.reserve(podOf('b', [asking('web', 2)])).devices).toBe(`{"${modem}":[1,2]}`);
});

test('a pod gets the devices that the scheduler has chosen', async () => {
  const allocator = new DeviceAllocator({ inventory: await inventoryOf('/dev/null', '/dev/zero'), given: () => [] });
  const chosen = { 'berth.dev/devices': `{"${modem}":[1]}` };
  expect(allocator.reserve(podOf('a', [asking('web', 1)], chosen)).devices).toBe(`{"${modem}":[1]}`);
});

const part: Container = { name: 'web', image: 'web', resources: { requests: { [`${modem}-milli`]: '500' } } };

test.each([
  ['a whole device', 'a whole device', asking('web', 1), asking('web', 1), 1],
  ['a part', 'a whole device', part, asking('web', 1), 1],
  ['a whole device', 'a part', asking('web', 1), part, 1],
  ['a part', 'a part', part, part, 0],
])('a pod that requests %s and names the device of a pod with %s', async (_own, _other, own, other, wanted) => {
  const given = () => [{ devices: `{"${modem}":[0]}`, pod: podOf('other', [other]) }];
  const pod = podOf('a', [own], { 'berth.dev/devices': `{"${modem}":[0]}` });
  const allocator = new DeviceAllocator({ inventory: await inventoryOf('/dev/null', '/dev/zero'), given });
  expect(allocator.reserve(pod).devices).toBe(`{"${modem}":[${wanted}]}`);
});

test('containers divide the devices of their pod', async () => {
  const inventory = await inventoryOf('/dev/null', '/dev/zero', '/dev/full');
  const containers = [asking('one', 1), { name: 'none', image: 'web' }, asking('two', 2)];
  const pod = podOf('a', containers);
  const given = containers.map((container) =>
    containerDevices(pod, container, `{"${modem}":[0,1,2]}`, inventory).flatMap((device) =>
      device.kind === 'files' ? device.paths : [],
    ),
  );
  expect(given).toEqual([['/dev/null'], [], ['/dev/zero', '/dev/full']]);
});
