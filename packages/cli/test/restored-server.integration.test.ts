import { cp, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { joinCluster } from '@berth/control-plane';
import { realWorld } from '@berth/world';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ApiClient } from '../src/client/api-client.ts';
import { loadKubeconfig } from '../src/client/kubeconfig.ts';
import { restore, save } from '../src/commands/snapshot.ts';
import { recordingTerminal } from './cluster-fixture.ts';
import { EmbeddedServers } from './embedded-servers.ts';

// The tests form one ordered scenario: the cluster of s1 is restored on the new machine s2.

let servers: EmbeddedServers;
let snapshot: string;
const fileOf = (name: string): string => join(servers.dataDir('s2'), name);

beforeAll(async () => {
  servers = await EmbeddedServers.open();
  snapshot = join(servers.directory, 'a.snapshot');
  const flags = ['--pod-cidr', '10.50.0.0/16', '--service-cidr', '10.60.0.0/16', '--cluster-domain', 'shop.test'];
  await (await servers.start('s1', flags)).ready();
  using client = servers.client('s1');
  await client.json({ method: 'POST', path: '/berth/v1/tokens', body: { role: 'agent' } });
  await save(client, recordingTerminal(), snapshot, 'linearizable');
  await servers.stop('s1');
  for (const name of ['ca.crt', 'ca.key', 'secret-keys.json'])
    await cp(join(servers.dataDir('s1'), 'pki', name), fileOf(`pki/${name}`));
  await restore(recordingTerminal(), realWorld, snapshot, { dataDir: servers.dataDir('s2'), name: 's2' });
});
afterAll(() => servers[Symbol.asyncDispose]());

const settings = { podCidr: '10.50.0.0/16', serviceCidr: '10.60.0.0/16', clusterDomain: 'shop.test' };

/** Starts s2 without flags, and resolves to the settings that it gives to a node. */
async function settingsOfJoin(name: string): Promise<object> {
  const server = await servers.start('s2');
  await server.ready();
  using client = new ApiClient(loadKubeconfig(server.kubeconfigPath));
  const { token } = await client.json<{ token: string }>({
    method: 'POST',
    path: '/berth/v1/tokens',
    body: { role: 'agent' },
  });
  const joined = await joinCluster({ url: server.url, token, name });
  await servers.stop('s2');
  return joined.settings;
}

test('a restored server takes the networks and the domain of the snapshot, and rejects others', async () => {
  await expect(servers.start('s2', ['--service-cidr', '10.96.0.0/16'])).rejects.toThrow(
    'serviceCidr was set to 10.60.0.0/16 when the cluster was created and cannot be changed to 10.96.0.0/16',
  );
  expect(await settingsOfJoin('n1')).toEqual(settings);
});

test('a restore moves no store aside while its server runs, or for a truncated file', async () => {
  const flags = { dataDir: servers.dataDir('s2'), replace: true };
  await (await servers.start('s2')).ready();
  await expect(restore(recordingTerminal(), realWorld, snapshot, flags)).rejects.toThrow('stop that server first');
  await servers.stop('s2');
  await writeFile(`${snapshot}.cut`, (await readFile(snapshot)).subarray(0, -100));
  await expect(restore(recordingTerminal(), realWorld, `${snapshot}.cut`, flags)).rejects.toThrow();
  expect((await readdir(flags.dataDir)).filter((name) => name.startsWith('store'))).toEqual(['store']);
});

test('a server whose own settings differ from those of its store does not start', async () => {
  const text = await readFile(fileOf('server.json'), 'utf8');
  await writeFile(fileOf('server.json'), text.replace('shop.test', 'cluster.local'));
  await expect(servers.start('s2')).rejects.toThrow(
    'has clusterDomain cluster.local, but the store has shop.test: delete that file and start the server with --pod-cidr 10.50.0.0/16',
  );
});

test('a restore replaces the settings of another cluster in the data directory', async () => {
  await restore(recordingTerminal(), realWorld, snapshot, { dataDir: servers.dataDir('s2'), replace: true });
  expect(await settingsOfJoin('n2')).toEqual(settings);
});

test('corrupt settings and a corrupt certificate and key are regenerated', async () => {
  for (const name of ['server.json', 'pki/server.crt', 'pki/server.key', 'admin.kubeconfig'])
    await writeFile(fileOf(name), '');
  expect(await settingsOfJoin('n3')).toEqual(settings);
});

test('corrupt keys of the only server are reported and left unchanged', async () => {
  await writeFile(fileOf('pki/secret-keys.json'), '{"vers');
  await expect(servers.start('s2')).rejects.toThrow(`${fileOf('pki/secret-keys.json')} is damaged`);
  expect(await readFile(fileOf('pki/secret-keys.json'), 'utf8')).toBe('{"vers');
});
