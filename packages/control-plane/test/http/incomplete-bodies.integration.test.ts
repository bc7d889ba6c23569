import { type Kind, kinds, type Message, pod } from '@berth/api';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { sampleBody, sampleName } from '../../../../test/support/api/sample-objects.ts';
import { openServer, type ServerFixture } from './server-fixture.ts';

let server: ServerFixture;
beforeAll(async () => {
  server = await openServer();
});
afterAll(() => server[Symbol.asyncDispose]());

type Fields = Readonly<Record<string, unknown>>;

/** How deep below an object fields are left empty. */
const depthMax = 3;

/** Every message, list and map of a kind, one at a time: as null, as empty, and with one empty member. */
function emptyVariants(message: Message<object>, depth = 0): readonly Fields[] {
  return [...message.fieldsByName].flatMap(([name, { type }]) => {
    const element = type.kind === 'list' || type.kind === 'map' ? type.of : type;
    const wrap = (value: unknown): unknown =>
      type.kind === 'list' ? [value] : type.kind === 'map' ? { a: value } : value;
    if (element.kind !== 'message') return type === element ? [] : [{ [name]: null }, { [name]: wrap(null) }];
    const inner = depth < depthMax ? emptyVariants(element.message, depth + 1) : [];
    return [null, wrap(null), wrap({}), ...inner.map(wrap)].map((value) => ({ [name]: value }));
  });
}

const pathOf = ({ apiVersion, group, namespaced, plural }: Kind): string =>
  `/${group === '' ? 'api' : 'apis'}/${apiVersion}${namespaced ? '/namespaces/default' : ''}/${plural}`;

const creatable = kinds.filter(({ verbs }) => verbs.includes('create'));

test.each(creatable.map((kind): [string, Kind] => [`${kind.apiVersion} ${kind.kind}`, kind]))(
  'an incomplete %s is stored or rejected, and never causes a server error',
  async (_name, kind) => {
    const name = sampleName(kind, `a-${kind.version}${kind.group}`.replaceAll('.', '-'));
    const metadata = { name };
    const path = pathOf(kind);
    const faults: unknown[] = [];
    const send = async (method: string, url: string, body: Fields): Promise<number> => {
      const reply = await server.call(method, `${url}?dryRun=All`, body);
      if (reply.code >= 500) faults.push([method, body, reply.json.message]);
      return reply.code;
    };
    expect((await server.call('POST', path, { metadata, ...sampleBody(kind) })).code).toBe(201);
    const bodies: Fields[] = [{}, { metadata: null }, ...emptyVariants(kind.message)];
    for (const body of bodies) {
      await send('POST', path, { metadata: { name: 'b' }, ...body });
      await send('PUT', `${path}/${name}`, { metadata, ...body });
    }
    expect(faults).toEqual([]);
  },
);

test('a pod without containers is rejected with the name of the field', async () => {
  const { code, json } = await server.call('POST', pathOf(pod), { metadata: { name: 'z' } });
  expect([code, json.message]).toEqual([422, expect.stringContaining('spec.containers: Required value')]);
});
