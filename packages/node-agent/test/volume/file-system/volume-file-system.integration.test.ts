// Requires: root, mkfs.ext4, mkfs.xfs, rsync, setfacl, setfattr

import { existsSync, readdirSync, readFileSync, statfsSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { shell, VolumeMachine } from '../../../../../test/support/node-agent/volume-machine.ts';
import { fillVolumes, treeListing } from '../../../../../test/support/node-agent/volume-tree.ts';
import { HostCommands } from '../../../src/host/host-commands.ts';
import { silentLog } from '../../../src/logging/log.ts';
import { releaseVolumes } from '../../../src/volume/file-system/machine-setup.ts';
import { hostSpace } from '../../../src/volume/space/host-space.ts';
import { VolumeDisk } from '../../../src/volume/volume-disk.ts';

const GiB = 2 ** 30;
const hasHoles = (path: string): boolean => statSync(path).blocks * 512 < statSync(path).size;
const freeBytes = (path: string): number => statfsSync(path).bavail * statfsSync(path).bsize;

test('a new node gets a loop file that the boot mounts, and no pod starts without it', async () => {
  using machine = new VolumeMachine(20);
  const { dataDir, loopFile, volumes } = machine.paths;
  expect(await machine.setUp()).toEqual({
    outcome: 'created',
    text: expect.stringContaining(`the loop file ${loopFile} with 4.9 GiB`),
  });
  expect(readdirSync(dataDir).sort()).toEqual(['volume-file-system.json', 'volumes', 'volumes-marked', 'volumes.img']);
  shell('cd "$0"; echo kept >file; cp --reflink=always file clone', volumes);
  expect([shell('losetup -n -O DIO "$0"', machine.mounted).trim(), hasHoles(loopFile)]).toEqual(['1', false]);
  expect(() => shell('fstrim "$0"', volumes)).toThrow('not supported');
  expect((await machine.setUp()).outcome).toBe('present');

  machine.powerOff();
  // An agent of 0.5.0 has only this check.
  await expect(new VolumeDisk(machine.directories, realWorld.timers).require()).rejects.toThrow(
    'is probably not mounted',
  );
  expect(machine.mountUnit).toMatch(/^Options=.*nofail/m);
  machine.boot();
  expect(readFileSync(join(volumes, 'clone'), 'utf8')).toBe('kept\n');

  await releaseVolumes({ dataDir, etc: machine.etc });
  expect([machine.mounted, readdirSync(join(machine.etc, 'systemd/system'))]).toEqual(['', []]);
  shell('fallocate --punch-hole --offset 4G --length 500M "$0"', loopFile);
  using agent = await machine.startAgent();
  await agent.disk.require();
  await expect.poll(() => agent.fileSystem.facts).toMatchObject({ kind: 'LoopFile', type: 'xfs', hasReflinks: true });
  expect(hasHoles(loopFile)).toBe(false);
});

test('the loop file grows for pods and copies, leaves room on its disk, and needs none when that is full', async () => {
  using machine = new VolumeMachine(20);
  const { dataDir, loopFile, volumes } = machine.paths;
  await machine.setUp();
  const warnings: string[] = [];
  using agent = await machine.startAgent({ warn: (text) => warnings.push(text) });
  shell('fallocate -l 3G "$0/database"', volumes);
  await expect.poll(() => freeBytes(volumes), { timeout: 20_000 }).toBeGreaterThan(3.5 * GiB);

  const ports = {
    commands: new HostCommands(undefined),
    directories: machine.directories,
    world: realWorld,
    log: silentLog,
  };
  const space = hostSpace({ ...ports, fileSystem: agent.fileSystem });
  const restore = (gibibytes: number) =>
    space.write({ title: 'the restore', bytes: gibibytes * GiB, signal: new AbortController().signal }, async () =>
      shell(`fallocate -l ${gibibytes}G "$0/restored"`, volumes),
    );
  const sizeBytes = statSync(loopFile).size;
  await expect(restore(14)).rejects.toThrow('does not fit');
  expect(statSync(loopFile).size).toBe(sizeBytes);
  await restore(10);
  expect(freeBytes(dataDir)).toBeGreaterThan(3.9 * GiB);

  // Even root finds no block outside. Scattered writes to blocks that were never written need the most metadata there.
  shell('fallocate -l 20G "$0/full" || true; cat /dev/zero >"$0/rest" || true; sync -f "$0"', dataDir);
  expect(freeBytes(dataDir)).toBeLessThan(2 ** 20);
  const blocks = Array.from({ length: 2_000 }, (_, index) => `pwrite -q -S 97 ${index}m 4k`).join('\n');
  shell(
    'printf "%s\\nfsync\\n" "$1" | xfs_io "$0/database"; head -c 32M /dev/urandom >"$0/new"; sync -f "$0"',
    volumes,
    blocks,
  );
  const problem = /running out of room to grow.*"berth node storage node-1 --disk DEVICE"/;
  await expect.poll(() => warnings, { timeout: 20_000 }).toContainEqual(expect.stringMatching(problem));
  const sums = () =>
    shell('cd "$0"; cksum new; dd if=database bs=4k skip=511744 count=1 status=none | tr -d a | wc -c', volumes);
  const before = sums();
  machine.powerOff();
  machine.boot();
  expect([sums(), before.split('\n')[1]]).toEqual([before, '0']);
});

test('a machine that has data, or cannot have a loop file, stays as it is', async () => {
  using machine = new VolumeMachine(2);
  const { dataDir, volumes } = machine.paths;
  expect(await machine.setUp()).toEqual({
    outcome: 'unavailable',
    text: expect.stringContaining('so a loop file needs'),
  });
  const disk = machine.addDisk(1);
  const signs = [
    'mkdir "$0/volumes/data"',
    'mkdir "$0/identity"',
    'touch "$0/volumes-marked"',
    'mount -t tmpfs tmpfs "$0/volumes"',
  ];
  for (const sign of signs) {
    shell(`rm -r "$0"; mkdir -p "$0/volumes"; ${sign}`, dataDir);
    expect((await machine.setUp({ disk })).outcome, sign).toBe('in use');
  }
  expect([shell('wipefs --no-act "$0"', disk), machine.mountUnit, existsSync(join(volumes, '.berth-volumes'))]).toEqual(
    ['', undefined, false],
  );
});

test('only an empty disk is formatted', async () => {
  using machine = new VolumeMachine();
  const refusals = {
    'mkfs.ext4 -q "$0"': 'it has a signature of ext4',
    'mkfs.ext4 -q "$0"; mkdir "$1/m"; mount "$0" "$1/m"': 'it is mounted or in use',
    'echo data | dd of="$0" bs=1M seek=300': 'it contains data',
  };
  for (const [script, reason] of Object.entries(refusals)) {
    const disk = machine.addDisk(1);
    shell(script, disk, machine.directory);
    await expect(machine.setUp({ disk })).rejects.toThrow(`${disk} is not formatted, because ${reason}`);
  }
  await expect(machine.setUp({ disk: '/dev/null' })).rejects.toThrow('is not a block device');
  const empty = machine.addDisk(1);
  expect([(await machine.setUp({ disk: empty })).outcome, machine.mounted]).toEqual(['created', empty]);
});

test('a conversion and its return keep every file with its attributes, also those that change at the last moment', async () => {
  using machine = new VolumeMachine(20);
  const { oldDirectory, volumes } = machine.paths;
  const change = fillVolumes(volumes);
  let expected = '';
  using agent = await machine.startAgent({
    hold() {
      change();
      expected = treeListing(volumes);
      return undefined;
    },
  });
  await expect(agent.run({ step: 'plan', action: 'Return' })).rejects.toThrow('the node has no old data');
  await agent.run({ step: 'copy', action: 'UseLoopFile' });
  await agent.run({ step: 'switch', action: 'UseLoopFile' });
  expect([machine.mounted, treeListing(volumes), treeListing(oldDirectory)]).toEqual([
    expect.stringContaining('/dev/loop'),
    expected,
    expected,
  ]);
  expect(statSync(join(volumes, 'db/sparse')).blocks).toBeLessThan(1_000);
  await expect(agent.run({ step: 'plan', action: 'UseLoopFile', conversion: 'second' })).rejects.toThrow(
    'berth node storage node-1 --return',
  );

  writeFileSync(join(volumes, 'db/since'), 'written after the switch');
  await agent.run({ step: 'switch', action: 'Return', conversion: 'second' });
  expect([machine.mounted, machine.mountUnit, treeListing(volumes)]).toEqual(['', undefined, expected]);
  expect(expected).toContain('db/since');
  expect(await agent.run({ step: 'remove', action: 'Return', conversion: 'second' })).toContain(
    'volumes.img with the old data was removed',
  );
  expect(readdirSync(machine.paths.dataDir).sort()).toEqual(['volume-file-system.json', 'volumes', 'volumes-marked']);
});
