import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join, relative } from 'node:path';
import { lockDataDirectory } from '@berth/node-agent';
import { freePorts } from '@berth/testing';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { recordedEngine } from '../../../test/support/node-agent/recorded-engine.ts';
import { ApiClient } from '../src/client/api-client.ts';
import { loadKubeconfig } from '../src/client/kubeconfig.ts';
import { type InstallFlags, install } from '../src/service/install.ts';
import { checkFirewall } from '../src/service/network-checks.ts';
import type { ServiceRole } from '../src/service/service-files.ts';
import { uninstall } from '../src/service/uninstall.ts';
import { recordingTerminal } from './cluster-fixture.ts';
import { TestMachine } from './service-machine.ts';

/** Flags for a server on free ports. */
async function serverFlags(machine: TestMachine, name: string): Promise<readonly string[]> {
  const [api, gateway, peer] = await freePorts(3);
  const listen = [
    `--listen=127.0.0.1:${api}`,
    `--gateway-listen=127.0.0.1:${gateway}`,
    `--peer-listen=127.0.0.1:${peer}`,
  ];
  return ['--name', name, '--data-dir', join(machine.directory, name), ...listen];
}

async function installed(
  machine: TestMachine,
  role: ServiceRole,
  flags: readonly string[],
  options: InstallFlags & { readonly hasSystemd?: boolean } = {},
) {
  const terminal = recordingTerminal();
  const code = await install(machine.view(options), terminal, realWorld, role, flags, options);
  const { err, out } = terminal.take();
  return { code, out: out.join('\n'), err: err.join('\n') };
}

test('a server is installed, prints the next steps, lets another server join, and uninstalls cleanly', async () => {
  await using machine = new TestMachine();
  await using second = new TestMachine();
  machine.enter();
  const flags = await serverFlags(machine, 'server-1');
  const issuers = join(machine.directory, 'issuers.yaml');
  writeFileSync(issuers, '{apiVersion: apiserver.config.k8s.io/v1, kind: AuthenticationConfiguration}');
  const { code, out } = await installed(machine, 'server', [
    ...flags,
    '--history-retention=2h',
    '--authentication-config',
    relative('.', issuers),
  ]);
  expect(machine.view().files.flags('server')?.slice(-2)).toEqual(['--authentication-config', issuers]);
  expect(machine.view().files.flags('server')?.join(' ')).toMatch(/--history-retention[= ]2h/);
  expect(out).toMatch(/✓ berth-server\.service starts [\s\S]*✓ server-1 is ready /);
  expect(code).toBe(0);
  expect(readFileSync(join(machine.units, 'berth-server.service.d/data-dir.conf'), 'utf8')).toContain(
    `RequiresMountsFor=${machine.directory}/server-1/store`,
  );
  expect(readFileSync(join(machine.units, 'berth-server.service'), 'utf8')).toContain('Nice=-7\nCPUWeight=500\n');
  // In system.slice, the service would share one normal weight with all other services against the pods.
  expect(readFileSync(join(machine.units, 'berth-server.service'), 'utf8')).toContain('\nSlice=-.slice\n');
  const url = /berth server install --join (\S+) --token-file/.exec(out)?.[1] ?? '';
  expect(url).toBe(`https://${flags[4]?.split('=')[1]}`);

  using client = new ApiClient(loadKubeconfig(join(machine.directory, 'server-1/admin.kubeconfig')));
  const { token } = await client.json<{ token: string }>({
    method: 'POST',
    path: '/berth/v1/tokens',
    body: { role: 'server' },
  });
  const tokenFile = join(second.directory, 'server.token');
  writeFileSync(tokenFile, token);
  second.enter();
  const joining = [...(await serverFlags(second, 'server-2')), '--join', url, '--token-file', tokenFile];
  expect((await installed(second, 'server', joining)).out).toContain('The server has joined the cluster');
  const { items } = await client.json<{ items: readonly { name: string }[] }>({ path: '/berth/v1/members' });
  expect(items.map(({ name }) => name).sort()).toEqual(['server-1', 'server-2']);
  // The flags are world-readable, but only root can read the token.
  expect(readFileSync(join(second.settings, 'server.env'), 'utf8')).not.toContain(token);
  expect(statSync(join(second.settings, 'server.token')).mode & 0o777).toBe(0o600);

  const terminal = recordingTerminal();
  await expect(uninstall(second.view(), terminal, realWorld, {})).rejects.toThrow('nothing was changed: pass --yes');
  expect(await uninstall(second.view(), terminal, realWorld, { yes: true })).toBe(0);
  expect(terminal.take().out.at(-1)).toContain('on another server, run: berth member remove server-2');
  expect(readdirSync(second.units)).toEqual([]);
  for (const gone of [second.settings, join(second.directory, 'server-2'), join(second.directory, 'server-2.marker')])
    expect(existsSync(gone)).toBe(false);
  expect(await uninstall(second.view(), terminal, realWorld, {})).toBe(1);
});

