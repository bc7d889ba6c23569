import { existsSync } from 'node:fs';
import { cp, mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { eventually } from '@berth/testing';
import { realWorld } from '@berth/world';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { ApiClient } from '../src/client/api-client.ts';
import { readMembers } from '../src/client/members.ts';
import { addMember, changeMember, listMembers } from '../src/commands/member.ts';
import { lookForSurvivors, recover } from '../src/commands/recover.ts';
import { inspect, restore, save, verify } from '../src/commands/snapshot.ts';
import { recordingTerminal } from './cluster-fixture.ts';
import { EmbeddedServers } from './embedded-servers.ts';

// Complete servers with their own threads. The tests form one scenario and depend on their order.

let servers: EmbeddedServers;
beforeAll(async () => {
  servers = await EmbeddedServers.open();
  await (await servers.start('s1')).ready();
});
afterAll(async () => {
  await servers[Symbol.asyncDispose]();
});

const configMaps = '/api/v1/namespaces/default/configmaps';
const secrets = '/api/v1/namespaces/default/secrets';

async function put(client: ApiClient, name: string): Promise<void> {
  await eventually(async () => client.json({ method: 'POST', path: configMaps, body: { metadata: { name } } }));
}

async function untilVoters(client: ApiClient, count: number): Promise<void> {
  await eventually(async () => {
    const { items } = await readMembers(client);
    expect(items.filter(({ role }) => role === 'voter')).toHaveLength(count);
  });
}

test('member add prints the start command, and the new member becomes a voter automatically', async () => {
  using client = servers.client('s1');
  const terminal = recordingTerminal();
  await addMember(client, terminal, 's2', 600);
  const { out, err } = terminal.take();
  expect(out).toEqual([
    expect.stringMatching(/^berth server --name s2 --join https:\/\/127\.0\.0\.1:\d+ --token berth1\./),
  ]);
  expect(err).toEqual([expect.stringContaining('It starts as a learner and becomes a voter')]);
  const flags = (out[0] ?? '').split(' ').slice(4);
  await (await servers.start('s2', flags)).ready();
  await untilVoters(client, 2);
  await expect(addMember(client, terminal, 's2')).rejects.toThrow('member s2 already exists (127.0.0.1:');
});

test('member list shows roles, zones and replication lag', async () => {
  using client = servers.client('s1');
  const terminal = recordingTerminal();
  await listMembers(client, terminal);
  const { out } = terminal.take();
  expect(out[0]).toMatch(/^MEMBER +ID +ROLE +ZONE +ADDRESS +BEHIND +STATE$/);
  expect(out[1]).toMatch(/^s1 +1 +leader +127\.0\.0\.1:\d+ +connected$/);
  expect(out[2]).toMatch(/^s2 +2 +voter +127\.0\.0\.1:\d+ +(-|\d+ entries)? +connected$/);
});

test('members change roles, and invalid changes are rejected with a message', async () => {
  using client = servers.client('s1');
  const terminal = recordingTerminal();
  await changeMember(client, terminal, 'transfer', 's2');
  expect(terminal.take().out).toEqual(['s2 is now the leader']);
  await eventually(() => changeMember(client, terminal, 'transfer', 's1'));
  await expect(changeMember(client, terminal, 'demote', 's7')).rejects.toThrow('there is no member "s7"');
});

test('a snapshot is saved, inspected and verified, and a corrupt one is detected', async () => {
  using client = servers.client('s1');
  await put(client, 'kept');
  await client.json({
    method: 'POST',
    path: secrets,
    body: { metadata: { name: 'db' }, stringData: { word: 'open' } },
  });
  const terminal = recordingTerminal();
  const file = join(servers.directory, 'a.snapshot');
  await save(client, terminal, file, 'linearizable');
  const saved = terminal.take().out;
  expect(saved.join('\n')).toMatch(
    /File: .*\nSize: .*\nCluster: .*\nRevision: +\d+, history from \d+\n.*\nKeys: .*\nLog: .*\nMembers: +s1, s2/,
  );
  await inspect(terminal, file);
  expect(terminal.take().out).toEqual(saved);
  await verify(terminal, file);
  expect(terminal.take().out.at(-1)).toBe('valid: all records and the state hash were verified');
  await writeFile(join(servers.directory, 'b.snapshot'), 'not a snapshot');
  await expect(verify(terminal, join(servers.directory, 'b.snapshot'))).rejects.toThrow(/snapshot/);
});

test('a snapshot is restored as a single-server cluster that existing clients still trust', async () => {
  const terminal = recordingTerminal();
  const dataDir = servers.dataDir('s3');
  await mkdir(join(dataDir, 'pki'), { recursive: true });
  for (const name of ['ca.crt', 'ca.key', 'secret-keys.json'])
    await cp(join(servers.dataDir('s1'), 'pki', name), join(dataDir, 'pki', name));
  await restore(terminal, realWorld, join(servers.directory, 'a.snapshot'), { dataDir, name: 's3' });
  expect(terminal.take().out).toEqual([
    expect.stringMatching(/^restored at revision \d+; start it: berth server --name s3 --data-dir /),
  ]);
  await expect(restore(terminal, realWorld, join(servers.directory, 'a.snapshot'), { dataDir })).rejects.toThrow(
    'already contains a store',
  );
  const server = await servers.start('s3');
  await server.ready();
  using old = servers.client('s1');
  const client = old.at(server.url);
  expect(await client.json({ path: `${configMaps}/kept` })).toMatchObject({ metadata: { name: 'kept' } });
  expect(await client.json({ path: `${secrets}/db` })).toMatchObject({ data: { word: 'b3Blbg==' } });
  expect((await readMembers(client)).items.map(({ name }) => name)).toEqual(['s3']);
  await servers.stop('s3');
});

test('a restore without the Secret encryption key reports the missing key, and can discard the Secrets', async () => {
  const terminal = recordingTerminal();
  const dataDir = servers.dataDir('s3');
  await rm(join(dataDir, 'pki', 'secret-keys.json'));
  const snapshot = join(servers.directory, 'a.snapshot');
  await restore(terminal, realWorld, snapshot, { dataDir, replace: true });
  expect(terminal.take().out.at(-1)).toMatch(
    /^the Secrets in the snapshot are encrypted with key [0-9a-f]{16}, .*: copy secret-keys\.json from the old cluster to .*pki, or restore again with --replace --without-secrets/,
  );
  await restore(terminal, realWorld, snapshot, { dataDir, replace: true, withoutSecrets: true });
  const server = await servers.start('s3');
  await server.ready();
  using old = servers.client('s1');
  const client = old.at(server.url);
  const { data, metadata } = await client.json<{ data?: object; metadata: { annotations: object } }>({
    path: `${secrets}/db`,
  });
  expect([data, Object.keys(metadata.annotations)]).toEqual([undefined, ['berth.dev/lost']]);
  await client.json({
    method: 'PATCH',
    path: `${secrets}/db`,
    contentType: 'application/merge-patch+json',
    body: { stringData: { word: 'new' } },
  });
  expect(await client.json({ path: `${secrets}/db` })).toMatchObject({ data: { word: 'bmV3' } });
  await servers.stop('s3');
});

test('restore --replace sets the old store aside', async () => {
  const terminal = recordingTerminal();
  const dataDir = servers.dataDir('s3');
  await restore(terminal, realWorld, join(servers.directory, 'a.snapshot'), { dataDir, replace: true });
  const aside = (terminal.take().out[0] ?? '').replace('the old store was moved to ', '');
  expect(existsSync(aside)).toBe(true);
});

test('without a quorum, recover queries the running servers, prints the steps and changes nothing', async () => {
  using client = servers.client('s1');
  const terminal = recordingTerminal();
  expect(await lookForSurvivors(client, terminal)).toBe(0);
  expect(terminal.take().out.at(-1)).toBe('The cluster has a leader, so no recovery is needed.');
  await servers.stop('s2');
  await eventually(async () => {
    expect((await readMembers(client)).items.some(({ leader }) => leader)).toBe(false);
  });
  expect(await lookForSurvivors(client, terminal)).toBe(0);
  const text = terminal.take().out.join('\n');
  expect(text).toMatch(/SERVER +STATE +LAST ENTRY +COMMITTED +DATA DIRECTORY/);
  expect(text).toMatch(/s1 +running +\d+ of term \d+/);
  expect(text).toMatch(/s2 +unreachable/);
  expect(text).toContain('1 of 2 servers respond; 2 voters are needed for a quorum.');
  expect(text).toContain(`On the machine of s1, run: berth recover --data-dir ${servers.dataDir('s1')}`);
});

test('a running server cannot be recovered, and nothing happens without confirmation', async () => {
  const terminal = recordingTerminal();
  const flags = { dataDir: [servers.dataDir('s1')] };
  await expect(recover(terminal, realWorld, { ...flags, yes: true })).rejects.toThrow(
    'another process uses the data directory',
  );
  await servers.stop('s1');
  await expect(recover(terminal, realWorld, flags)).rejects.toThrow('nothing was changed: pass --yes');
});

test('recover makes the most up-to-date survivor a single-server cluster with all acknowledged writes', async () => {
  const terminal = recordingTerminal();
  const dataDir = [servers.dataDir('s2'), servers.dataDir('s1')];
  expect(await recover(terminal, realWorld, { dataDir, yes: true })).toBe(0);
  const { out } = terminal.take();
  expect(out.join('\n')).toMatch(
    /s1 will become the only member of its cluster|s2 will become the only member of its cluster/,
  );
  const survivor = out.join('\n').includes(`${servers.dataDir('s1')} will become`) ? 's1' : 's2';
  const server = await servers.start(survivor);
  await server.ready();
  using client = servers.client(survivor);
  expect(await client.json({ path: `${configMaps}/kept` })).toMatchObject({ metadata: { name: 'kept' } });
  await put(client, 'after');
  expect((await readMembers(client)).items.map(({ name }) => name)).toEqual([survivor]);
});
