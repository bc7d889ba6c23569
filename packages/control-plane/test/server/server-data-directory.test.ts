import { mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { resources } from '@berth/api';
import { storageKey } from '@berth/registry';
import type { KeyRange, KeyValue } from '@berth/store';
import { realWorld } from '@berth/world';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { storedSettings } from '../../src/cluster/stored-settings.ts';
import { openDataDirectory, type ServerDataDirectoryOptions } from '../../src/composition/server-data-directory.ts';
import type { Joined } from '../../src/join/join-client.ts';
import { createCertificateAuthority } from '../../src/pki/certificate-authority.ts';

let dataDir: string;
beforeEach(async () => {
  dataDir = join(await mkdtemp(join(tmpdir(), 'berth-home-')), 'data');
});
afterEach(async () => {
  await rm(join(dataDir, '..'), { recursive: true });
});

function open(overrides: Partial<ServerDataDirectoryOptions> = {}) {
  return openDataDirectory({ world: realWorld, dataDir, name: 's1', settings: {}, ...overrides });
}

test('the first start creates a cluster, and later starts reopen it', async () => {
  const first = await open({ settings: { podCidr: '10.1.0.0/16' } });
  expect(first).toMatchObject({
    origin: 'founded',
    settings: { podCidr: '10.1.0.0/16', serviceCidr: '10.96.0.0/16', clusterDomain: 'cluster.local' },
  });
  const second = await open();
  expect(second.authority.hash).toBe(first.authority.hash);
  expect(second.settings).toEqual(first.settings);
  expect((await stat(join(dataDir, 'pki', 'ca.key'))).mode & 0o777).toBe(0o600);
  expect((await stat(dataDir)).mode & 0o777).toBe(0o700);
});

test('a server that is recreated with the CA of a lost one keeps that CA', async () => {
  const lost = await open();
  await rm(join(dataDir, 'server.json'));
  expect((await open()).authority.hash).toBe(lost.authority.hash);
});

test('immutable cluster settings cannot be changed by a flag', async () => {
  await open();
  await expect(open({ settings: { podCidr: '10.9.0.0/16' } })).rejects.toThrow(
    'podCidr was set to 10.244.0.0/16 when the cluster was created and cannot be changed to 10.9.0.0/16',
  );
  await expect(open({ settings: { podCidr: '10.244.0.0/16' } })).resolves.toBeDefined();
});

test('a data directory belongs to one name', async () => {
  await open();
  await expect(open({ name: 's2' })).rejects.toThrow(`${dataDir} belongs to server s1, not to s2`);
});

test('without its certificate authority a server does not start', async () => {
  await open();
  await rm(join(dataDir, 'pki', 'ca.key'));
  await expect(open()).rejects.toThrow('the certificate authority is missing');
});

test('a joining server gets its identity from the cluster once, and a retry after a crash uses the same key', async () => {
  const ca = await createCertificateAuthority(realWorld);
  const keys: string[] = [];
  const crash = open({
    join: async ({ publicKey }) => {
      keys.push(publicKey);
      throw new Error('power cut');
    },
  });
  await expect(crash).rejects.toThrow('power cut');
  const joining = async ({ publicKey, privateKey }: { publicKey: string; privateKey: string }): Promise<Joined> => {
    keys.push(publicKey);
    return {
      privateKey,
      certificate: await ca.issue({ kind: 'server', name: 's1' }, publicKey),
      caCertificate: ca.certificate,
      clusterId: 'c1',
      servers: [],
      settings: { podCidr: '10.5.0.0/16', serviceCidr: '10.6.0.0/16', clusterDomain: 'berth.test' },
      server: { caKey: ca.privateKey, membership: { memberId: 7, groupId: 'g1' }, peers: [] },
    };
  };
  const home = await open({ join: joining });
  expect(keys[1]).toBe(keys[0]);
  expect(home).toMatchObject({
    origin: 'joined',
    clusterId: 'c1',
    membership: { memberId: 7, groupId: 'g1' },
    settings: { podCidr: '10.5.0.0/16', clusterDomain: 'berth.test' },
  });
  expect(home.authority.privateKey).toBe(ca.privateKey);
  const again = await open({ join: () => Promise.reject(new Error('the server must not join twice')) });
  expect(again.membership).toEqual({ memberId: 7, groupId: 'g1' });
  expect(await readFile(join(dataDir, 'server.json'), 'utf8')).not.toContain('PRIVATE KEY');
});

test.each(['S1', 'a b', ''])('a server cannot be called %j', async (name) => {
  await expect(open({ name })).rejects.toThrow('--name: name must');
});

test.each([
  { settings: { podCidr: '10.244.0.0' }, message: '--pod-cidr: expected a CIDR such as' },
  {
    settings: { serviceCidr: '10.96.0.1/16' },
    message: '--service-cidr: the CIDR 10.96.0.1/16 must begin at 10.96.0.0',
  },
  { settings: { serviceCidr: '10.244.128.0/20' }, message: 'must not overlap' },
  { settings: { clusterDomain: 'Cluster' }, message: '--cluster-domain: ' },
])('a cluster is not created with $settings, and nothing is written', async ({ settings, message }) => {
  await expect(open({ settings })).rejects.toThrow(message);
  await expect(open()).resolves.toMatchObject({ settings: { podCidr: '10.244.0.0/16' } });
});

test.each(['server.json', 'pki/ca.crt', 'pki/ca.key'])(
  'a damaged %s that cannot be repaired is named',
  async (name) => {
    await open();
    await writeFile(join(dataDir, name), '');
    await expect(open()).rejects.toThrow(`${join(dataDir, name)} is damaged`);
  },
);

test('a store of an earlier version shows its service network and the pod networks of its nodes', () => {
  const objects = {
    '/registry/nodes/n1': { spec: { podCIDR: '10.50.1.0/24' } },
    [storageKey(resources.serviceCidrs, { name: 'kubernetes' })]: { spec: { cidrs: ['10.60.0.0/16'] } },
  };
  const valuesIn = ({ from }: KeyRange) =>
    Object.entries(objects)
      .filter(([key]) => key.startsWith(from))
      .map(([key, object]) => ({ key, value: Buffer.from(JSON.stringify(object)) }) as unknown as KeyValue);
  expect(storedSettings(valuesIn)).toEqual({ settings: { serviceCidr: '10.60.0.0/16' }, nodeCidrs: ['10.50.1.0/24'] });
});
