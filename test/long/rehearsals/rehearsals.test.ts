// Requires: root, docker, busybox, kubectl, ip, nft, iptables, conntrack, haproxy, rsync, postgres, pg_amcheck, mariadbd, sqlite3

// Rehearses good and bad releases of a shop, which must not notice. The tests run in order.

import { once } from 'node:events';
import { mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { request } from 'node:http';
import { type AddressInfo, createServer as createMailServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { EndpointSlice, Pod } from '@berth/api';
import { afterAll, expect, test } from 'vitest';
import { suiteWithCluster } from '../../system/support/cluster-suite.ts';
import { attempt, root } from '../../system/support/command.ts';
import { until } from '../../system/support/waiting.ts';
import { buildProgramsImage, removeProgramsImage } from './shop-images.ts';
import { badReleases, type Change, firstRelease, goodReleases, host, shopFile } from './shop-releases.ts';

const directory = await mkdtemp(join(tmpdir(), 'berth-rehearsals-'));
const file = join(directory, 'compose.yaml');
const cluster = suiteWithCluster(async (each) => {
  await buildProgramsImage();
  await each.dev('up', '--dcs', '1', '--servers', '1', '--nodes', '1', '--port', '0');
});
let mails = 0;
const mailServer = createMailServer((socket) => {
  mails += 1;
  socket.destroy();
});
const mail = { host: '', port: 0 };
afterAll(async () => {
  mailServer.close();
  await Promise.all([rm(directory, { recursive: true, force: true }), removeProgramsImage()]);
});

async function stack(command: string, change: Change | undefined, ...flags: readonly string[]) {
  if (change !== undefined) await writeFile(file, JSON.stringify(shopFile(change, mail)));
  const args = ['stack', command, 'shop', ...(change ? ['-c', file] : []), ...flags];
  const merged = ['-c', 'exec "$0" "$@" 2>&1', join(root, 'berth'), ...args];
  const { code, stdout: output } = await attempt('sh', merged, { env: cluster.environment, timeoutMs: 300_000 });
  return { code, output };
}

async function list<T>(...args: readonly string[]): Promise<readonly T[]> {
  return JSON.parse(await cluster.kubectl.run('get', ...args, '-o', 'json')).items;
}

async function get(path: string): Promise<string> {
  const slice = (await list<EndpointSlice>('endpointslices', '-n', 'kube-system')).find(({ metadata }) =>
    metadata.name?.endsWith('-80'),
  );
  const proxy = { host: slice?.endpoints?.[0]?.addresses[0], port: slice?.ports?.[0]?.port };
  const [response] = await once(request({ ...proxy, path, headers: { host }, agent: false }).end(), 'response');
  return `${response.statusCode} ${(await text(response)).trim()}`;
}

const inService = async (service: string, script: string): Promise<string> =>
  (await cluster.berth('stack', 'exec', 'shop', service, 'sh', '-ec', script)).trim();

/** Its pods, a page, and the data of all three databases. */
async function production(): Promise<readonly unknown[]> {
  const pods = await list<Pod>('pods', '-n', 'shop');
  return await Promise.all([
    pods.map(({ metadata, status }) => [metadata.uid, status?.containerStatuses?.[0]?.restartCount]),
    get('/cgi-bin/orders'),
    inService(
      'db',
      `cat $PGDATA/PG_VERSION; psql -Atc 'select count(*), (select count(*) from coupons) from order_items'`,
    ),
    inService('blog', 'mariadb -Ne "select * from blog.posts"'),
    attempt('sqlite3', [join(directory, 'files/stats.db'), '.dump']),
  ]);
}

const volumes = async (): Promise<readonly string[]> =>
  (await readdir(join(cluster.directory, 'data/node-1/volumes'))).filter((name) => /^(?:pvc|\.snapshot)-/.test(name));

async function untilNoCopy(): Promise<void> {
  await until({
    what: 'the copies have left nothing',
    withinMs: 120_000,
    poll: async () => [
      (await cluster.kubectl.run('get', 'namespaces', '-o', 'name')).match(/copy-\w+/g),
      await volumes(),
    ],
    condition: (found) => JSON.stringify(found) === JSON.stringify([null, ownVolumes]),
  });
}

let before: readonly unknown[];
let ownVolumes: readonly string[];

test('the shop serves, and has a usual page', async () => {
  const [node] = await list<{ status: { addresses: readonly { address: string }[] } }>('nodes');
  mail.host = node?.status.addresses[0]?.address ?? '';
  await once(mailServer.listen(0, mail.host), 'listening');
  mail.port = (mailServer.address() as AddressInfo).port;
  await mkdir(join(directory, 'files'));
  for (const change of [firstRelease, {}]) {
    const { code, output } = await stack('deploy', change);
    expect(code, output).toBe(0);
  }
  await until({
    what: 'the page is known',
    withinMs: 60_000,
    poll: async () => (await get('/cgi-bin/orders')) && (await stack('requests', undefined, '--pages')).output,
    condition: (output) => output.includes('/cgi-bin/orders'),
  });
  [before, ownVolumes] = await Promise.all([production(), volumes()]);
  expect(before[1]).toBe('200 50000');
});

test.each([
  ...badReleases.map((each) => ({ ...each, code: 1 })),
  ...goodReleases.map((each) => ({ ...each, code: 0 })),
])(
  '$title gives the exit code $code, and production is unaffected',
  async ({ code: expected, flags = [], says, ...change }) => {
    const beginMs = performance.now();
    const { code, output } = await stack('rehearse', change, ...flags);
    process.stdout.write(`${change.title}, ${Math.round((performance.now() - beginMs) / 1_000)} s:\n${output}\n`);
    expect(output).toMatch(says);
    expect(code).toBe(expected);
    expect(await production()).toEqual(before);
  },
);

test('a copy whose queue is full of mail sends none, and the report names the server', async () => {
  const { code, output } = await stack('rehearse', {
    postgres: "insert into outgoing_mail select 'hello' from orders",
  });
  expect(output).toContain(`refused      worker to ${mail.host}:${mail.port}`);
  expect([code, mails]).toEqual([0, 0]);
});

test('a database outside the stack is not rehearsed', async () => {
  const command = ['sh', '-c', 'psql -h db.example.test -c select || true'];
  const { code, output } = await stack('deploy', { services: { migrate: { command } } }, '--rehearse');
  expect(output).toContain('Not rehearsed: migrate tried to reach db.example.test:5432');
  expect(code).toBe(6);
  expect(await production()).toEqual(before);
});

test('a failed copy is kept for logs and exec, and leaves nothing when it is removed', async () => {
  const { output } = await stack('rehearse', { postgres: 'truncate order_items' }, '--keep');
  const [, name = ''] = /--copy ([\w-]+)/.exec(output) ?? [];
  const count = ['db', 'psql', '-Atc', 'select count(*) from order_items'];
  expect(await cluster.berth('stack', 'exec', '--copy', name, 'shop', ...count)).toBe('0\n');
  expect((await stack('logs', undefined, '--copy', name, 'db')).output).toContain('ready to accept connections');
  expect((await cluster.attemptBerth(['status'])).stdout).not.toContain('copy-');
  expect((await stack('rm', undefined, '--copy', name)).code).toBe(0);
  await untilNoCopy();
  expect(await production()).toEqual(before);
});

test('with the stored setting, a deploy needs a pass, and a rollback warns of the earlier code', async () => {
  await cluster.berth('stack', 'env', 'use', 'shop', '--rehearse');
  const renamed = { postgres: 'alter table orders rename to purchases' };
  expect((await stack('deploy', renamed)).code).toBe(1);
  expect(await production()).toEqual(before);
  const { code, output } = await stack('deploy', { ...renamed, orders: 'select count(*) from purchases' });
  expect(code, output).toBe(0);
  expect(await get('/cgi-bin/orders')).toBe('200 5000');
  expect((await stack('history', undefined)).output).toMatch(/^3 +served.*passed, earlier code fails$/m);
  expect((await stack('rollback', undefined, '--dry-run')).output).toContain(
    'the earlier code failed on the migrated data',
  );
  await untilNoCopy();
});

test('production does send its mail, so the server would have noticed a copy', async () => {
  await inService('db', `psql -c "insert into outgoing_mail values ('hello')"`);
  await until({ what: 'the mail arrives', withinMs: 30_000, poll: () => mails, condition: (count) => count > 0 });
  expect(mails).toBeGreaterThan(0);
});
