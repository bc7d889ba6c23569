import { randomBytes } from 'node:crypto';
import { createWriteStream } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { verifySnapshot } from '@berth/store';
import { untilResult } from '@berth/testing';
import { afterAll, beforeAll, expect, test } from 'vitest';
import {
  type Answer,
  ApiClient,
  freePorts,
  inMemory,
  startTestServer,
  temporaryDirectory,
} from '../../../../test/support/control-plane/running-server.ts';
import { TestCluster } from '../../../../test/support/control-plane/test-cluster.ts';

// These tests run complete servers, with their own threads, on a machine that may be busy.

let directory: Awaited<ReturnType<typeof temporaryDirectory>>;
let cluster: TestCluster;
beforeAll(async () => {
  directory = await temporaryDirectory();
  cluster = await TestCluster.start(directory.path, ['--zone', 'east']);
});
afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
  await directory[Symbol.asyncDispose]();
});

interface Member {
  readonly name: string;
  readonly memberId: string;
  readonly role: string;
  readonly leader: boolean;
  readonly zone: string;
  readonly dataDir: string;
  readonly matchIndex?: number;
}

interface MemberList {
  readonly items: readonly Member[];
  readonly log: { readonly lastIndex: number; readonly quarantined: boolean };
}

const listOf = ({ body }: Answer): MemberList => body as unknown as MemberList;
/** Sorted by name, because the list is in join order. */
const named = (members: readonly { readonly name: string }[]): readonly string[] =>
  members.map(({ name }) => name).sort();
const voters = (answer: Answer): readonly string[] =>
  named(listOf(answer).items.filter(({ role }) => role === 'voter'));

async function members(admin: ApiClient, holds: (answer: Answer) => boolean): Promise<MemberList> {
  return listOf(await admin.until('/berth/v1/members', holds));
}

function leads(name: string): (answer: Answer) => boolean {
  return (answer) => listOf(answer).items.some((member) => member.leader && member.name === name);
}

test('members are listed with their role, zone and data directory, and the log position of the queried server', async () => {
  const admin = await cluster.admin('s1');
  const { items, log } = await members(
    admin,
    (answer) => voters(answer).length === 3 && listOf(answer).items.every(({ zone }) => zone !== ''),
  );
  expect(named(items)).toEqual(['s1', 's2', 's3']);
  for (const { dataDir, name, zone } of items) expect([dataDir, zone]).toEqual([`${directory.path}/${name}`, 'east']);
  expect(log.lastIndex).toBeGreaterThan(0);
  expect(log.quarantined).toBe(false);
});

test('leadership is transferred to the named member', async () => {
  const admin = await cluster.admin('s2');
  for (const heir of ['s3', 's1']) {
    const { body, status } = await admin.send(`/berth/v1/members/${heir}/transfer`, { method: 'POST' });
    expect(status, body.message).toBe(200);
    await members(admin, leads(heir));
  }
});

test('a voter becomes a learner and a voter again', async () => {
  const admin = await cluster.admin('s1');
  expect((await admin.send('/berth/v1/members/s3/demote', { method: 'POST' })).status).toBe(200);
  await members(admin, (answer) => voters(answer).join() === 's1,s2');
  // Promotion is rejected until the member is known to have caught up.
  await untilResult(
    () => admin.send('/berth/v1/members/s3/promote', { method: 'POST' }),
    ({ status }) => status !== 409,
  );
  await members(admin, (answer) => voters(answer).join() === 's1,s2,s3');
});

test.each([
  [
    '/berth/v1/members/s9/remove',
    404,
    expect.stringMatching(/^there is no member "s9": the members are s1, s\d, s\d$/),
  ],
  ['/berth/v1/members/s1/sing', 404, 'unknown member action "sing": the actions are promote, demote, remove, transfer'],
])('%s is rejected', async (path, code, message) => {
  const admin = await cluster.admin('s1');
  const { body, status } = await admin.send(path, { method: 'POST' });
  expect([status, body.message]).toEqual([code, message]);
});

