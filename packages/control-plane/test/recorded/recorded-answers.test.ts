import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type DefinitionServer, openDefinitionServer } from '../custom-resources/definition-server.ts';
import { playCase, recording } from './recorded-case.ts';

/** Requests, by their place in a case, that Berth answers otherwise on purpose, with the codes that it may answer. */
const ownAnswers: Readonly<Record<string, Readonly<Record<number, readonly number[]>>>> = {
  // The methods are not served there. Kubernetes takes a POST to an object for one to its collection.
  'verbs that do not exist': { 1: [405], 2: [405] },
  // Kubernetes fails where Berth says 0.
  'scale of an object without replicas': { 1: [200] },
  // A wrong version refuses without a warning besides; who names no kind means that of the path, as for built-in kinds.
  'create with another kind, version or namespace': { 1: [400], 3: [201] },
  // The recorded server had no garbage collector.
  'delete in the foreground': { 2: [200, 404] },
  // What the object shows depends on how far the control loops have come.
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
    const own = ownAnswers[played.name] ?? {};
    for (const [request, codes] of Object.entries(own)) expect(codes).toContain(all[Number(request)]?.found.code);
    const pairs = all.filter((_, request) => own[request] === undefined);
    expect(pairs.map(({ found }) => found)).toEqual(pairs.map(({ wanted }) => wanted));
  });
});
