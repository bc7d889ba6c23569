import { type Kind, kinds } from '@berth/api';
import * as fc from 'fast-check';
import { sampleBody } from '../../../../test/support/api/sample-objects.ts';
import type { ServerFixture } from './server-fixture.ts';

interface MalformedRequest {
  readonly method: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | Buffer | undefined;
}

type Json = Readonly<Record<string, unknown>> | readonly unknown[];

/** Values that almost no field expects. */
const oddities: readonly unknown[] = [
  null,
  true,
  0,
  -1,
  1.5,
  2 ** 53 + 2,
  -(2 ** 63),
  '',
  ' ',
  'a'.repeat(300),
  '\u0000',
  '\ud800',
  '%2e%2e/',
  '-5',
  '1Ei',
  '9'.repeat(40),
  '2026-13-45T99:00:00Z',
  '10.0.0.0/99',
  '__proto__',
  [],
  {},
  [null],
  [[]],
  { a: null },
  { $patch: 'delete' },
  { $patch: 'replace', a: 1 },
  { '': '' },
];

const oddTexts = [
  '',
  ' ',
  '0',
  '-1',
  'x',
  'a=b,c',
  'a in (',
  '!',
  '%',
  '\u00e4',
  'All',
  'true',
  'Strict',
  '{}',
  'metadata.name=a',
];

/** Streams and watches are omitted, because they block. */
const parameters = [
  'allowWatchBookmarks',
  'continue',
  'dryRun',
  'fieldManager',
  'fieldSelector',
  'fieldValidation',
  'force',
  'gracePeriodSeconds',
  'labelSelector',
  'limit',
  'pretty',
  'propagationPolicy',
  'timeoutSeconds',
];

const contentTypes = [
  'application/json',
  'application/yaml',
  'application/vnd.kubernetes.protobuf',
  'application/json-patch+json',
  'application/merge-patch+json',
  'application/strategic-merge-patch+json',
  'application/apply-patch+yaml',
  'text/plain',
  ';;;',
];

const accepts = [
  'application/json',
  'application/yaml',
  'application/vnd.kubernetes.protobuf',
  'application/json;as=Table;v=v1;g=meta.k8s.io,application/json',
  'application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io',
  'image/png',
  ',,;q=',
];

const waiting: ReadonlySet<string> = new Set(['attach', 'exec', 'log', 'portforward', 'proxy']);

/** A path into an object, as indexes of existing keys, and the value to put there. */
const change: fc.Arbitrary<readonly [steps: readonly number[], value: unknown]> = fc.tuple(
  fc.array(fc.nat(9), { minLength: 1, maxLength: 7 }),
  fc.constantFrom(...oddities),
);

const path: fc.Arbitrary<readonly [Kind, string]> = fc
  .tuple(
    fc.constantFrom(...kinds),
    fc.nat(5),
    fc.constantFrom('a', 'b', '', 'A_', '..', '%00', 'a%2Fb', 'x'.repeat(300)),
    fc.nat(9),
  )
  .map(([kind, shape, name, at]) => {
    const root = `/${kind.group === '' ? 'api' : 'apis'}/${kind.apiVersion}`;
    const collection = `${root}${kind.namespaced && shape !== 0 ? '/namespaces/default' : ''}/${kind.plural}`;
    const served = kind.subresources.filter((one) => !waiting.has(one.name));
    const subresource = served[at % Math.max(1, served.length)]?.name ?? 'status';
    if (shape <= 2) return [kind, collection];
    return [kind, shape <= 4 ? `${collection}/${name}` : `${collection}/${name}/${subresource}`];
  });

const body: fc.Arbitrary<(kind: Kind) => string | Buffer | undefined> = fc
  .record({
    changes: fc.array(change, { maxLength: 4 }),
    cut: fc.option(fc.nat(400), { freq: 6 }),
    form: fc.constantFrom('object', 'object', 'object', 'patch', 'bytes', 'nothing'),
    bytes: fc.uint8Array({ maxLength: 60 }),
  })
  .map(({ bytes, changes, cut, form }) => (kind) => {
    if (form === 'nothing') return undefined;
    if (form === 'bytes') return Buffer.from(bytes);
    const { apiVersion, kind: kindName } = kind;
    const good = { apiVersion, kind: kindName, metadata: { name: 'a' }, ...sampleBody({ apiVersion, kind: kindName }) };
    const patch = [{ op: 'add', path: '/metadata/labels', value: { a: 'b' } }];
    const text = JSON.stringify(changes.reduce<Json>(changed, form === 'patch' ? patch : good));
    return cut === null ? text : text.slice(0, cut);
  });

/** A request to any route that is usually invalid in some way. */
const malformedRequest: fc.Arbitrary<MalformedRequest> = fc
  .record({
    method: fc.constantFrom('GET', 'POST', 'PUT', 'PATCH', 'DELETE'),
    path,
    body,
    query: fc.array(fc.tuple(fc.constantFrom(...parameters), fc.constantFrom(...oddTexts)), { maxLength: 3 }),
    // Mostly sensible ones, so that most requests get as far as their bodies.
    contentType: fc.oneof({ weight: 3, arbitrary: fc.constant('application/json') }, fc.constantFrom(...contentTypes)),
    accept: fc.oneof({ weight: 6, arbitrary: fc.constant('application/json') }, fc.constantFrom(...accepts)),
  })
  .map(({ accept, body: bodyFor, contentType, method, path: [kind, url], query }) => ({
    method,
    path: query.length === 0 ? url : `${url}?${new URLSearchParams(query)}`,
    headers: { accept, 'content-type': contentType },
    body: method === 'GET' ? undefined : bodyFor(kind),
  }));

function changed(value: Json, [steps, odd]: readonly [readonly number[], unknown]): Json {
  const [step = 0, ...rest] = steps;
  const names = Object.keys(value);
  const name = names[step % Math.max(1, names.length)];
  if (name === undefined) return value;
  const inner = (value as Readonly<Record<string, unknown>>)[name];
  const isInside = rest.length > 0 && typeof inner === 'object' && inner !== null && Object.keys(inner).length > 0;
  const next = isInside ? changed(inner as Json, [rest, odd]) : odd;
  return Array.isArray(value) ? value.with(Number(name), next) : { ...value, [name]: next };
}

/**
 * Sends requests and counts the responses by status code. Throws at the first server error, with the shrunk request and
 * its seed.
 */
export async function sendMalformed(
  server: ServerFixture,
  requests: number,
  seed: number,
): Promise<ReadonlyMap<number, number>> {
  const answers = new Map<number, number>();
  const harmless = fc.property(malformedRequest, async ({ body: content, headers, method, path: url }) => {
    const { code, text } = await server.call(method, url, content, headers);
    answers.set(code, (answers.get(code) ?? 0) + 1);
    if (code >= 500 && code !== 501) throw new Error(`${code} ${text}\n${server.logged.at(-1)}`);
  });
  await fc.assert(harmless, { numRuns: requests, seed });
  return answers;
}
