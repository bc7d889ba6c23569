import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { chooseAddress, recordAddress } from '../../src/composition/advertised-address.ts';
import { parseServerOptions } from '../../src/server-options.ts';

const [own, floating] = ['192.0.2.10', '198.51.100.7'];

/** The choice on a machine that has the addresses `early`, and gets its own after `leaseSeconds`. */
async function choice(dataDir: string, early: readonly string[], leaseSeconds: number): Promise<[string, number]> {
  let seconds = 0;
  const sleep = async (ms: number): Promise<void> => {
    seconds += ms / 1000;
  };
  const context = { world: { ...realWorld, timers: { ...realWorld.timers, sleep } }, log: { warn: () => undefined } };
  return [await chooseAddress(dataDir, context, () => (seconds < leaseSeconds ? early : [...early, own])), seconds];
}

test.each([
  ['keeps its address behind a floating one', own, [floating], 0, [own, 0]],
  ['waits for its lease, although it has a floating address', own, [floating], 40, [own, 40]],
  ['waits without a limit while it has no address', own, [], 600, [own, 600]],
  ['takes another address if its own does not return', own, [floating], 600, [floating, 90]],
  ['does not keep loopback', '127.0.0.1', [], 5, [own, 5]],
])('a restarted server %s', async (_, recorded, early, leaseSeconds, expected) => {
  await using directory = await temporaryDirectory('address');
  await recordAddress(directory.path, recorded);
  expect(await choice(directory.path, early, leaseSeconds)).toEqual(expected);
});

test('a server of 0.3.0 keeps the address in its kubeconfig', async () => {
  await using directory = await temporaryDirectory('address');
  expect(await choice(directory.path, [floating], 0)).toEqual([floating, 0]);
  await writeFile(join(directory.path, 'admin.kubeconfig'), `clusters:\n- cluster:\n    server: https://${own}:6443\n`);
  expect(await choice(directory.path, [floating], 0)).toEqual([own, 0]);
});

test('an address from the flags is final', () => {
  const chooses = (...argv: string[]) => parseServerOptions(argv, { readFile: () => '' }).choosesAddress;
  expect([chooses(), chooses('--advertise-address', own), chooses('--listen', '127.0.0.1:1')]).toEqual([
    true,
    false,
    false,
  ]);
});