test('no file on any server contains a Secret in plaintext, and every server can read it', async () => {
  const admin = await cluster.admin('s2');
  // Random, so that LevelDB's compression does not change it.
  const [secret = '', open = ''] = [randomBytes(64), randomBytes(64)].map((bytes) => bytes.toString('base64'));
  const path = '/api/v1/namespaces/default';
  const create = (resource: string, body: object) =>
    admin.send(`${path}/${resource}`, { method: 'POST', body: { metadata: { name: 'told' }, ...body } });
  expect((await create('secrets', { data: { secret } })).status).toBe(201);
  expect((await create('configmaps', { data: { open } })).status).toBe(201);
  for (const name of ['s1', 's2', 's3'])
    expect((await (await cluster.admin(name)).get(`${path}/secrets/told`)).body).toMatchObject({ data: { secret } });
  await admin.download('/berth/v1/snapshot', createWriteStream(`${directory.path}/told.snapshot`));
  const holding = async (text: string): Promise<readonly string[]> => {
    const files = await readdir(directory.path, { recursive: true, withFileTypes: true });
    const paths = files.filter((file) => file.isFile()).map((file) => join(file.parentPath, file.name));
    const held = await Promise.all(paths.map(async (file) => (await readFile(file)).includes(text)));
    return paths.filter((_, at) => held[at]);
  };
  await expect.poll(async () => (await holding(open)).length).toBeGreaterThan(3);
  expect(await holding(secret)).toEqual([]);
});

test('a snapshot from the API is complete and contains earlier writes', async () => {
  const admin = await cluster.admin('s2');
  const file = `${directory.path}/state.snapshot`;
  await admin.download('/berth/v1/snapshot', createWriteStream(file));
  const { keys, members: then, revision } = await verifySnapshot(file);
  expect(keys).toBeGreaterThan(3);
  expect(revision).toBeGreaterThan(3);
  expect(named(then)).toEqual(['s1', 's2', 's3']);
  const { body, status } = await admin.get('/berth/v1/snapshot?consistency=maybe');
  expect([status, body.message]).toEqual([400, 'consistency: must be "linearizable" or "local", got "maybe"']);
});

test('a change that would lose the quorum is rejected with the reason', async () => {
  const admin = await cluster.admin('s1');
  await admin.send('/berth/v1/members/s1/transfer', { method: 'POST' });
  await members(admin, leads('s1'));
  await cluster.stop('s3');
  const down = (answer: Answer): boolean =>
    listOf(answer).items.some((member) => member.name === 's3' && 'unreachable' in member);
  await members(admin, down);
  const { body, status } = await admin.send('/berth/v1/members/s2/remove', { method: 'POST' });
  expect([status, body.message]).toEqual([
    409,
    expect.stringMatching(
      /^remove s2: of the resulting voters .* cannot be reached .*, so the cluster would lose its quorum; .*; nothing was changed$/,
    ),
  ]);
});

test('a permanently lost member is removed, and the others continue', async () => {
  const admin = await cluster.admin('s1');
  expect((await admin.send('/berth/v1/members/s3/remove', { method: 'POST' })).status).toBe(200);
  const { items } = await members(admin, (answer) => voters(answer).join() === 's1,s2');
  expect(items).toHaveLength(2);
  const body = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'after' } };
  const path = '/api/v1/namespaces/default/configmaps';
  expect((await admin.send(path, { method: 'POST', body })).status).toBe(201);
});

test('a server that was removed while it was down reports that to clients', async () => {
  await using removed = await startTestServer({ ...cluster.member('s3'), flags: cluster.flags });
  const admin = await ApiClient.admin(removed);
  const { body, status } = await admin.until('/readyz', ({ body: text }) => String(text).includes('[-]member-of'));
  const message =
    /s3 \(127\.0\.0\.1:\d+\) was removed from the cluster: stop it; to add it again, empty its data directory/;
  expect(status).toBe(500);
  expect(body).toMatch(new RegExp(`^\\[-\\]member-of-cluster failed: ${message.source}`, 'm'));
  const servers = await admin.get('/berth/v1/servers');
  expect(servers.body).toMatchObject({ leader: '', reason: expect.stringMatching(message) });
});

test('a cluster with an external store reports that it has no members', async () => {
  await using other = await temporaryDirectory();
  const { openStore } = inMemory();
  await using server = await startTestServer({ name: 'm1', dataDir: other.path, ports: await freePorts(3), openStore });
  const admin = await ApiClient.admin(server);
  for (const path of ['/berth/v1/members', '/berth/v1/snapshot']) {
    const { body, status } = await admin.get(path);
    expect([status, body.message]).toEqual([
      501,
      expect.stringContaining('use etcdctl to manage members and snapshots'),
    ]);
  }
});
