import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { adminKubeconfigPath } from '@berth/control-plane';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { defaultTopology, planCluster } from '../src/dev/cluster-plan.ts';
import {
  type ClusterState,
  type DevDirectory,
  devDirectory,
  emptyState,
  expectEmptyDirectories,
  isComplete,
  isRunning,
  readState,
  removeState,
  writeState,
} from '../src/dev/cluster-state.ts';
import { adminKubeconfig, isMember } from '../src/dev/data-directory.ts';
import { processArguments } from '../src/dev/process-arguments.ts';
import { processOf } from '../src/machine/launched-process.ts';

const networks = { hosts: '10.89', podCidr: '10.244.0.0/16', serviceCidr: '10.96.0.0/16' };
const plan = planCluster({ ...defaultTopology, servers: 1, dataCenters: 1, nodesPerDataCenter: 1 }, networks);
const living = processOf(process.pid);
const dead = living === undefined ? undefined : { ...living, startTicks: 1 };
if (living === undefined || dead === undefined) throw new Error('this process has no entry in /proc');

let directory: DevDirectory;
beforeEach(async () => {
  directory = devDirectory(join(await mkdtemp(join(tmpdir(), 'berth-state-')), 'dev'));
});
afterEach(() => rm(join(directory.path, '..'), { recursive: true, force: true }));

test('the state is undefined at first and is read back after a write', () => {
  expect(readState(directory)).toBeUndefined();
  const state = { ...emptyState(plan), processes: { 'node-1': living } };
  writeState(directory, state);
  expect(readState(directory)).toEqual(state);
});

test('a corrupt file or one from another version is rejected with its path', () => {
  writeState(directory, emptyState(plan));
  writeFileSync(join(directory.path, 'cluster.json'), '{"version": 2}');
  expect(() => readState(directory)).toThrow(`${directory.path}/cluster.json was written by another version`);
  writeFileSync(join(directory.path, 'cluster.json'), '{"ver');
  expect(() => readState(directory)).toThrow(`${directory.path}/cluster.json is corrupt`);
});

test('removing leaves nothing; keeping data leaves data and plan', () => {
  const state: ClusterState = { ...emptyState(plan), processes: { 'node-1': dead }, demoUrl: 'http://a/' };
  writeState(directory, state);
  for (const file of [directory.kubeconfig, directory.logOf('node-1'), directory.tokenOf('agent')])
    writeFileSync(file, 'x');
  mkdirSync(directory.dataOf('node-1'));
  removeState(directory, { keepData: true });
  expect(readState(directory)).toEqual(emptyState(plan));
  expect(readdirSync(directory.path).sort()).toEqual(['cluster.json', 'data', 'logs']);
  expect(readdirSync(join(directory.path, 'logs'))).toEqual([]);
  expect(existsSync(directory.dataOf('node-1'))).toBe(true);
  removeState(directory, { keepData: false });
  expect(existsSync(directory.path)).toBe(false);
});

test("the user's files in the directory are kept, and a new cluster is rejected if it would delete them", () => {
  mkdirSync(join(directory.path, 'data'), { recursive: true });
  expect(() => expectEmptyDirectories(directory)).not.toThrow();
  writeState(directory, emptyState(plan));
  const own = join(directory.path, 'notes.txt');
  writeFileSync(own, 'mine');
  for (const keepData of [true, false]) {
    removeState(directory, { keepData });
    expect(readFileSync(own, 'utf8')).toBe('mine');
  }
  expect(readdirSync(directory.path)).toEqual(['notes.txt']);
  mkdirSync(join(directory.path, 'data'));
  writeFileSync(join(directory.path, 'data/photos'), '');
  expect(() => expectEmptyDirectories(directory)).toThrow(
    `${directory.path}/data contains files that do not belong to a local cluster`,
  );
});

test('a cluster is complete only if all its processes are running, including the API proxy', () => {
  const complete: ClusterState = {
    ...emptyState(plan),
    frontDoor: { port: 6443, process: living },
    processes: { 'server-1': living, 'node-1': living },
  };
  expect([isComplete(complete), isRunning(complete)]).toEqual([true, true]);
  const oneDead = { ...complete, processes: { ...complete.processes, 'node-1': dead } };
  expect([isComplete(oneDead), isRunning(oneDead)]).toEqual([false, true]);
  const shut = { ...complete, frontDoor: { port: 6443, process: dead } };
  expect([isComplete(shut), isRunning(shut)]).toEqual([false, true]);
  expect([isComplete(emptyState(plan)), isRunning(emptyState(plan))]).toEqual([false, false]);
});

test('a host is a member only once the last file of the join is written', () => {
  const dataDir = directory.dataOf('server-1');
  mkdirSync(join(dataDir, 'identity'), { recursive: true });
  expect([isMember('server', dataDir), isMember('node', dataDir)]).toEqual([false, false]);
  writeFileSync(join(dataDir, 'server.json'), '{}');
  writeFileSync(join(dataDir, 'identity/identity.json'), '{}');
  expect([isMember('server', dataDir), isMember('node', dataDir)]).toEqual([true, true]);
});

test('the admin kubeconfig path matches the one that the server writes', () => {
  expect(adminKubeconfig('/data')).toBe(adminKubeconfigPath('/data'));
});

test('tokens are passed in files, never on the command line', () => {
  const [server, node] = plan.hosts;
  if (server === undefined || node === undefined) throw new Error('expected a plan with two hosts');
  const files = { dataDir: '/data', engineSocket: '/var/run/docker.sock' };
  const joining = { tokenFile: '/dev/server.token', urls: ['https://10.89.1.11:6443'] };
  expect(processArguments(plan, server, files, joining).join(' ')).toBe(
    'server --name server-1 --data-dir /data --listen 10.89.1.11:6443 --gateway-listen 10.89.1.11:6444 --peer-listen 10.89.1.11:6445 --advertise-address 10.89.1.11 --region local --zone dc-1 --pod-cidr 10.244.0.0/16 --service-cidr 10.96.0.0/16 --join https://10.89.1.11:6443 --token-file /dev/server.token',
  );
  expect(processArguments(plan, node, files, undefined).join(' ')).toBe(
    'agent --name node-1 --data-dir /data --node-ip 10.89.1.101 --region local --zone dc-1 --engine-socket /var/run/docker.sock --kubelet-dir /data/kubelet --image-gc-high-threshold 100 --server https://10.89.1.11:6443',
  );
  expect(processArguments(plan, node, { ...files, kubeletDir: '/own' }, undefined).join(' ')).toContain(
    '--kubelet-dir /own ',
  );
});
