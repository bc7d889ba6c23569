// Requires: root, docker, busybox, kubectl, ip, nft, iptables, conntrack, haproxy, rsync, mkfs.xfs, postgres, pg_amcheck, mariadbd, sqlite3

// Applies the rarer interventions in containers to two databases, while they write and all CPUs are saturated. The tests
// run in order.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Pod } from '@berth/api';
import { expect, test } from 'vitest';
import { root, run } from '../../system/support/command.ts';
import { until } from '../../system/support/waiting.ts';
import { programsImage as image } from '../rehearsals/shop-images.ts';
import { fileOf, type LoadedDatabase, loadedDatabases } from './loaded-databases.ts';
import { forEach, SaturatedDatabases, withinMs } from './saturated-suite.ts';

/** A conversion and a move wait for steady services, so this check passes. */
function steadyFile(database: LoadedDatabase, more: object = {}): object {
  const service = {
    ...database.service,
    healthcheck: { test: ['CMD', ...database.query, 'select 1'], interval: '2s', timeout: '30s', start_period: '5m' },
    ...{ cpus: 1, mem_limit: '1g' },
    ...{ post_start: [{ command: 'touch /tmp/started' }], pre_stop: [{ command: 'sleep 2' }] },
  };
  const file = fileOf({ ...database, service }, more);
  // The nodes of a local cluster share the client's directory, so it keeps no stack from moving.
  const client = { ...file.services.client, 'x-berth-pin': false, 'x-berth-backup': { '/client': false } };
  return { ...file, services: { ...file.services, client } };
}

const databases = new SaturatedDatabases({ flags: ['--dcs', '2', '--nodes', '1'], fileOf: steadyFile });
const { cluster } = databases;
const berth = (...args: readonly string[]) =>
  run(join(root, 'berth'), args, { env: cluster.environment, timeoutMs: withinMs });
const [postgres = expect.unreachable()] = loadedDatabases;
const expectUndisturbed = () => forEach((database) => databases.expectUndisturbed(database));
const expectIntact = () => forEach((database) => databases.expectIntact(database));
const eventually = <T>(what: string, poll: () => Promise<T> | T, condition: (value: T) => boolean = () => true) =>
  until({ what, withinMs, poll, condition });
const startAgent = () => eventually('the agent starts', () => cluster.start('node-1'));
const runOf = async (database: LoadedDatabase) =>
  (await databases.podOf(database)).status?.containerStatuses?.[0]?.state?.running?.startedAt;

async function untilRestarted(before: readonly (string | undefined)[]): Promise<void> {
  const isNew = (runs: typeof before) => runs.every((each, at) => each !== undefined && each !== before[at]);
  await eventually('the databases run again', () => forEach(runOf), isNew);
}

test('a script of another service cannot start a second server, and can still read the files', async () => {
  await expectUndisturbed();
  // PostgreSQL takes a lock file for stale if it names the parent of the new server, here process 1.
  const script = `cat $$PGDATA/PG_VERSION >/var/lib/postgresql/version; echo 'exec postgres -k /tmp' >/tmp/start
    sh /tmp/start; echo "version $$(cat /var/lib/postgresql/version)"; exec sleep 100000`;
  const tools = { image, user: '999', stop_grace_period: '1s', restart: 'always', command: ['sh', '-c', script] };
  const file = steadyFile(postgres, { tools: { ...tools, volumes: ['data:/var/lib/postgresql'] } });
  await berth('stack', 'deploy', 'postgres', '-c', databases.write(postgres, file));
  const poll = () => cluster.berth('stack', 'logs', 'postgres', 'tools');
  const log = await eventually('the script has ended', poll, (text) => /version \d+/.test(text));
  expect(log).toMatch(/postmaster\.pid.*Read-only file system/);
  await expectUndisturbed();
  await berth('stack', 'deploy', 'postgres', '-c', databases.write(postgres, steadyFile(postgres)));
});

