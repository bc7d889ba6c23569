import { resources } from '@berth/api';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { openServer, type ServerFixture } from './server-fixture.ts';

/** A kind that is not built in: ConfigMaps under another name and group. */
const note = {
  ...resources.configMaps,
  group: 'example.com',
  version: 'v1',
  apiVersion: 'example.com/v1',
  kind: 'Note',
  listKind: 'NoteList',
  plural: 'notes',
  singular: 'note',
  shortNames: [],
  resource: 'notes.example.com',
};
const notes = '/apis/example.com/v1/namespaces/default/notes';

let server: ServerFixture;
beforeEach(async () => {
  server = await openServer();
});
afterEach(() => server[Symbol.asyncDispose]());

test('a kind that is added while the server runs is served, discovered and described like the others', async () => {
  expect((await server.call('GET', notes)).code).toBe(404);
  using _served = server.registry.typed.kinds.add(note);
  const made = await server.call('POST', notes, { metadata: { name: 'a' }, data: { text: 'hello' } });
  expect(made.json).toMatchObject({ apiVersion: 'example.com/v1', kind: 'Note', data: { text: 'hello' } });
  expect((await server.call('GET', notes)).json.items).toHaveLength(1);
  const groups = (await server.call('GET', '/apis')).json.groups as readonly { readonly name: string }[];
  expect(groups.map(({ name }) => name)).toContain('example.com');
  expect((await server.call('GET', '/openapi/v3')).json.paths).toHaveProperty('apis/example.com/v1');
});

test('a removed kind is no longer served, and its objects still exist when it is added again', async () => {
  const { kinds } = server.registry.typed;
  const served = kinds.add(note);
  await server.call('POST', notes, { metadata: { name: 'a' } });
  served[Symbol.dispose]();
  expect((await server.call('GET', notes)).code).toBe(404);
  expect((await server.call('GET', '/apis/example.com')).code).toBe(404);
  using _again = kinds.add(note);
  expect((await server.call('GET', `${notes}/a`)).code).toBe(200);
});

test('a path that already has a kind cannot be registered again', () => {
  expect(() => server.registry.typed.kinds.add(resources.pods)).toThrow('v1 already has a kind with the plural pods');
});
