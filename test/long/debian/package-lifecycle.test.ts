// Requires: root, busybox, curl, dpkg-deb, git, ip, mmdebstrap, ssh

import { chmodSync, copyFileSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Pod } from '@berth/api';
import type { HealthResponse } from '@berth/api/health';
import { temporaryDirectory } from '@berth/testing';
import { afterAll, beforeAll, beforeEach, expect, onTestFailed, test } from 'vitest';
import { buildFile } from '../../../packages/upgrade/src/build.ts';
import { attempt, RunningCommand, run } from '../../system/support/command.ts';
import { spreadOver, webDeployment } from '../../system/support/manifests.ts';
import { image, importArguments, writeTestImageFiles } from '../../system/support/test-image.ts';
import { until } from '../../system/support/waiting.ts';
import { createLan, type Lan, shellCommand } from './debian-root.ts';
import { bootNamespaceMachine, type NamespaceMachine } from './namespace-machine.ts';
import { currentPackage, lastRelease, releasedPackage } from './packages.ts';

// The tests are the steps in the life of one cluster. `first` has the server and an agent, and the others have an agent.
const releasedVersion = `${lastRelease.version}+${lastRelease.commit}`;
const withinMs = 300_000;
const resources = new AsyncDisposableStack();
const machines: NamespaceMachine[] = [];
let [first, second, third] = [] as unknown as [NamespaceMachine, NamespaceMachine, NamespaceMachine];
let lan: Lan;
let directory = '';
let currentVersion = '';

