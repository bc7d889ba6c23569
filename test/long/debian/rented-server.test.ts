// Requires: root, busybox, curl, docker, git, ip, mkfs.ext4, mmdebstrap, pebble, qemu-system-x86_64, ssh

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { HealthResponse } from '@berth/api/health';
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFailed, test } from 'vitest';
import { type RunningCommand, run } from '../../system/support/command.ts';
import { elapsed, until } from '../../system/support/waiting.ts';
import { type BootingMachine, createLan, lanAddress } from './debian-root.ts';
import { bootEmulatedServer } from './emulated-machine.ts';
import { bootNamespaceMachine } from './namespace-machine.ts';
import { berth, openWorkstation, type Workstation } from './workstation.ts';

// The tests are the steps in the life of one server. After each, the site must return with its data, without help.
// BERTH_TEST_MACHINE=namespaces rehearses them in a few minutes, without a kernel and its memory controller.
const isEmulated = process.env['BERTH_TEST_MACHINE'] !== 'namespaces';
const identity = { name: 'rented', address: '10.99.0.2' };
const resources = new AsyncDisposableStack();
let user: Workstation;
let machine: BootingMachine;
let dhcp: RunningCommand;
/** The limit of each wait, which grows with the measured slowness of the machine. */
let withinMs = 120_000;
/** What has been written to the volume. */
let notes = '';

const dhcpSettings = `interface lan
start ${identity.address}
end ${identity.address}
max_leases 1
lease_file leases
pidfile dhcp.pid
option subnet 255.255.255.0
option router ${lanAddress}
option dns ${lanAddress}
`;
const startDhcp = () => resources.use(user.start('busybox', 'udhcpd', '-f', '-a', '100', 'dhcp.conf'));
const wait = <T>(what: string, poll: () => Promise<T> | T, condition: (seen: T) => boolean = () => true) =>
  until({ what, withinMs, poll, condition });

beforeAll(async () => {
  const lan = resources.use(await createLan());
  user = resources.use(await openWorkstation(lan));
  writeFileSync(join(user.home, 'dhcp.conf'), dhcpSettings);
  dhcp = startDhcp();
  const files = {
    'root/.ssh/authorized_keys': readFileSync(`${user.key}.pub`, 'utf8'),
    'etc/systemd/network/10-lan.network': '[Match]\nName=en*\n[Network]\nDHCP=ipv4\nLLMNR=no\n',
    // The network counts as online before the lease, as it does on a machine that gets its IPv6 address first.
    'etc/systemd/system/systemd-networkd-wait-online.service.d/early.conf': '[Service]\nExecStart=\nExecStart=true\n',
  };
  const settings = { lan, files, key: user.key, shared: join(user.home, 'site') };
  machine = resources.use(
    await (isEmulated ? bootEmulatedServer(lan, identity, files) : bootNamespaceMachine(identity, settings)),
  );
  await machine.console(
    `${isEmulated ? '' : 'ufw logging off;'} ufw allow 22/tcp; ufw allow 80,443/tcp; ufw --force enable`,
  );
  const work = 'for i in $(seq 100); do ls -l /etc >/dev/null; done';
  // The reference is CPU time, so that other load on this computer does not shorten the waits.
  const times = await run('bash', ['-c', `LC_ALL=C TIMEFORMAT='%U %S'; { time sh -c '${work}'; } 2>&1`]);
  const nativeMs = times.split(' ').reduce((sum, seconds) => sum + Number(seconds) * 1_000, 0);
  const factor = (await elapsed(() => machine.console(work))) / nativeMs;
  withinMs += Math.round(factor * 40) * 1_000;
  process.stdout.write(`the machine is ${factor.toFixed(1)} times slower, so a wait may take ${withinMs / 1_000} s\n`);
});
afterAll(() => resources.disposeAsync());
beforeEach(() =>
  onTestFailed(async () => {
    process.stderr.write(await machine.console("journalctl -u 'berth-*' -o cat -n 50 | cut -c 1-400").catch(String));
    process.stderr.write((await user.attempt(berth, 'status')).stdout);
  }),
);

const exec = (script: string) => user.run(berth, 'stack', 'exec', 'site', 'web', 'sh', '-ec', script);
/** Polling often would take the emulated CPU from the awaited work. */
const slowly = (...command: readonly string[]) =>
  user.run('sh', '-c', '"$@" || { sleep 3; exit 1; }', 'sh', ...command);

async function addNote(note: string): Promise<void> {
  const script = `echo -n '${notes}${note};' >/data/next; busybox sync /data/next; busybox mv /data/next /data/notes; busybox sync /data`;
  await wait('a command runs in the container', () => exec(script));
  notes += `${note};`;
}

