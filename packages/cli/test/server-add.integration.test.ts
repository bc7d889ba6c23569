import { existsSync, mkdirSync, readFileSync, statSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { freePorts } from '@berth/testing';
import { realWorld } from '@berth/world';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { parse } from 'yaml';
import { ApiClient } from '../src/client/api-client.ts';
import { findKubeconfig, selectLocalCluster } from '../src/client/kubeconfig.ts';
import { addServer, type ServerAdditionFlags } from '../src/remote/server-addition.ts';
import { type ClusterFixture, openCluster, recordingTerminal } from './cluster-fixture.ts';
import { sshStandIn } from './ssh-stand-in.ts';

let cluster: ClusterFixture;
let other: ClusterFixture;
beforeAll(async () => {
  // The node has no agent, and must stay ready.
  const moreFlags = ['--node-loss-after=1h', '--new-leader-grace=1h'];
  [cluster, other] = [await openCluster({ moreFlags }), await openCluster()];
  const body = { metadata: { name: 'server-1' }, status: { conditions: [{ type: 'Ready', status: 'True' }] } };
  await cluster.client.json({ method: 'POST', path: '/api/v1/nodes', body });
});
afterAll(async () => {
  for (const each of [cluster, other]) await each[Symbol.asyncDispose]();
});

const foreign = `# my comment
clusters: [{ name: berth-server-1, cluster: { server: "https://127.0.0.1:1" } }]
users: [{ name: me, user: { exec: { command: login } } }]
contexts: [{ name: work, context: { cluster: berth-server-1, user: me } }]
current-context: work
`;
const textOf = ({ kubeconfig }: ClusterFixture): string => readFileSync(kubeconfig, 'utf8');
const context = 'berth-admin@berth';

function setUp() {
  const machine = sshStandIn();
  const { berth, root, sshProgram } = machine;
  const terminal = recordingTerminal();
  const write = (path: string, text: string): string => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
    return join(root, path);
  };
  const places = { devKubeconfig: join(root, 'dev/kubeconfig'), forksDirectory: join(root, 'forks') };
  const local = { version: '1.2.3', directory: dirname(berth) };
  const defaults = { name: 'new', sshProgram, prefix: join(root, 'usr'), timeout: 40, serverFlags: ['--zone=fail'] };
  write('.kube/config', '');
  return {
    ...{ ...machine, terminal, write },
    /** By default, the installation of the server is reached and fails. */
    add: (flags: Partial<ServerAdditionFlags> = {}) =>
      addServer({ terminal, world: realWorld, local, ...places }, 'me@example', { ...defaults, ...flags }),
    isChanged: () => ['usr', 'ufw', 'arguments'].some((name) => existsSync(join(root, name))),
    /** As after an interruption: the server of `cluster` runs, and its agent has not joined. */
    runServer() {
      write(
        'etc/berth/server.env',
        `BERTH_FLAGS="--listen ${new URL(cluster.server.url).host} --data-dir ${cluster.dataDir}"\n`,
      );
      write('etc/berth/agent.env', 'BERTH_FLAGS=""\n');
      symlinkSync(berth, join(root, 'tools/berth'));
      return { name: 'server-1', serverFlags: [] };
    },
  };
}

test.each(['dev/kubeconfig', 'forks/one/kubeconfig'])(
  'neither %s nor a copy of it is a cluster to join',
  async (path) => {
    const { add, read, terminal, write } = setUp();
    vi.stubEnv('KUBECONFIG', write(path, textOf(cluster)));
    write('.kube/config', textOf(cluster));
    await expect(add()).rejects.toThrow('1 check failed');
    expect(terminal.take().out).toContain('Creating a new cluster on me@example.');
    expect(read('arguments')).not.toContain('--join');
    await expect(add({ context })).rejects.toThrow('no server can join it');
  },
);

test('a server joins with a token, after its firewall has admitted only the cluster', async () => {
  const { add, read, script, terminal, write } = setUp();
  write('.kube/config', textOf(cluster));
  await expect(add()).rejects.toThrow(`"berth --context NAME server add" with ${context}`);
  script('tools/timeout', 'exit 124');
  await expect(add({ context })).rejects.toThrow('ufw prepend allow proto tcp from 127.0.0.2 to any port');
  expect(read('ufw').match(/from .* port \S+/g)).toEqual([
    'from 127.0.0.1 to any port 6443,6444,6445',
    'from 10.244.0.0/16 to any port 6443',
  ]);
  script('tools/timeout', '');
  await expect(add({ context })).rejects.toThrow('1 check failed');
  expect(terminal.take().out[0]).toBe(`Joining me@example to the cluster ${context} (${cluster.server.url}).`);
  expect(read('arguments')).toContain(`--join\n${cluster.server.url}\n`);
  expect(read('token')).toMatch(/^berth1\.server\./);
  expect(await cluster.client.json({ path: '/berth/v1/tokens' })).toMatchObject({ items: [] });
});

test('the remedy for a closed port names the floating address from which the machine connects', async () => {
  const { add, script, write } = setUp();
  write('.kube/config', textOf(cluster));
  script('tools/timeout', 'exit 124');
  script('tools/ip', 'echo "2: en0 inet 127.0.0.2/8 src 127.0.0.53"');
  await expect(add({ context, serverFlags: ['--advertise-address=127.0.0.2'] })).rejects.toThrow('from 127.0.0.53 to');
});

