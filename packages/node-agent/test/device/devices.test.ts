import { mkdir, mkdtempDisposable, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { Container, Pod } from '@berth/api';
import { afterEach, expect, test } from 'vitest';
import { containerDevices, DeviceAllocator } from '../../src/device/device-allocator.ts';
import {
  type DeviceInventory,
  deviceCapacity,
  type NamedDevice,
  NodeDevices,
} from '../../src/device/device-inventory.ts';
import { aPod } from '../support/fake-node.ts';

const modem = 'example.com/modem';
const missing: string[] = [];
afterEach(() => missing.splice(0));

function devicesOf(named: readonly NamedDevice[], filePrefix = ''): NodeDevices {
  return new NodeDevices({ named, filePrefix, onMissing: (_resource, device) => missing.push(device) });
}

async function inventoryOf(...files: readonly string[]): Promise<DeviceInventory> {
  const devices = devicesOf(files.map((path) => ({ resource: modem, paths: [path] })));
  await devices.refresh({ runtimes: ['runc'] });
  return devices.current;
}

const numbersOf = ({ devices }: { readonly devices: string }): unknown => JSON.parse(devices)[modem];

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
  expect(missing).toEqual(['/dev/nowhere']);
});

test('no device is allocated to two pods, whether or not the first has its sandbox yet', async () => {
  const inventory = await inventoryOf('/dev/null', '/dev/zero', '/dev/full');
  const allocator = new DeviceAllocator({
    inventory: () => inventory,
    given: () => [{ devices: `{"${modem}":[0]}`, pod: undefined }],
  });
  const reserved = allocator.reserve(podOf('a', [asking('web', 1)]));
  expect(numbersOf(reserved)).toEqual([1]);
  expect(() => allocator.reserve(podOf('b', [asking('web', 2)]))).toThrow(
    'the node has too few free example.com/modem devices: requested: 2, available: 1',
  );
  reserved[Symbol.dispose]();
  expect(numbersOf(allocator.reserve(podOf('b', [asking('web', 2)])))).toEqual([1, 2]);
});

test('a pod gets the devices that the scheduler has chosen', async () => {
  const inventory = await inventoryOf('/dev/null', '/dev/zero');
  const allocator = new DeviceAllocator({ inventory: () => inventory, given: () => [] });
  const chosen = { 'berth.dev/devices': `{"${modem}":[1]}` };
  expect(numbersOf(allocator.reserve(podOf('a', [asking('web', 1)], chosen)))).toEqual([1]);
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
  const inventory = await inventoryOf('/dev/null', '/dev/zero');
  const allocator = new DeviceAllocator({ inventory: () => inventory, given });
  expect(numbersOf(allocator.reserve(pod))).toEqual([wanted]);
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

test('a pod keeps its device when another one disappears, and does not start without its own', async () => {
  let inventory = await inventoryOf('/dev/null', '/dev/zero', '/dev/full');
  const web = asking('web', 1);
  const pod = podOf('a', [web], { 'berth.dev/devices': `{"${modem}":[1]}` });
  const { devices } = new DeviceAllocator({ inventory: () => inventory, given: () => [] }).reserve(pod);
  inventory = await inventoryOf('/dev/zero', '/dev/full');
  expect(containerDevices(pod, web, devices, inventory)).toEqual([{ kind: 'files', paths: ['/dev/zero'] }]);
  const allocator = new DeviceAllocator({ inventory: () => inventory, given: () => [{ devices, pod }] });
  expect(allocator.reserve(podOf('b', [web])).devices).toContain('/dev/full');
  inventory = await inventoryOf('/dev/null', '/dev/full');
  expect(() => containerDevices(pod, web, devices, inventory)).toThrow(`no longer has the ${modem} device`);
});

test('a CDI device counts while the engine lists it, or if the engine lists none', async () => {
  const devices = devicesOf(['0', '1'].map((name) => ({ resource: modem, cdiName: `example.com/fake=${name}` })));
  const countWith = async (cdiDevices: readonly string[] | undefined) => {
    await devices.refresh({ runtimes: [], cdiDevices });
    return deviceCapacity(devices.current)[modem];
  };
  expect([await countWith(undefined), await countWith(['example.com/fake=1']), await countWith([])]).toEqual([
    '2',
    '1',
    '0',
  ]);
  expect(missing).toEqual(['example.com/fake=0', 'example.com/fake=1']);
});

test('NVIDIA GPUs are found by the hook or by CDI, once the driver has initialized them', async () => {
  await using root = await mkdtempDisposable(join(tmpdir(), 'berth-gpus-'));
  const write = async (path: string, text: string) => {
    await mkdir(dirname(join(root.path, path)), { recursive: true });
    await writeFile(join(root.path, path), text);
  };
  const devices = devicesOf([], root.path);
  const gpusWith = async (cdiDevices: readonly string[] = []) => {
    await devices.refresh({ runtimes: ['runc'], cdiDevices });
    return devices.current.get('nvidia.com/gpu');
  };
  const id = 'GPU-0a1b2c3d-0000-1111-2222-333344445555';
  const information = 'proc/driver/nvidia/gpus/0000:01:00.0/information';
  await write('usr/bin/nvidia-container-runtime-hook', '');
  await write(information, 'GPU UUID: \t GPU-????????-????-????-????-????????????\n');
  expect(await gpusWith()).toBeUndefined();
  await write(information, `Model: \t Example\nGPU UUID: \t ${id}\nBus Type: \t PCIe\n`);
  expect(await gpusWith()).toEqual([{ kind: 'gpu', driver: 'nvidia', id }]);
  await rm(join(root.path, 'usr'), { recursive: true });
  expect(await gpusWith()).toEqual([]);
  const names = ['0', id, 'all'].map((name) => `nvidia.com/gpu=${name}`);
  expect(await gpusWith(names)).toEqual([{ kind: 'cdi', name: 'nvidia.com/gpu=0' }]);
});