/** The site answers over HTTPS with all notes, its pod reaches the cluster's DNS, and it takes another note. */
async function expectSite(note: string): Promise<void> {
  const flags = ['--silent', '--show-error', '--fail', '--max-time', '20', '--cacert', 'root.crt'];
  const place = ['--resolve', `site.example.com:443:${identity.address}`, 'https://site.example.com/notes'];
  expect(notes, 'the site was deployed').not.toBe('');
  expect(await wait('the site answers', () => slowly('curl', ...flags, ...place))).toBe(notes);
  const own = 'wget -qO- http://web.site.svc.cluster.local:8080/notes';
  expect(await wait('the pod reaches its Service', () => exec(own))).toBe(notes);
  await addNote(note);
}

test('berth server add installs a cluster behind ufw', async () => {
  const flags = [...user.addFlags, '--timeout', `${withinMs / 1_000}s`];
  process.stdout.write(await user.run(berth, 'server', 'add', `root@${identity.address}`, ...flags));
  expect(await machine.console('ufw status')).not.toContain('6443');
});

test('a stack gets HTTPS, a volume and a memory limit', async () => {
  const authority = user.start(process.execPath, join(import.meta.dirname, 'authority-program.ts'), identity.address);
  const [pid, url = ''] = (await wait<string>('the authority runs', () => authority.stdout, Boolean)).split(' ');
  resources.defer(async () => void (process.kill(Number(pid)) && (await authority.ended())));
  await user.run(
    berth,
    'network',
    'acme',
    url,
    '--ca-file',
    'authority.crt',
    '--email',
    'a@example.com',
    '--accept-terms',
  );
  const deploy = await user.attempt(
    berth,
    'stack',
    'deploy',
    '-c',
    'compose.yaml',
    'site',
    '--timeout',
    `${withinMs / 1_000}s`,
  );
  expect.soft(deploy.code, deploy.stdout + deploy.stderr).toBe(0);
  await addNote('first');
  await expectSite('deployed');
  if (isEmulated) expect(await exec('cat /sys/fs/cgroup/memory.max')).toBe(`${32 * 2 ** 20}\n`);
});

test('a backup pauses the container, which then continues', async () => {
  writeFileSync(join(user.home, 'password'), 'password of the test');
  await machine.console('mkdir /var/backups/berth');
  await user.run(berth, 'backup', 'target', 'set', '/var/backups/berth', '--password-file', 'password');
  process.stdout.write(await user.run(berth, 'backup', 'create', 'first'));
  expect.soft(await user.run(berth, 'backup', 'list')).toContain('Completed');
  // Only a pause leaves this directory behind. A file in it would be a pause that has not ended.
  expect.soft(await machine.console('find /run/berth -path "*/paused*" -printf %y')).toMatch(/^d\s*$/);
  await expectSite('backup');
});

test('the site returns after a power cut', async () => {
  await machine.cutPower();
  await machine.bootAgain();
  await expectSite('power');
});

const firewalls = [
  { name: 'ufw', restarts: ['ufw reload', 'systemctl restart ufw'], isActive: 'ufw status | grep -x "Status: active"' },
  {
    name: 'firewalld',
    restarts: ['firewall-cmd --reload', 'systemctl restart firewalld'],
    isActive: 'firewall-cmd --state',
  },
];

describe.each(firewalls)('with $name', ({ isActive, name, restarts }) => {
  if (name === 'firewalld')
    test('the site returns after firewalld has replaced ufw', async () => {
      await machine.console(`ufw disable; systemctl disable --now ufw
        firewall-offline-cmd --add-service=http --add-service=https; systemctl enable --now firewalld; ${isActive}`);
      await expectSite(name);
    });

  test.each([...restarts, 'systemctl restart docker'])('the site returns after %s', async (command) => {
    await machine.console(`${command}; ${isActive}`);
    await expectSite(command);
  });

  test('the site returns, and the server keeps its address, after a reboot with a late lease', async () => {
    await dhcp[Symbol.asyncDispose]();
    try {
      await machine.console('systemd-run --quiet --on-active=1 --timer-property=AccuracySec=1ms systemctl reboot');
      await machine.bootAgain({ hasNetwork: false });
      const hasLogged = (role: string) =>
        `journalctl -q -n 1 --since "$(systemctl show -P UserspaceTimestamp)" _SYSTEMD_UNIT=berth-${role}.service | grep .`;
      await wait('both services have started', () =>
        machine.console(`sleep 3; ${hasLogged('server')}; ${hasLogged('agent')}`),
      );
      expect(await machine.console('ip -4 address')).not.toContain(identity.address);
    } finally {
      dhcp = startDhcp();
    }
    await expectSite(`reboot with ${name}`);
    await machine.console(isActive);
    expect(await user.run(berth, 'member', 'list')).toContain(`${identity.address}:6445`);
  });
});

test('in the end, no unit has failed and the cluster has no problem', async () => {
  expect.soft(await machine.console('systemctl --failed --no-legend')).toBe('');
  const problems = async () =>
    (JSON.parse((await user.attempt(berth, 'status', '-o', 'json')).stdout) as HealthResponse).problems
      .filter(({ code }) => code !== 'BackupMissing')
      .map(({ message }) => message)
      .filter((message) => isEmulated || !message.startsWith('CgroupControllersMissing'));
  await wait('the cluster is healthy', problems, ({ length }) => length === 0);
});
