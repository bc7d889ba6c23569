import { once } from 'node:events';
import { copyFileSync, existsSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { freePorts } from '@berth/testing';
import { expect, test } from 'vitest';
import { closedPaths, type Peer } from '../src/remote/cluster-ports.ts';
import type { RemoteMachine } from '../src/remote/machine-inspection.ts';
import { ensureInstalled } from '../src/remote/remote-installation.ts';
import { SshHost } from '../src/remote/ssh.ts';
import { sshStandIn } from './ssh-stand-in.ts';

function setUp() {
  const standIn = sshStandIn();
  const { berth, root, script, sshProgram } = standIn;
  const host = new SshHost('me@example', { sshProgram });
  const notes: string[] = [];
  // The machine's clock advances by a minute in each wait.
  script('tools/sleep', `echo >> ${root}/minutes`);
  script('tools/date', `touch ${root}/minutes; echo $((60 * $(wc -l < ${root}/minutes)))`);
  const flags = { package: join(root, 'berth.deb'), prefix: join(root, 'usr') };
  copyFileSync(berth, flags.package);
  const machine = { program: '', hasApt: true } as RemoteMachine;
  return {
    ...{ ...standIn, host, notes },
    apt: (text: string) => script('tools/apt-get', `${text}\n[ "$1" != install ] || install "$3" ${root}/tools/berth`),
    install: () =>
      ensureInstalled(host, machine, { version: '1.2.3', directory: undefined }, flags, (note) => notes.push(note)),
  };
}

const locked = 'echo "E: Could not get lock /var/lib/apt/lists/lock. It is held by process 7 (apt-get)" >&2; exit 100';

test('each step of apt is repeated while another process holds a lock', async () => {
  const { apt, install, notes, read, root } = setUp();
  apt(`[ -e "${root}/tried$1" ] || { touch "${root}/tried$1"; ${locked}; }; echo "$1" >> ${root}/steps`);
  await install();
  expect(read('steps')).toBe('update\n--fix-broken\ninstall\n');
  expect(notes).toContainEqual(expect.stringContaining('holds its lock'));
});

test('a lock that stays held fails the installation at the deadline, and names its holder', async () => {
  const { apt, install, read, root } = setUp();
  apt(`[ "$1" != update ] || { ${locked}; }`);
  await expect(install()).rejects.toThrow(/me@example: E: .*process 7.*still holds a lock of apt after 10 minutes/s);
  expect([read('minutes').length, existsSync(join(root, 'tools/berth'))]).toEqual([10, false]);
});

test('a failed update of the lists is reported if the packages cannot be installed', async () => {
  const { apt, install } = setUp();
  const update = '[ "$1" != update ] || { echo "E: Failed to fetch" >&2; exit 100; }';
  apt(`${update}; echo "E: you have held broken packages" >&2; exit 100`);
  await expect(install()).rejects.toThrow(/broken packages.*"apt-get update" had failed:\nE: Failed to fetch/s);
  apt(update);
  expect(await install()).toMatch(/tools\/berth$/);
});

test('a failed command reports both of its streams', async () => {
  const { host } = setUp();
  await expect(
    host.run('echo berth-a=1; echo Please login as ubuntu; echo Permanently added >&2; exit 142'),
  ).rejects.toThrow('a command failed on me@example: Please login as ubuntu\nPermanently added');
  await expect(host.run('exit 3')).rejects.toThrow('a command failed on me@example: exit code 3');
});

test('a port is reachable only after a connection, or a refusal by the new machine', async () => {
  const { host, script } = setUp();
  await using listener = createServer((socket) => socket.destroy());
  await once(listener.listen(0, '127.0.0.1'), 'listening');
  const [open, [unused = 0]] = [(listener.address() as AddressInfo).port, await freePorts(1)];
  const login = { host, firewall: { kind: 'none' } } as const;
  const peer = (name: string, port: number): Peer => ({ name, address: '127.0.0.1', ports: [port], login });
  const closed = (port: number) => closedPaths(peer('new', unused), [peer('old', port)]);
  expect(await closed(open)).toEqual([]);
  expect(await closed(unused)).toEqual([expect.stringContaining('of old (127.0.0.1): Connection refused.')]);
  for (const [text, reason] of [
    ['echo "bash: /dev/tcp/127.0.0.1/1: No route to host" >&2; exit 1', 'No route to host'],
    ['exit 124', 'no response'],
    ['exit 1', 'no result'],
  ] as const) {
    script('tools/timeout', text);
    expect(await closed(open)).toContainEqual(expect.stringContaining(`of new (127.0.0.1): ${reason}.`));
  }
});
