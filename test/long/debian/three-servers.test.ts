// Requires: root, busybox, curl, docker, git, ip, mmdebstrap, ssh

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Node } from '@berth/api';
import { afterAll, beforeAll, beforeEach, expect, onTestFailed, test } from 'vitest';
import { until } from '../../system/support/waiting.ts';
import { createLan, freshDebianRoot } from './debian-root.ts';
import { bootNamespaceMachine, type NamespaceMachine } from './namespace-machine.ts';
import { berth, openWorkstation, type Workstation } from './workstation.ts';

// The tests are the steps in the life of one cluster. Each machine runs ufw, which admits only SSH.
const withinMs = 120_000;
const resources = new AsyncDisposableStack();
let [first, second, third] = [] as unknown as [NamespaceMachine, NamespaceMachine, NamespaceMachine];
let user: Workstation;

beforeAll(async () => {
  const lan = resources.use(await createLan());
  user = resources.use(await openWorkstation(lan));
  const boot = async (name: string, address: string, more = {}): Promise<NamespaceMachine> => {
    const settings = { lan, shared: join(user.home, 'site'), key: user.key, files: {}, ...more };
    const machine = resources.use(await bootNamespaceMachine({ name, address }, settings));
    await machine.shell('ufw logging off; ufw allow 22/tcp; ufw --force enable');
    return machine;
  };
  const files = { 'etc/apt/apt.conf.d/provider': 'APT::Install-Recommends "false";\n' };
  first = await boot('first', '10.99.0.11', { root: await freshDebianRoot(), files });
  second = await boot('second', '10.99.0.12');
  third = await boot('third', '10.99.0.13');
});
afterAll(() => resources.disposeAsync());
beforeEach(() =>
  onTestFailed(async () => {
    for (const machine of [first, second, third])
      process.stderr.write(await machine.console("journalctl -u 'berth-*' -n 15 | cut -c 1-400").catch(String));
  }),
);

const add = ({ address }: NamespaceMachine) => [berth, 'server', 'add', `debian@${address}`, ...user.addFlags];
const curl = (...args: readonly string[]) => user.run('curl', '--silent', '--fail', '--max-time', '5', ...args);
const exec = (script: string) => user.run(berth, 'stack', 'exec', 'site', 'web', 'sh', '-c', script);

async function untilReady(machines: readonly NamespaceMachine[]): Promise<void> {
  const poll = async () =>
    (JSON.parse(await user.run(berth, 'get', 'nodes', '-o', 'json')).items as readonly Node[])
      .filter(({ status }) => status?.conditions?.some((each) => each.type === 'Ready' && each.status === 'True'))
      .map(({ metadata }) => metadata.name)
      .join();
  const names = machines.map(({ name }) => name).join();
  await until({ what: `exactly ${names} are ready`, withinMs, poll, condition: (ready) => ready === names });
}

async function untilSiteAnswers({ address }: NamespaceMachine): Promise<void> {
  const poll = () => curl('--header', 'Host: site.example.com', `http://${address}/note`);
  await until({ what: `${address} serves the site`, withinMs, poll, condition: (text) => text === 'kept\n' });
}

/** Kills the command when it has printed the text. */
async function interrupt(machine: NamespaceMachine, text: string): Promise<string> {
  await using adding = user.start(...add(machine));
  const poll = () => adding.code !== undefined || adding.stdout.includes(text);
  await until({ what: `the command prints ${text}`, withinMs: 900_000, poll, condition: Boolean });
  expect(adding.stdout, adding.stderr).toContain(text);
  return adding.stdout;
}

test('one command turns a machine without Docker into a cluster, also after an interruption', async () => {
  await first.shell('! command -v dockerd');
  expect(await interrupt(first, 'first is ready')).toContain('Creating a new cluster');
  const identity = 'cat /var/lib/berth/server/pki/ca.crt; systemctl show -P MainPID berth-server';
  const before = await first.shell(identity);
  expect(await user.run(...add(first))).toContain('The cluster has 1 server');
  expect(await first.shell(identity)).toBe(before);
});

test('a deploy with a build, exec, logs and the dashboard reach the closed API through one SSH connection', async () => {
  const logins = () => first.console('journalctl -u ssh | grep -c "Accepted publickey for debian"');
  const before = await logins();
  await user.run(berth, 'stack', 'deploy', '-c', 'compose.yaml', 'site');
  await exec('echo kept >/data/note');
  await untilSiteAnswers(first);
  expect(await user.run(berth, 'stack', 'logs', 'site')).toContain('serving');
  await using dashboard = user.start(berth, 'dashboard');
  const link = await until<string>({
    what: 'the link is printed',
    withinMs,
    poll: () => dashboard.stdout,
    condition: Boolean,
  });
  expect(await curl('--insecure', link.trim())).toContain('<html');
  expect(await logins()).toBe(before);
});

test('a port that another firewall blocks is named before anything is installed, and the remedy works', async () => {
  await second.shell(`iptables -I INPUT -s ${first.address} -p tcp --dport 6445 -j DROP`);
  const { code, stderr } = await user.attempt(...add(second));
  expect(stderr).toContain('first (10.99.0.11) cannot connect to TCP port 6445 of second');
  expect(code).toBe(1);
  await second.shell(`test ! -e /usr/bin/berth; ${/iptables -I.*/.exec(stderr)?.[0]}`);
  const output = await user.run(...add(second));
  expect(output).toMatch(/^Joining .* to the cluster berth-first .*tolerates no loss yet/s);
});

test('a third server joins after an interruption, and the ports are open only between the machines', async () => {
  await interrupt(third, 'berth-server.service starts');
  expect(await user.run(...add(third))).toContain('can still be managed after the loss of any 1');
  expect(readFileSync(join(user.home, '.kube/config'), 'utf8').match(/destination:/g)).toHaveLength(3);
  for (const machine of [first, second, third]) await untilSiteAnswers(machine);
  const direct = [first, second, third].map(({ address }) =>
    user.attempt('curl', '--max-time', '2', `https://${address}:6443`),
  );
  expect(
    (await Promise.all(direct)).map(({ code }) => code),
    'timeouts',
  ).toEqual([28, 28, 28]);
});

test.each([0, 1, 2])('the cluster, its agents and the context survive the loss of machine %i', async (index) => {
  const all = [first, second, third];
  await all[index]?.cutPower();
  await untilReady(all.toSpliced(index, 1));
  await user.run(berth, 'token', 'create', '--role', 'agent');
  await all[index]?.bootAgain();
  await untilReady(all);
  for (const machine of all) await untilSiteAnswers(machine);
});

test('the context outlasts the removal of the first server, which keeps running', async () => {
  await user.run(berth, 'member', 'remove', 'first');
  expect(await user.run(berth, 'member', 'list')).not.toContain('first');
  expect(await user.run(berth, 'kubeconfig')).not.toContain(first.address);
  expect((await user.attempt(...add(first))).stderr).toContain('its server was removed from the cluster');
});

test('a repetition opens a firewall that was enabled later', async () => {
  await third.shell('ufw disable; systemctl start firewalld; firewall-cmd --state');
  const connect = `timeout 5 bash -c ': </dev/tcp/${third.address}/6445'`;
  await second.shell(`! ${connect}`);
  expect(await user.run(...add(third))).toContain('The cluster has 2 servers');
  await third.shell('firewall-cmd --reload');
  await second.shell(connect);
});