test('a cluster that does not respond is an error, and only --new-cluster creates another', async () => {
  const { add, isChanged, write } = setUp();
  write('.kube/config', textOf(cluster).replace(cluster.server.url, `https://127.0.0.1:${await freePorts(1)}`));
  await expect(add({ context })).rejects.toThrow(/nothing was changed.*--new-cluster/s);
  expect(isChanged()).toBe(false);
  await expect(add({ newCluster: true })).rejects.toThrow('1 check failed');
});

test('an unsuitable machine, a taken name and a server of another cluster are refused before any change', async () => {
  const { add, isChanged, runServer, script, write } = setUp();
  write('.kube/config', textOf(other));
  await expect(add({ sshOption: ['ProxyCommand=true'] })).rejects.toThrow('put it into ~/.ssh/config');
  await expect(add({ context, name: 'server-1' })).rejects.toThrow('already has a server server-1');
  await expect(add({ context, serverFlags: ['--zoen', 'a'] })).rejects.toThrow('has no flag --zoen');
  await expect(add({ context, serverFlags: ['--advertise-address=127.0.0.9'] })).rejects.toThrow('has only 127.0.0.2');
  const tools = {
    uname: 'echo riscv64',
    systemctl: 'exit 1',
    ip: '',
    df: 'echo; echo a 0 0 2048',
    date: 'echo 1',
    ss: 'echo a 0 0 :6444',
  };
  for (const [name, text] of Object.entries(tools)) script(`tools/${name}`, text);
  await expect(add({ context })).rejects.toThrow(/riscv64.*systemd.*IPv4.*2 MiB.*clock.*port 6444/s);
  await expect(add({ context, ...runServer() })).rejects.toThrow('its server belongs to another cluster');
  expect(isChanged()).toBe(false);
});

test('a repetition installs only the agent, and saves one context that comes before the local cluster', async () => {
  const { add, read, runServer, write } = setUp();
  const [home, dev] = [write('.kube/config', foreign), write('dev/kubeconfig', textOf(other))];
  utimesSync(dev, 1, 1);
  expect(findKubeconfig(undefined, dev)).toBe(dev);
  const flags = runServer();
  for (const newCluster of [false, false, true]) expect(await add({ ...flags, newCluster })).toBe(0);
  expect(read('ssh-arguments')).not.toContain("'server' 'install'");
  expect(read('ssh-arguments').match(/admin add/g)).toHaveLength(1);
  expect(read('arguments')).toMatch(/^agent\ninstall\n.*--zone\nserver-1\n/s);
  const name = 'berth-server-1-2';
  for (const list of ['clusters', 'users', 'contexts'])
    expect(parse(read('.kube/config'))[list]).toEqual([...parse(foreign)[list], expect.objectContaining({ name })]);
  expect(read('.kube/config')).toContain('# my comment');
  expect(statSync(home).mode & 0o777).toBe(0o600);
  expect([findKubeconfig(undefined, dev), findKubeconfig(undefined, dev, context)]).toEqual([home, dev]);
  selectLocalCluster(dev);
  expect([findKubeconfig(undefined, dev), findKubeconfig(undefined, dev, name)]).toEqual([dev, home]);
  write('.kube/config', read('.kube/config').replace(/current-context: .*/, 'current-context: work'));
  await expect(add(flags)).rejects.toThrow(`server add" with ${name}`);
});

test('a server that joins while its machine is inspected is not reported as removed', async () => {
  const { add, runServer } = setUp();
  const flags = runServer();
  await add(flags);
  using requests = vi.spyOn(ApiClient.prototype, 'json').mockResolvedValueOnce({ items: [] });
  expect(await add(flags)).toBe(0);
  expect(requests).toHaveBeenNthCalledWith(1, { path: '/berth/v1/servers' });
});

test('a repetition replaces credentials that the cluster no longer accepts', async () => {
  const { add, read, runServer, write } = setUp();
  const flags = runServer();
  await add(flags);
  const config = parse(read('.kube/config'));
  const { user } = config.users[0];
  config.users[0].user = parse(textOf(other)).users[0].user;
  write('.kube/config', JSON.stringify(config));
  expect(await add(flags)).toBe(0);
  expect(JSON.parse(read('.kube/config')).users[0].user).toEqual(user);
});

test('the command names a web server on port 80, and an address at which kubectl cannot connect', async () => {
  const { add, read, runServer, script, terminal, write } = setUp();
  const flags = runServer();
  await add(flags);
  expect(JSON.stringify(terminal.take())).not.toMatch(/port 80|kubectl/);
  script('tools/ss', 'echo a 0 0 :80');
  write(
    '.kube/config',
    read('.kube/config').replace(/ server: .*/, ` server: https://127.0.0.1:${await freePorts(1)}`),
  );
  await add(flags);
  const output = JSON.stringify(terminal.take());
  for (const text of ['another program on server-1 uses port 80', 'does not respond directly'])
    expect(output).toContain(text);
});

test('the command warns if the machine lacks the directory of a backup target', async () => {
  const { add, root, runServer, terminal, write } = setUp();
  const flags = runServer();
  const body = { metadata: { name: 'default' }, spec: { url: join(root, 'my backups'), secretName: 'target' } };
  await cluster.client.json({ method: 'POST', path: '/apis/berth.dev/v1/backuptargets', body });
  await add(flags);
  expect(JSON.stringify(terminal.take())).toContain(`does not have the backups in ${body.spec.url}`);
  write('my backups/config', '');
  await add(flags);
  expect(JSON.stringify(terminal.take())).not.toContain('backups');
});