test('a resize throttles a database, but sets no memory limit below its usage', async () => {
  await forEach(async (database) => {
    const { name = '' } = (await databases.podOf(database)).metadata;
    const resize = (limits: object) => {
      const patch = { spec: { containers: [{ name: 'db', resources: { limits } }] } };
      const flags = ['--subresource', 'resize', '--patch', JSON.stringify(patch)];
      return cluster.kubectl.in(database.stack).run('patch', 'pod', name, ...flags);
    };
    const untilStatus = (what: string, pattern: RegExp) =>
      eventually(
        what,
        () => databases.podOf(database),
        ({ status }) => pattern.test(JSON.stringify(status)),
      );
    await resize({ cpu: '200m' });
    await untilStatus('the CPU limit applies', /"cpu":"200m"/);
    await resize({ memory: '8Mi' });
    await untilStatus(
      'the memory limit is refused',
      /"type":"PodResizeInProgress"[^}]*"reason":"Error"|"reason":"Error"[^}]*"type":"PodResizeInProgress"/,
    );
    await databases.expectUndisturbed(database);
    await resize({ cpu: '1', memory: '1Gi' });
  });
});

test('a throttled copy runs beside production without disturbing it', async () => {
  const file = databases.write(postgres, steadyFile(postgres));
  await berth('stack', 'rehearse', 'postgres', 'db', '-c', file);
  await expectUndisturbed();
});

test('a node without free memory evicts other pods, but no database', async () => {
  const { pid } = await cluster.host('node-1');
  const [program = '', ...args] = readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0').slice(0, -1);
  const before = await forEach(runOf);
  await cluster.killProcess('node-1');
  {
    using agent = spawn(program, [...args, '--eviction-memory-available', '900Gi'], {
      stdio: ['ignore', 'ignore', 'inherit'],
    });
    const poll = () => cluster.kubectl.json<{ items: Pod[] }>('get', 'pods', '--all-namespaces');
    const evicted = ({ items }: { items: Pod[] }) => items.filter(({ status }) => status?.reason === 'Evicted');
    const pods = evicted(await eventually('both clients are evicted', poll, (list) => evicted(list).length >= 2));
    expect(pods.map(({ metadata }) => metadata.labels?.['berth.dev/service'])).not.toContain('db');
    agent.kill('SIGTERM');
    await once(agent, 'exit');
  }
  await startAgent();
  await expectIntact();
  expect(await forEach(runOf)).toEqual(before);
});

test('a shutdown of the node stops each database cleanly, with its hooks', async () => {
  const [before, { pid = expect.unreachable() }] = [await forEach(runOf), await cluster.host('node-1')];
  process.kill(pid, 'SIGPWR');
  await eventually(
    'the agent has ended',
    () => existsSync(`/proc/${pid}/fd/0`),
    (isThere) => !isThere,
  );
  await startAgent();
  await untilRestarted(before);
  await expectIntact();
  await forEach(({ stack }) => cluster.berth('stack', 'exec', '-T', stack, 'db', 'ls', '/tmp/started'));
});

test('a conversion of the volume file system stops each database cleanly', async () => {
  const before = await forEach(runOf);
  await berth('node', 'storage', 'node-1', '--loop-file', '--yes');
  await untilRestarted(before);
  await expectIntact();
});

test('a move stops each database cleanly, and loses no row', async () => {
  await cluster.kubectl.run('uncordon', 'node-2');
  await forEach(({ stack }) => berth('stack', 'move', stack, '--to', 'node-2'));
  await expectIntact();
  expect(await forEach(async (each) => (await databases.podOf(each)).spec.nodeName)).toEqual(['node-2', 'node-2']);
});

test('a failover starts each database on its standby copy, and the returning node kills the old one', async () => {
  const rows = new Map(loadedDatabases.map((database) => [database, databases.acknowledged(database)]));
  // The command exits with 1, because the client's directory gets no copy.
  const protect = async ({ stack }: LoadedDatabase) => (await cluster.attemptBerth(['stack', 'protect', stack])).stdout;
  const hasCopy = (text: string): boolean => /data +standby copy on node-1/.test(text);
  await forEach((database) => eventually('the standby copy is complete', () => protect(database), hasCopy));
  await expectIntact();
  const old = await forEach(async (each) => (await databases.podOf(each)).status?.containerStatuses?.[0]?.containerID);
  await cluster.killProcess('node-2');
  await cluster.kubectl.run('wait', '--for=condition=Ready=Unknown', 'node/node-2', '--timeout=300s');
  for (const { stack } of loadedDatabases) await berth('stack', 'failover', stack, '--yes');
  await eventually('the agent starts', () => cluster.start('node-2'));
  const isGone = (ids: string) => old.every((id = '') => !ids.includes(id.replace('docker://', '')));
  await eventually('the old databases are gone', () => run('docker', ['ps', '--quiet', '--no-trunc']), isGone);
  await forEach(async (database) => {
    await databases.untilWriting(database);
    await databases.expectStored(database, rows.get(database) ?? []);
  });
});
