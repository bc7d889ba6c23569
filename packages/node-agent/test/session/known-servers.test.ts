import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { realWorld, type World } from '@berth/world';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { IdentityFiles, type KnownServer, type ServerList } from '../../src/identity/node-identity.ts';
import { silentLog } from '../../src/logging/log.ts';
import { KnownServers } from '../../src/session/known-servers.ts';
import { ServerDiscovery } from '../../src/session/server-discovery.ts';
import { ServerRotation } from '../../src/session/server-rotation.ts';

let directory = '';
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'berth-servers-'));
});
afterEach(() => rmSync(directory, { recursive: true }));

function servers(...names: readonly string[]): readonly KnownServer[] {
  return names.map((name) => ({ name, apiAddress: `${name}:6443`, gatewayAddress: `${name}:6444` }));
}

function names({ current, former }: ServerList): readonly (readonly string[])[] {
  return [current, former].map((list) => list.map(({ name }) => name));
}

function open(joined: readonly KnownServer[]): Promise<KnownServers> {
  return KnownServers.open(new IdentityFiles(directory), joined, silentLog);
}

test('the current and former servers survive a restart', async () => {
  {
    await using knownServers = await open(servers('a'));
    knownServers.learn(servers('a', 'b', 'c'));
    knownServers.learn(servers('b', 'd'));
  }
  await using knownServers = await open(servers('a'));
  expect(names(knownServers.list)).toEqual([
    ['b', 'd'],
    ['a', 'c'],
  ]);
  expect(statSync(join(directory, 'identity/servers.json')).mode & 0o777).toBe(0o600);
});

test('an empty list is ignored, and an unchanged list is not written again', async () => {
  await using knownServers = await open(servers('a', 'b'));
  knownServers.learn([]);
  knownServers.learn(servers('a', 'b'));
  expect(names(knownServers.list)).toEqual([['a', 'b'], []]);
  await knownServers[Symbol.asyncDispose]();
  expect(() => readFileSync(join(directory, 'identity/servers.json'))).toThrow('ENOENT');
});

test('a damaged file falls back to the list from joining', async () => {
  {
    await using knownServers = await open(servers('a'));
    knownServers.learn(servers('b'));
  }
  writeFileSync(join(directory, 'identity/servers.json'), '{"current": [{"name"');
  await using knownServers = await open(servers('a'));
  expect(names(knownServers.list)).toEqual([['a'], []]);
});

test('only a bounded number of the most recent former servers is kept', async () => {
  await using knownServers = await open(servers('s0'));
  for (let index = 1; index <= 30; index += 1) knownServers.learn(servers(`s${index}`));
  expect(knownServers.list.former).toHaveLength(16);
  expect(knownServers.list.former[0]?.name).toBe('s29');
});

test('servers are tried round-robin, and former servers only after all current ones have failed', () => {
  let list: ServerList = { current: servers('a', 'b', 'c'), former: servers('x') };
  const rotation = new ServerRotation(() => list, 1);
  const turns = (count: number) => Array.from({ length: count }, () => rotation.next()?.replace(':6444', ''));
  expect(turns(3)).toEqual(['b', 'c', 'a']);
  expect(rotation.roundEnded).toBe(true);
  expect(turns(4)).toEqual(['b', 'c', 'a', 'x']);
  expect(turns(2)).toEqual(['a', 'b']);
  rotation.succeeded();
  list = { current: servers('b', 'd'), former: servers('x') };
  expect(turns(2)).toEqual(['d', 'b']);
});

test('a round can begin with any other server, and the last server stays last', () => {
  const list: ServerList = { current: servers('a', 'b', 'c', 'd'), former: [] };
  const rounds = [0, 1, 2].map((skipped) => {
    const rotation = new ServerRotation(
      () => list,
      0,
      (otherCount) => skipped % otherCount,
    );
    rotation.succeeded('b:6444');
    return list.current.map(() => rotation.next()?.[0]).join('');
  });
  expect(rounds).toEqual(['cdab', 'dacb', 'acdb']);
});

test('without current servers the former ones are tried, and without any there is no address', () => {
  expect(new ServerRotation(() => ({ current: [], former: servers('x') }), 0).next()).toBe('x:6444');
  const empty = new ServerRotation(() => ({ current: [], former: [] }), 0);
  expect(empty.next()).toBeUndefined();
  expect(empty.roundEnded).toBe(true);
});

test('unknown servers from the command line are queried with backoff', async () => {
  let nowMs = 0;
  const asked: (readonly string[])[] = [];
  const world: World = { ...realWorld, clock: { ...realWorld.clock, monotonicMs: () => nowMs } };
  const search = new ServerDiscovery({
    urls: ['https://a:6443', 'https://new:6443'],
    knownServers: { list: { current: servers('a'), former: [] } },
    ask: async (urls) => {
      asked.push(urls);
      throw new Error('nobody answers');
    },
    world,
    log: silentLog,
  });
  for (nowMs = 0; nowMs < 60_000; nowMs += 1000) {
    search.begin();
    await search[Symbol.asyncDispose]();
  }
  // After 5 s, 10 s and 20 s.
  expect(asked).toEqual(Array.from({ length: 4 }, () => ['https://new:6443']));
});

test('no query is made if the command line names only known servers', async () => {
  const search = new ServerDiscovery({
    urls: ['https://a:6443'],
    knownServers: { list: { current: [], former: servers('a') } },
    ask: () => Promise.reject(new Error('unexpected request for the server list')),
    world: realWorld,
    log: { ...silentLog, warn: (_fields, message) => expect.unreachable(message) },
  });
  search.begin();
  await search[Symbol.asyncDispose]();
});
