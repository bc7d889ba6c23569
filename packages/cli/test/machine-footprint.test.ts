import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse } from 'yaml';
import { defaultTopology, planCluster } from '../src/dev/cluster-plan.ts';
import { devDirectory, emptyState, writeState } from '../src/dev/cluster-state.ts';
import { freeNetworks } from '../src/dev/free-networks.ts';
import { localKubeconfig } from '../src/dev/local-kubeconfig.ts';
import {
  expectNetworksFree,
  footprintOf,
  freeNumber,
  isolatedClusters,
  networksOf,
} from '../src/dev/machine-footprint.ts';

let directory: string;
const usual = { hosts: '10.89', podCidr: '10.244.0.0/16', serviceCidr: '10.96.0.0/16' };

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'berth-footprint-'));
});
afterAll(() => rm(directory, { recursive: true, force: true }));

test('a second cluster shares no name with the first, which keeps the default names', () => {
  const [first, second] = [footprintOf({ number: 0 }), footprintOf({ number: 1 })];
  expect(first).toEqual(footprintOf({}));
  expect(Object.values(first)).toContain('/run/berth-dev');
  for (const [what, name] of Object.entries(second))
    expect(name, what).not.toBe(Object.entries(first).find(([key]) => key === what)?.[1]);
});

test('a new cluster gets the lowest number that is free', () => {
  const numbered = (...numbers: number[]) => numbers.map((number) => ({ number, directory: '' }));
  expect(freeNumber([])).toBe(0);
  expect(freeNumber(numbered(0, 0, 1, 3))).toBe(2);
  expect(freeNumber(numbered(1))).toBe(0);
});

test('a new cluster does not reuse the number of an isolated cluster of which only the disks are visible', async () => {
  const [runs, disks] = [join(directory, 'run'), join(directory, 'lib')];
  await mkdir(join(runs, 'berth-dev1'), { recursive: true });
  await writeFile(join(runs, 'berth-dev1', 'owner'), '/srv/ann');
  for (const name of ['berth-dev', 'berth-dev1', 'berth']) await mkdir(join(disks, name), { recursive: true });
  const present = isolatedClusters(runs, disks);
  expect(present).toEqual([
    { number: 1, directory: '/srv/ann' },
    { number: 0, directory: '' },
  ]);
  expect(freeNumber(present)).toBe(2);
  expect(isolatedClusters(join(directory, 'none'), join(directory, 'none'))).toEqual([]);
});

test('a new cluster gets networks that no other cluster uses, including Service CIDRs', () => {
  writeState(devDirectory(directory), emptyState(planCluster(defaultTopology, usual)));
  const taken = networksOf([
    { number: 0, directory },
    { number: 1, directory: join(directory, 'gone') },
    { number: 2, directory: '' },
  ]);
  expect(freeNetworks(taken)).toEqual({ hosts: '10.90', podCidr: '10.245.0.0/16', serviceCidr: '10.97.0.0/16' });
});

test('a stopped cluster does not restart if another cluster has taken its networks', () => {
  const kept = planCluster(defaultTopology, usual);
  const free = { hosts: '10.90', podCidr: '10.245.0.0/16', serviceCidr: '10.97.0.0/16' };
  const beside = (networks: typeof usual) => () => {
    writeState(devDirectory(directory), emptyState(planCluster({ ...defaultTopology, isolated: true }, networks)));
    expectNetworksFree(kept, [{ number: 0, directory }]);
  };
  expect(beside(usual)).toThrow(`needs the network 10.89.0.0/16, which the local cluster in ${directory} now uses`);
  expect(beside({ ...free, serviceCidr: usual.serviceCidr })).toThrow('needs the network 10.96.0.0/16');
  expect(beside(free)).not.toThrow();
});

test('kubeconfigs of two clusters can be read together', () => {
  const text = `
apiVersion: v1
kind: Config
clusters: [{ name: berth, cluster: { server: 'https://10.89.1.11:6443', certificate-authority-data: Y2E= } }]
users: [{ name: admin, user: { client-key-data: a2V5 } }]
contexts: [{ name: admin@berth, context: { cluster: berth, user: admin } }]
current-context: admin@berth
`;
  const first = parse(localKubeconfig(text, { name: 'berth', server: 'https://127.0.0.1:6443' }));
  const second = parse(localKubeconfig(text, { name: 'berth1', server: 'https://127.0.0.1:7443' }));
  expect(first).toEqual({
    ...parse(text),
    clusters: [{ name: 'berth', cluster: { server: 'https://127.0.0.1:6443', 'certificate-authority-data': 'Y2E=' } }],
  });
  expect(second).toMatchObject({
    clusters: [{ name: 'berth1', cluster: { server: 'https://127.0.0.1:7443', 'certificate-authority-data': 'Y2E=' } }],
    users: [{ name: 'admin-berth1', user: { 'client-key-data': 'a2V5' } }],
    contexts: [{ name: 'admin-berth1@berth1', context: { cluster: 'berth1', user: 'admin-berth1' } }],
    'current-context': 'admin-berth1@berth1',
  });
});
