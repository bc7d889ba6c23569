import { Readable } from 'node:stream';
import { type Namespace, type ObjectMeta, resources, type Stored } from '@berth/api';
import { FakeWorld } from '@berth/testing';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { admin, pod } from '../../../../test/support/registry/registry-fixture.ts';
import type { ExtensionApi } from '../../src/aggregation/extension-apis.ts';
import { NamespaceSweeps, type NamespaceSweepsOptions } from '../../src/aggregation/namespace-sweeps.ts';
import { openServer, type ServerFixture } from '../http/server-fixture.ts';

const flunders = '/apis/example.com/v1/namespaces/team/flunders';
const nothing = { remaining: [], unavailable: [], failures: [] };
const down = { status: 'False', reason: 'MissingEndpoints', message: 'no endpoints' } as const;

let server: ServerFixture;
let world: FakeWorld;
let apis: ExtensionApi[];
let objects: ObjectMeta[];
let deleted: string[];
let code: number;

beforeEach(async () => {
  server = await openServer();
  world = new FakeWorld();
  apis = [apiWith(['list', 'delete', 'deletecollection'])];
  objects = [{ name: 'one' }];
  deleted = [];
  code = 200;
  await server.call('POST', '/api/v1/namespaces', { metadata: { name: 'team' } });
});
afterEach(() => server[Symbol.asyncDispose]());

function apiWith(verbs: readonly string[]): ExtensionApi {
  return {
    group: 'example.com',
    version: 'v1',
    availability: { status: 'True', reason: 'Passed', message: '' },
    resources: [
      { name: 'flunders', kind: 'Flunder', namespaced: true, verbs },
      { name: 'flunders/status', kind: 'Flunder', namespaced: true, verbs },
      { name: 'fischers', kind: 'Fischer', namespaced: false, verbs },
    ],
  } as unknown as ExtensionApi;
}

function openSweeps(registry: NamespaceSweepsOptions['registry'] = server.registry.typed): NamespaceSweeps {
  const extensions: NamespaceSweepsOptions['extensions'] = {
    get all() {
      return apis;
    },
    async ask(_api, _requester, { method, path }) {
      if (method === 'DELETE' && code === 200) {
        deleted.push(path.replace('?propagationPolicy=Background', ''));
        objects = objects.filter(({ finalizers }) => finalizers !== undefined);
      }
      const body = Buffer.from(JSON.stringify({ items: objects.map((metadata) => ({ metadata })) }));
      return { kind: 'answer', message: Object.assign(Readable.from([body]), { statusCode: code }) } as never;
    },
  };
  return new NamespaceSweeps({ extensions, cache: server.cache, registry, world });
}

const team = () => server.cache.of(resources.namespaces).get('team') as Stored<Namespace>;

async function deleteTeam(): Promise<void> {
  await server.call('DELETE', '/api/v1/namespaces/team');
  await expect.poll(() => team().metadata.deletionTimestamp).toBeDefined();
}

async function contentAfterAWhile(sweeps: NamespaceSweeps): Promise<unknown> {
  await world.advance(20_000);
  return sweeps.contentOf(team());
}

test('aggregated objects are deleted with their namespace, and not before', async () => {
  using sweeps = openSweeps();
  await world.advance(20_000);
  expect(deleted).toEqual([]);
  await deleteTeam();
  expect(await contentAfterAWhile(sweeps)).toEqual(nothing);
  expect(deleted).toEqual([flunders]);
});

test('a new leader continues, and deletes one by one if the server lacks deletecollection', async () => {
  apis = [apiWith(['list', 'delete'])];
  await deleteTeam();
  using sweeps = openSweeps();
  expect(await contentAfterAWhile(sweeps)).toEqual(nothing);
  expect(deleted).toEqual([`${flunders}/one`]);
});

test('aggregated objects stay while the namespace has pods', async () => {
  await server.registry.create('pods', 'team', pod('box'), admin);
  using sweeps = openSweeps();
  await deleteTeam();
  expect(await contentAfterAWhile(sweeps)).toBeUndefined();
  expect(deleted).toEqual([]);
});

test('aggregated objects stay if the namespace was recreated and the cache is stale', async () => {
  using sweeps = openSweeps({ read: async () => ({ object: () => ({ metadata: { uid: 'another' } }) }) as never });
  await deleteTeam();
  expect(await contentAfterAWhile(sweeps)).toBeUndefined();
  expect(deleted).toEqual([]);
});

test('an unavailable server, a failing server and a finalizer are each reported until resolved', async () => {
  const working = apis;
  apis = [{ ...apiWith([]), availability: down }];
  objects = [{ name: 'one', finalizers: ['example.com/hold'] }];
  using sweeps = openSweeps();
  await deleteTeam();
  expect(await contentAfterAWhile(sweeps)).toEqual({ ...nothing, unavailable: ['example.com/v1: no endpoints'] });
  apis = working;
  code = 500;
  expect(await contentAfterAWhile(sweeps)).toEqual({
    ...nothing,
    failures: [expect.stringContaining('responded with status 500')],
  });
  code = 200;
  const remaining = [{ resource: 'flunders.example.com', count: 1, finalizers: ['example.com/hold'] }];
  expect(await contentAfterAWhile(sweeps)).toEqual({ ...nothing, remaining });
  objects = [];
  expect(await contentAfterAWhile(sweeps)).toEqual(nothing);
});

test('an unavailable metrics adapter does not block namespace deletion', async () => {
  apis = [{ ...apiWith([]), group: 'custom.metrics.k8s.io', availability: down }];
  using sweeps = openSweeps();
  await deleteTeam();
  expect(sweeps.contentOf(team())).toEqual(nothing);
});