test('a failed check is reported with its fix, and nothing is installed', async () => {
  await using machine = new TestMachine();
  const flags = await serverFlags(machine, 'server-1');
  const port = Number(flags[4]?.split(':')[1]);
  const other = createServer().listen(port, '127.0.0.1');
  const { code, err, out } = await installed(machine, 'server', flags);
  other.close();
  expect(code).toBe(1);
  expect(out).toContain(`✗ ports              ${port} is in use by another program`);
  expect(out).toContain(`→ "ss -ltnp sport = :${port}" shows which one; --listen chooses another port`);
  expect(err).toContain('Nothing was installed: 1 check failed');
  expect(readdirSync(machine.units)).toEqual([]);
});

test("with --with-agent, the agent's flags are checked before the server is installed", async () => {
  await using machine = new TestMachine();
  machine.view().files.writeFlags('agent', ['--engine-socket', join(machine.directory, 'no.sock')]);
  const { code, out } = await installed(machine, 'server', await serverFlags(machine, 's1'), { withAgent: true });
  expect(out).toContain('✗ container engine');
  expect([code, readdirSync(machine.units)]).toEqual([1, []]);
});

test('without systemd, the command to run is printed', async () => {
  await using machine = new TestMachine();
  const flags = await serverFlags(machine, 'server-1');
  const { code, err } = await installed(machine, 'server', flags, { hasSystemd: false });
  expect(code).toBe(1);
  expect(err).toContain(`berth server ${flags.join(' ')}`);
});

test('an agent requires a container engine, and an invalid flag is rejected as the agent would reject it', async () => {
  await using machine = new TestMachine();
  const socket = join(machine.directory, 'no.sock');
  const { code, out } = await installed(machine, 'agent', ['--engine-socket', socket], { check: true });
  expect(code).toBe(1);
  expect(out).toContain(`✗ container engine   no engine responds at ${socket}`);
  await expect(installed(machine, 'agent', ['--max-pods', 'many'])).rejects.toThrow('--max-pods');
});

test('a firewall that blocks required ports is reported with the command that opens them', async () => {
  await using machine = new TestMachine();
  machine.answers('ufw', 'Status: active\n\nTo    Action    From\n6443/tcp    ALLOW    Anywhere');
  expect(await checkFirewall([6443, 6444, 6445], '10.244.0.0/16')).toEqual({
    title: 'firewall',
    state: 'warning',
    detail: 'ufw is active and blocks port 6444, port 6445, pods of other nodes',
    remedy: 'ufw allow proto tcp to any port 6444,6445 && ufw allow from 10.244.0.0/16',
  });
  machine.answers('ufw', 'Status: active\n\n6443:6445/tcp    ALLOW    Anywhere\nAnywhere    ALLOW    10.244.0.0/16');
  expect(await checkFirewall([6443, 6444, 6445], '10.244.0.0/16')).toMatchObject({ state: 'passed' });
  machine.answers('ufw', 'Status: inactive');
  machine.answers('firewall-cmd', 'running');
  expect(await checkFirewall([6443])).toMatchObject({
    remedy: 'firewall-cmd --permanent --add-port=6443/tcp && firewall-cmd --reload',
  });
});

test('the preflight checks name missing cgroup controllers, and refuse a CDI device on an engine without CDI', async () => {
  await using machine = new TestMachine();
  const checks = async (recording: Parameters<typeof recordedEngine>[0]) => {
    await using docker = await recordedEngine(recording);
    const flags = ['--engine-socket', docker.socketPath, '--device', 'amd.com/gpu=cdi:amd.com/gpu=0'];
    return (await installed(machine, 'agent', flags, { check: true })).out.match(/^. (?:cgroups|devices) .*/gm);
  };
  expect(await checks('docker-26.1-containerd')).toBeNull();
  expect(await checks('docker-26.1-no-controllers')).toEqual([
    expect.stringMatching(/^! cgroups .* cgroup controllers cpu, memory and pids$/),
  ]);
  expect(await checks('docker-20.10')).toEqual([
    expect.stringMatching(/^✗ devices .* needs CDI, which Docker Engine 20/),
  ]);
});

test('without the settings directory, uninstall finds the leftovers of services, but spares a running agent', async () => {
  await using machine = new TestMachine();
  const view = machine.view();
  const terminal = recordingTerminal();
  const [server, agent] = [join(machine.directory, 'server%1'), join(machine.directory, 'node')];
  for (const directory of [server, agent]) mkdirSync(directory);
  view.files.writeMountDependency('agent', agent);
  view.files.writeShutdownOrder();
  {
    using _running = await lockDataDirectory(agent);
    await expect(uninstall(view, terminal, realWorld, { yes: true })).rejects.toThrow('another agent is running');
  }
  view.files.writeMountDependency('server', server);
  expect(await uninstall(view, terminal, realWorld, { yes: true })).toBe(0);
  expect([readdirSync(machine.units), existsSync(server), existsSync(agent)]).toEqual([[], false, false]);

  mkdirSync(view.agentDataDir);
  const engineSocket = join(machine.directory, 'no.sock');
  const record = { nodeName: 'n1', clusterId: 'c', runtimeDir: join(machine.directory, 'run'), engineSocket };
  writeFileSync(join(view.agentDataDir, 'node.json'), JSON.stringify(record));
  await expect(uninstall(view, terminal, realWorld, { keepData: true })).rejects.toThrow('node n1 was not cleaned up');
});