beforeAll(async () => {
  directory = resources.use(await temporaryDirectory('debian')).path;
  lan = resources.use(await createLan());
  const [shared, key] = [join(directory, 'shared'), join(directory, 'key')];
  mkdirSync(shared);
  chmodSync(shared, 0o755);
  copyFileSync(await releasedPackage(lastRelease.commit), join(shared, 'released.deb'));
  copyFileSync(await currentPackage(directory), join(shared, 'current.deb'));
  const build = `dpkg-deb --fsys-tarfile shared/current.deb | tar -xO ./usr/lib/berth/${buildFile}`;
  currentVersion = JSON.parse(await run('sh', ['-c', build], { cwd: directory })).version;
  await writeTestImageFiles(shared);
  copyFileSync(join(import.meta.dirname, 'running-stack.yaml'), join(shared, 'compose.yaml'));
  await run('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key]);
  const boot = async (name: string, address: string, files = {}): Promise<NamespaceMachine> => {
    const machine = resources.use(await bootNamespaceMachine({ name, address }, { lan, shared, key, files }));
    machines.push(machine);
    await machine.shell(shellCommand('docker', ...importArguments('/srv/image.tar', image)));
    return machine;
  };
  first = await boot('first', '10.99.0.11');
  second = await boot('second', '10.99.0.12');
  third = await boot('third', '10.99.0.13', {
    'etc/docker/daemon.json': '{"features":{"containerd-snapshotter":true}}',
  });
});
afterAll(() => resources.disposeAsync());
beforeEach(() =>
  onTestFailed(async () => {
    for (const machine of machines)
      process.stderr.write(await machine.shell("journalctl -u 'berth-*' -n 25 | cut -c 1-400").catch(String));
  }),
);

const apply = (...items: readonly object[]) =>
  first.shell(`echo ${shellCommand(JSON.stringify({ apiVersion: 'v1', kind: 'List', items }))} | berth apply -f -`);
const deployment = (replicas: number) =>
  webDeployment({
    name: 'web',
    replicas,
    // After a reboot, the machine that returns first would otherwise get all pods.
    spec: {
      topologySpreadConstraints: [
        { ...spreadOver('kubernetes.io/hostname', 'web'), whenUnsatisfiable: 'DoNotSchedule' },
      ],
    },
  });
const service = {
  ...{ apiVersion: 'v1', kind: 'Service', metadata: { name: 'web' } },
  spec: { type: 'NodePort', selector: { app: 'web' }, ports: [{ port: 80, targetPort: 8080, nodePort: 30080 }] },
};
const paths = [{ path: '/', pathType: 'Prefix', backend: { service: { name: 'web', port: { number: 80 } } } }];
const ingress = {
  ...{ apiVersion: 'networking.k8s.io/v1', kind: 'Ingress', metadata: { name: 'web' } },
  spec: { rules: [{ host: 'web.test', http: { paths } }] },
};

const curl = ['curl', '--silent', '--fail', '--noproxy', '*', '--max-time', '10', '--header', 'Host: web.test'];
const request = (url: string) => attempt('ip', [...lan.launcher.slice(1), ...curl, url]);
const urlsOf = ({ address }: NamespaceMachine) => [`http://${address}/`, `http://${address}:30080/`];

/** This page needs no cluster DNS, which a node lacks while apt restarts its agent. */
const stackUrlOf = ({ address }: NamespaceMachine) => `http://${address}:8081/row`;
const untilStackResolves = () =>
  expect.poll(() => request(`http://${second.address}:8080/cgi-bin/page`)).toMatchObject({ code: 0 });
const deployStack = () => first.shell('berth stack deploy notes -c /srv/compose.yaml');

/** Waits until the Ingress and the node port of each machine reach a pod on each of the machines. */
async function untilAllAnswer(...nodes: readonly NamespaceMachine[]): Promise<void> {
  const { items } = await until({
    what: 'each node has a ready pod',
    withinMs,
    poll: async (): Promise<{ items: Pod[] }> => JSON.parse(await first.shell('berth get pods -o json')),
    condition: ({ items }) =>
      nodes.every(({ name }) =>
        items.some((pod) => pod.spec.nodeName === name && pod.status?.containerStatuses?.[0]?.ready),
      ),
  });
  const nodeOf = new Map(items.map((pod) => [`${pod.metadata.name} version 1\n`, pod.spec.nodeName]));
  for (const url of nodes.flatMap(urlsOf)) {
    const reached = new Set<string | undefined>();
    const poll = async () => [...reached.add(nodeOf.get((await request(url)).stdout))];
    const condition = () => nodes.every(({ name }) => reached.has(name));
    await until({ what: `${url} reaches every node`, withinMs, poll, condition });
  }
}

/** The versions of the server and the agents. */
async function versions(): Promise<readonly string[]> {
  const lines = (await first.shell('berth version')).split('\n');
  return lines
    .filter((line) => /first|second|third/.test(line))
    .map((line) => /\d+\.\d+\.\d+\+\S+/.exec(line)?.[0] ?? line);
}

async function untilVersions(expected: readonly string[]): Promise<void> {
  const condition = (found: readonly string[]) => found.join() === expected.join();
  await until({ what: `the versions are ${expected}`, withinMs, poll: versions, condition });
}

const containersOf = (machine: NamespaceMachine) =>
  machine.shell(`docker ps -q --filter ancestor=${image} | xargs docker inspect -f '{{.Id}} {{.State.StartedAt}}'`);

/** Runs `work` while a client requests the Ingress, the node port and the stack on both nodes, on a new connection each time. */
async function withoutDisruption(work: () => Promise<void>, { hasStack = true } = {}): Promise<void> {
  const nodes = [first, second];
  const before = await Promise.all(nodes.map(containersOf));
  const stopFile = join(directory, 'stop');
  rmSync(stopFile, { force: true });
  const each = `${shellCommand(...curl)} -o /dev/null -w "%{http_code} $(date +%T) $url %{errormsg}\\n" $url`;
  const loop = `until [ -e "$0" ]; do for url in "$@"; do ${each}; done; sleep 0.05; done; true`;
  await using load = new RunningCommand('ip', [
    ...lan.launcher.slice(1),
    'sh',
    '-c',
    loop,
    stopFile,
    ...nodes.flatMap(urlsOf),
    ...(hasStack ? nodes.map(stackUrlOf) : []),
  ]);
  await work();
  if (hasStack) await untilStackResolves();
  writeFileSync(stopFile, '');
  expect(await load.ended()).toBe(0);
  const results = load.stdout.trim().split('\n');
  const failures = results.filter((line) => !line.startsWith('200 '));
  process.stdout.write(
    `${failures.length} of ${results.length} requests failed\n${failures.map((line) => `${line}\n`).join('')}`,
  );
  expect.soft(failures).toEqual([]);
  for (const [index, node] of nodes.entries())
    expect((await containersOf(node)).split('\n')).toEqual(expect.arrayContaining(before[index]?.split('\n') ?? ['']));
}

const aptGet = 'DEBIAN_FRONTEND=noninteractive apt-get --yes --quiet';
const mainPid = (machine: NamespaceMachine) => machine.shell('systemctl show -P MainPID berth-agent');

test('the released package forms a cluster of two machines whose Ingress answers', async () => {
  process.stdout.write(
    await first.shell(
      "docker info -f 'Docker {{.ServerVersion}}, {{.Driver}}, cgroup v{{.CgroupVersion}}, {{.CgroupDriver}}'; haproxy -v | head -1",
    ),
  );
  // On a busy machine, an agent restarts so slowly that the default would replace its pods.
  await first.shell(`${aptGet} install /srv/released.deb
    berth server install --node-loss-after 2m
    berth token create --role agent >agent.token
    berth agent install --server https://${first.address}:6443 --token-file agent.token
    berth node add debian@${second.address} --package /srv/released.deb`);
  await apply(deployment(2), service, ingress);
  await first.shell('berth stack env set notes MODE=production');
  await deployStack();
  await untilStackResolves();
  await untilAllAnswer(first, second);
  expect(await versions()).toEqual(Array(3).fill(releasedVersion));
});

test('apt upgrades the first machine under traffic: no request fails and no container restarts', async () => {
  await withoutDisruption(async () => {
    await first.shell(`${aptGet} install --reinstall /srv/current.deb`);
    await untilVersions([currentVersion, currentVersion, releasedVersion]);
    await untilAllAnswer(first, second);
  });
});

test('berth upgrade upgrades the second machine in the same way, and apt then replaces its package', async () => {
  await withoutDisruption(async () => {
    await first.shell('berth upgrade apply /srv/current.deb');
    await untilVersions(Array(3).fill(currentVersion));
    await second.shell(`${aptGet} install --reinstall /srv/current.deb`);
    await untilAllAnswer(first, second);
  });
});

test('apt returns both machines to the release in the same way', async () => {
  await withoutDisruption(async () => {
    await first.shell('berth upgrade plan /srv/released.deb');
    for (const machine of [second, first])
      await machine.shell(`${aptGet} install --allow-downgrades /srv/released.deb`);
    await untilVersions(Array(3).fill(releasedVersion));
    await untilAllAnswer(first, second);
  });
});

test('after a second upgrade, a deploy of the unchanged stack restarts nothing', async () => {
  await withoutDisruption(async () => {
    for (const machine of [first, second]) await machine.shell(`${aptGet} install /srv/current.deb`);
    await untilVersions(Array(3).fill(currentVersion));
    await deployStack();
  });
  await first.shell('berth stack rm notes --volumes');
});

test('berth node add installs the current package over SSH and sudo, and the new node serves the Ingress', async () => {
  await first.shell(`berth node add debian@${third.address} --package /srv/current.deb`);
  expect(await third.shell('dpkg --verify berth; systemctl is-enabled berth-agent')).toBe('enabled\n');
  expect(await third.shell('docker info')).toContain('io.containerd.snapshotter');
  expect(await versions()).toEqual(Array(4).fill(currentVersion));
  await apply(deployment(3));
  await untilAllAnswer(first, second, third);
});

test('after a reboot of all machines, the Ingress answers again and no unit has failed', async () => {
  for (const machine of machines.toReversed())
    await machine.shell('systemd-run --quiet --on-active=1 --timer-property=AccuracySec=1ms systemctl reboot');
  await Promise.all(machines.map((machine) => machine.bootAgain()));
  await untilAllAnswer(first, second, third);
  for (const machine of machines) expect(await machine.shell('systemctl --failed --no-legend')).toBe('');
  // Only in the root slice does their weight count against the cgroup of all pods.
  const units = await first.shell(
    "systemctl show -p ControlGroup -p CPUWeight berth-server berth-agent 'berth-ingress-*'",
  );
  expect(units.match(/^ControlGroup=\/berth-[^/\n]+\nCPUWeight=500$/gm), units).toHaveLength(3);
  // The machines share this kernel. If it has bound the controllers to cgroup v1, they have none, and must say so.
  const hasControllers = (await first.shell('cat /sys/fs/cgroup/cgroup.controllers')).includes('memory');
  const expected = hasControllers ? [] : machines.map(() => 'CgroupControllersMissing');
  await until({
    what: `the cluster has the problems [${expected}]`,
    withinMs,
    poll: async () => (JSON.parse(await first.shell('berth status -o json || true')) as HealthResponse).problems,
    condition: (problems) => `${problems.map(({ message }) => message.split(':')[0])}` === `${expected}`,
  });
});

test('apt remove stops the agent and keeps the traffic, and the next installation starts the agent', async () => {
  await withoutDisruption(
    async () => {
      expect(await second.shell(`${aptGet} remove berth`)).toContain('keep running without an agent');
      expect(await mainPid(second)).toBe('0\n');
      await second.shell(`test -e /etc/berth/agent.env; ${aptGet} install /srv/current.deb`);
      expect(await second.shell('systemctl is-enabled berth-agent; systemctl is-active berth-agent')).toBe(
        'enabled\nactive\n',
      );
    },
    { hasStack: false },
  );
});

/** Prints one line for each thing of Berth on a machine, other than its data and the empty slice of the pods. */
const leftovers = `docker ps --all --format 'container {{.Names}}'
  docker images --format 'image {{.Repository}}:{{.Tag}}' | grep -vF ${image} || true
  ps -eo args | grep -v '^bash -c' | grep '[b]erth' || true
  { nft list tables; iptables-save; findmnt --list --output TARGET; systemctl list-unit-files; } | grep -i berth || true
  systemctl list-units --no-legend --plain 'berth*' | grep -v '^berth.slice ' || true
  ip -brief link | grep -vE '^(lo|en0|docker0)\\b' || true
  ip rule | grep -vE 'from all lookup (local|main|default)' || true
  find /etc /usr /run /var/lib/systemd -xdev \\( -iname '*berth*' -o -name 'docker-.scope.d' \\) -prune -print`;

test('apt purge removes the services, pods, ingress proxy, network rules and settings, and keeps the data', async () => {
  await first.shell(`docker tag ${image} loaded:1; berth image load loaded:1 -n default; docker rmi loaded:1 || true`);
  for (const machine of machines.toReversed()) {
    expect(await machine.shell(leftovers)).toMatch(/container .*image berth\.local.*haproxy.*table .*\/etc\/berth/s);
    expect(await machine.shell(`${aptGet} purge berth`)).toContain('the data directories were kept');
    expect.soft(await machine.shell(leftovers), machine.name).toBe('');
    for (const url of urlsOf(machine)) expect((await request(url)).code, `connection to ${url} is refused`).toBe(7);
    expect(await machine.shell('ls /var/lib/berth/agent')).not.toBe('');
  }
});

test('a new installation finds the cluster in the data that the purge has kept', async () => {
  await first.shell(`${aptGet} install /srv/current.deb; berth server install`);
  expect(await first.shell('berth get ingress web')).toContain('web.test');
});
