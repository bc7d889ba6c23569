import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type DefinitionServer, openDefinitionServer } from '../custom-resources/definition-server.ts';
import { playCase, recording } from './recorded-case.ts';

/** Requests, by their index in a case, to which Berth deliberately responds differently, with the allowed codes. */
const deliberateDifferences: Readonly<Record<string, Readonly<Record<number, readonly number[]>>>> = {
  // These methods are not served there. Kubernetes treats a POST to an object as one to its collection.
  'verbs that do not exist': { 1: [405], 2: [405] },
  // Kubernetes fails where Berth returns 0.
  'scale of an object without replicas': { 1: [200] },
  // A wrong version is rejected without an extra warning. A missing kind means that of the path, as for built-in kinds.
  'create with another kind, version or namespace': { 1: [400], 3: [201] },
  // The recorded server had no garbage collector.
  'delete in the foreground': { 2: [200, 404] },
  // The object depends on the progress of the controllers.
  'two definitions with one kind': { 6: [200] },
  'deleted with its objects': { 5: [200] },
};

describe.each([
  ['apply-custom', 'server-side apply'],
  ['writes', 'writes'],
  ['fields', 'unknown and repeated fields'],
  ['reads', 'reads and watches'],
  ['definitions', 'definitions'],
])('%s: %s as on a real Kubernetes API server', (name) => {
  const { cases, definitions = [], ...recorded } = recording(name);
  let server: DefinitionServer;
  beforeAll(async () => {
    server = await openDefinitionServer();
    for (const definition of definitions) await server.define(definition);
  });
  afterAll(() => server[Symbol.asyncDispose]());

  test.concurrent.each(cases.map((each, index) => ({ ...each, index })))('$name', async ({ index, ...played }) => {
    const all = await playCase(server, recorded, played, `case-${index}`);
    const own = deliberateDifferences[played.name] ?? {};
    for (const [request, codes] of Object.entries(own)) expect(codes).toContain(all[Number(request)]?.found.code);
    const pairs = all.filter((_, request) => own[request] === undefined);
    expect(pairs.map(({ found }) => found)).toEqual(pairs.map(({ wanted }) => wanted));
  });
});
