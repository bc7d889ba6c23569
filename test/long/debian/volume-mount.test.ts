// Requires: root, busybox, docker, git, ip, mkfs.ext4, mmdebstrap, qemu-system-x86_64, ssh

import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, beforeEach, expect, onTestFailed, test } from 'vitest';
import { until } from '../../system/support/waiting.ts';
import { type BootingMachine, createLan } from './debian-root.ts';
import { bootEmulatedServer } from './emulated-machine.ts';
import { berth, openWorkstation, type Workstation } from './workstation.ts';

// The tests are the steps in the life of the volumes of one server, with Debian's kernel and systemd.
const identity = { name: 'stored', address: '10.99.0.2' };
const withinMs = 900_000;
const agent = '/var/lib/berth/agent';
const volumes = `${agent}/volumes`;
const resources = new AsyncDisposableStack();
let user: Workstation;
let machine: BootingMachine;
/** What has been written to the volume. */
let notes = '';

beforeAll(async () => {
  const lan = resources.use(await createLan());
  user = resources.use(await openWorkstation(lan));
  const files = { 'root/.ssh/authorized_keys': readFileSync(`${user.key}.pub`, 'utf8') };
  machine = resources.use(await bootEmulatedServer(lan, identity, files));
});
afterAll(() => resources.disposeAsync());
beforeEach(() =>
  onTestFailed(async () => {
    const journal = "journalctl -u 'berth-*' -u 'var-lib-berth-*' -o cat -n 50 | cut -c 1-400";
    process.stderr.write(await machine.console(journal).catch(String));
  }),
);

const wait = <T>(what: string, poll: () => Promise<T>, condition: (seen: T) => boolean = () => true) =>
  until({ what, withinMs, poll, condition });
const timeout = ['--timeout', `${withinMs / 1_000}s`];
const addServer = (...flags: readonly string[]) =>
  user.run(berth, 'server', 'add', `root@${identity.address}`, ...user.addFlags, ...timeout, ...flags);
const storage = (...flags: readonly string[]) => user.run(berth, 'node', 'storage', identity.name, ...flags);
const mounted = async () => (await machine.console(`findmnt -n -o SOURCE -M ${volumes} || true`)).trim();
const ssh = (command: string) =>
  user.run('ssh', '-i', 'key', '-o', 'UserKnownHostsFile=known_hosts', `root@${identity.address}`, command);

/** The service finds all notes in its volume, and adds one. */
async function expectNotes(note: string): Promise<void> {
  const exec = (script: string) =>
    wait('a command runs in the container', () =>
      user.run(
        'sh',
        '-c',
        '"$@" || { sleep 5; exit 1; }',
        'sh',
        berth,
        'stack',
        'exec',
        'site',
        'web',
        'sh',
        '-ec',
        script,
      ),
    );
  expect(await exec('touch /data/notes; cat /data/notes')).toBe(notes);
  notes += `${note};`;
  await exec(`echo -n '${notes}' >/data/notes; busybox sync /data/notes /data`);
}

async function reboot(): Promise<void> {
  await machine.console('systemd-run --quiet --on-active=1 --timer-property=AccuracySec=1ms systemctl reboot');
  await machine.bootAgain();
}

test('a new machine gets a loop file, and a removal leaves nothing of it', async () => {
  expect(await addServer()).toContain(`XFS with reflinks in the loop file ${volumes}.img`);
  expect(await storage()).toContain('xfs in a loop file, with reflinks');
  await machine.console('berth uninstall --yes');
  const rest = 'losetup --all; find /var/lib /etc/systemd/system -path "/var/lib/berth/*" -o -name "var-lib-berth*"';
  expect(await machine.console(rest)).toBe('');
});

test('a machine that has declined is changed by a conversion, and not by another server add', async () => {
  await user.run('rm', '-r', '.kube');
  await addServer('--no-loop-file');
  await user.run(berth, 'stack', 'deploy', '-c', 'compose.yaml', 'site', ...timeout);
  await expectNotes('directory');
  await addServer();
  expect(await mounted()).toBe('');
  process.stdout.write(await storage('--loop-file', '--yes'));
  expect(await mounted()).toMatch(/^\/dev\/loop/);
  await expectNotes('loop file');
});

test('the boot mounts the loop file without the agent, and no trim makes it sparse', async () => {
  await machine.console('systemctl disable berth-agent; sync');
  await machine.cutPower();
  await machine.bootAgain();
  const device = await wait('the volumes are mounted', mounted, Boolean);
  const settings = `cd /sys/block/${device.slice('/dev/'.length)}; cat loop/dio queue/discard_max_bytes`;
  await wait(
    'the loop device is set up',
    () => machine.console(settings),
    (found) => found === '1\n0\n',
  );
  const trim = `systemctl start fstrim.service; fstrim --all || true; stat -c '%s %b' ${volumes}.img`;
  const [size = 0, blocks = 0] = (await machine.console(trim)).split(' ').map(Number);
  expect(blocks * 512).toBeGreaterThanOrEqual(size);
  await machine.console('systemctl enable --now berth-agent');
  await expectNotes('power cut');
});

test('a move to a disk ends after a power cut during its switch', async () => {
  // The switch cannot unmount the loop file, so it is still under way when the power is cut.
  await machine.console(
    'printf "#!/bin/sh\\ncase \\$* in *--lazy*/volumes) touch /run/switching; sleep 9999; esac\\nexec /usr/bin/umount \\"\\$@\\"\\n" >/run/umount; mount -t tmpfs tmpfs /usr/local/sbin; install /run/umount /usr/local/sbin/',
  );
  await using _command = user.start(berth, 'node', 'storage', identity.name, '--disk', '/dev/vdb', '--yes');
  await wait('the switch has begun', () => machine.console('sleep 3; test -e /run/switching'));
  await machine.cutPower();
  await machine.bootAgain();
  await wait('the old data is removed', () => machine.console(`sleep 10; test ! -e ${volumes}.img`));
  expect([await mounted(), await machine.console('losetup --all')]).toEqual(['/dev/vdb', '']);
  await expectNotes('disk');
});

test('without its disk, the machine boots and accepts SSH, and no pod starts', async () => {
  // Without these rules, the disk gets no name for its UUID.
  const rules = '/etc/udev/rules.d/60-persistent-storage.rules';
  await machine.console(`ln -s /dev/null ${rules}`);
  await reboot();
  await wait('SSH works', () => ssh('true'));
  await machine.console('systemctl is-system-running --wait || true');
  expect(await machine.console(`ls -A ${volumes}; docker ps --quiet`)).toBe('');
  await machine.console(
    `rm ${rules}; udevadm control --reload; udevadm trigger --settle /dev/vdb; systemctl restart berth-agent`,
  );
  await expectNotes('missing disk');
});

test('after a removal that keeps the data, the boot still mounts the volumes', async () => {
  expect.soft(await machine.console('systemctl --failed --no-legend')).toBe('');
  await machine.console('berth uninstall --keep-data --yes');
  await reboot();
  await wait('the volumes are mounted', mounted, Boolean);
  expect(await machine.console(`cat ${volumes}/*/notes`)).toBe(notes);
});
