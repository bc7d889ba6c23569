import { type Dice, dice } from '@berth/testing';
import { realWorld, type World } from '@berth/world';
import { expect, test } from 'vitest';
import { propertySeed as seed } from '../../../../test/property-seed.ts';
import { openServer, type Reply, type ServerFixture } from './server-fixture.ts';

/** Time stands still until the test moves it. */
class ManualClock {
  wallMs: number = Date.UTC(2026, 2, 29, 2, 0, 0);

  get world(): World {
    return { ...realWorld, clock: { monotonicMs: realWorld.clock.monotonicMs, wallMs: () => this.wallMs } };
  }

  get text(): string {
    return new Date(this.wallMs).toISOString();
  }
}

const configMaps = '/api/v1/namespaces/default/configmaps';
const asTable = { accept: 'application/json;as=Table;v=v1;g=meta.k8s.io' };
const asYaml = { accept: 'application/yaml' };

/** Creates, changes or deletes one of a few objects. */
async function changeSomething(server: ServerFixture, roll: Dice): Promise<void> {
  const name = `thing-${roll(6)}`;
  const body = { metadata: { name, labels: { size: String(roll(3)) } }, data: { text: 'x'.repeat(roll(200)) } };
  const known = await server.call('GET', `${configMaps}/${name}`);
  if (known.code === 404) await server.call('POST', configMaps, body);
  else if (roll(3) === 0) await server.call('DELETE', `${configMaps}/${name}`);
  else await server.call('PUT', `${configMaps}/${name}`, body);
}

test('100 random moments look exactly as they did when they were the present', async () => {
  const clock = new ManualClock();
  await using server = await openServer({ world: clock.world });
  const roll = dice(seed);
  const questions = [
    [configMaps, {}],
    [configMaps, asYaml],
    [configMaps, asTable],
    [`${configMaps}?labelSelector=size%3D1`, {}],
    [`${configMaps}/thing-1`, {}],
    ['/api/v1/configmaps?limit=2', asTable],
  ] as const;
  const ask = (path: string, headers: Readonly<Record<string, string>>, at?: string): Promise<Reply> =>
    server.call(
      'GET',
      at === undefined ? path : `${path}${path.includes('?') ? '&' : '?'}at=${at}`,
      undefined,
      headers,
    );
  const copies: { readonly at: string; readonly answers: readonly Reply[] }[] = [];
  while (copies.length < 100) {
    for (let changes = roll(4); changes > 0; changes--) await changeSomething(server, roll);
    clock.wallMs += roll(30_000);
    const answers = await Promise.all(questions.map(([path, headers]) => ask(path, headers)));
    copies.push({ at: clock.text, answers });
    clock.wallMs += 1;
  }
  for (const { answers, at } of copies)
    for (const [index, [path, headers]] of questions.entries()) {
      const then = answers[index] as Reply;
      const shown = await ask(path, headers, at);
      // The continue token depends on the time of the request.
      const content = ({ text }: Reply): string => text.replace(/"continue":"[^"]*"/, '');
      expect([shown.code, content(shown)], `seed ${seed}, ${path} at ${at}`).toEqual([then.code, content(then)]);
    }
});

test('a moment can be a revision, and the response gives its revision and time', async () => {
  const clock = new ManualClock();
  await using server = await openServer({ world: clock.world });
  const first = await server.call('POST', configMaps, { metadata: { name: 'a' }, data: { text: 'old' } });
  const { resourceVersion } = first.json.metadata;
  const time = clock.text;
  clock.wallMs += 60_000;
  await server.call('PUT', `${configMaps}/a`, { metadata: { name: 'a' }, data: { text: 'new' } });
  const then = await server.call('GET', `${configMaps}/a?at=${resourceVersion}`);
  expect(then.text).toBe(first.text);
  expect(then.headers['berth-moment']).toBe(`${resourceVersion} ${time}`);
});

test.each([
  ['at=yesterday', 400, 'at: expected a revision or a time such as 2026-03-29T02:13:00Z, got "yesterday"'],
  ['at=2026-02-30T02:13:00Z', 400, 'at: expected a revision or a time such as'],
  [
    'at=2026-03-29T03:00:00Z',
    400,
    'at: 2026-03-29T03:00:00Z is in the future; the current time is 2026-03-29T02:00:00.000Z',
  ],
  ['at=99999', 400, 'at: revision 99999 is in the future; the current revision is '],
  [
    'at=2026-03-28T00:00:00Z',
    410,
    'is before the retained history: the oldest available time is 2026-03-29T02:00:00.000Z',
  ],
  ['at=2&resourceVersion=2', 400, 'at: cannot be combined with resourceVersion'],
  ['history=true&limit=0', 400, 'limit: must be between 1 and 500, got 0'],
  ['history=true&before=x', 400, 'before: must be a revision, got "x"'],
])('%s is rejected', async (query, code, message) => {
  await using server = await openServer({ world: new ManualClock().world });
  const { json } = await server.call('GET', `${configMaps}?${query}`);
  expect(json).toMatchObject({ code, message: expect.stringContaining(message) });
});

test('the history of an object spans its deletions, names the writers, and can be paged', async () => {
  const clock = new ManualClock();
  await using server = await openServer({ world: clock.world });
  const write = async (method: string, path: string, body?: object): Promise<void> => {
    clock.wallMs += 1_000;
    expect((await server.call(method, `${path}?fieldManager=kubectl-edit`, body)).code).toBeLessThan(300);
    // Unrelated writes happen in between.
    await server.call('POST', configMaps, { metadata: { generateName: 'other-' } });
  };
  const version = (text: string) => ({ metadata: { name: 'a' }, data: { text } });
  await write('POST', configMaps, version('one'));
  await write('PUT', `${configMaps}/a`, version('two'));
  await write('DELETE', `${configMaps}/a`);
  await write('POST', configMaps, version('three'));
  await write('DELETE', `${configMaps}/a`);
  const whole = await server.call('GET', `${configMaps}/a?history=true`);
  expect(whole.json.before).toBeUndefined();
  const reported = whole.json.items.map(({ fields, time, type }: { fields: object[]; time: string; type: string }) => [
    time.slice(17, 19),
    type,
    ...fields,
  ]);
  expect(reported).toEqual([
    ['05', 'deleted'],
    ['04', 'created'],
    ['03', 'deleted'],
    ['02', 'changed', { field: 'data.text', before: 'one', after: 'two' }],
    ['01', 'created'],
  ]);
  expect(whole.json.items[3]).toMatchObject({
    object: { apiVersion: 'v1', kind: 'ConfigMap', namespace: 'default', name: 'a' },
    by: { kind: 'user', name: 'berth-admin', client: 'kubectl-edit' },
  });
  const paged: unknown[] = [];
  for (let before = ''; ;) {
    const { json } = await server.call('GET', `${configMaps}/a?history=true&limit=1${before}`);
    paged.push(...json.items);
    if (json.before === undefined) break;
    before = `&before=${json.before}`;
  }
  expect(paged).toEqual(whole.json.items);
});

test('the timeline covers all kinds that the user may list, and filters by namespace, kind and period', async () => {
  const clock = new ManualClock();
  await using server = await openServer({
    world: clock.world,
    authorize: async ({ groups }, { resource }) => ({
      allowed: groups.includes('system:masters') && resource?.plural !== 'secrets',
    }),
  });
  const { registry } = server;
  const admin = { requester: { user: 'alice', groups: [] }, cause: 'user:alice' };
  for (const [resource, name] of [
    ['configmaps', 'a'],
    ['secrets', 'b'],
    ['serviceaccounts', 'c'],
    ['configmaps', 'd'],
  ]) {
    clock.wallMs += 1_000;
    await registry.create(resource ?? '', 'default', { metadata: { name } }, admin);
  }
  const names = async (query: string): Promise<readonly string[]> => {
    const { json } = await server.call('GET', `/berth/v1/history?${query}`);
    return json.items.map(({ object }: { object: { name: string } }) => object.name);
  };
  expect(await names('')).toEqual(['d', 'c', 'a', 'default']);
  expect(await names('namespace=default')).toEqual(['d', 'c', 'a']);
  expect(await names('kinds=configmaps')).toEqual(['d', 'a']);
  expect(await names('since=2026-03-29T02:00:01Z&until=2026-03-29T02:00:03Z')).toEqual(['c']);
  expect((await server.call('GET', '/berth/v1/history?kinds=pod')).json.message).toContain('got "pod"');
});

test('causes that the user may not read are reported without names', async () => {
  const clock = new ManualClock();
  await using server = await openServer({
    world: clock.world,
    authorize: async (_requester, { resource }) => ({ allowed: resource?.plural === 'pods' }),
  });
  const write = async (resource: string, name: string, cause: string): Promise<number> => {
    const spec = { containers: [{ name: 'a', image: 'a' }] };
    const object = { metadata: { name }, ...(resource === 'pods' ? { spec } : {}) };
    const made = await server.registry.create(resource, 'default', object, {
      requester: { user: 'alice', groups: [] },
      cause,
    });
    return Number(made.metadata.resourceVersion);
  };
  const first = await write('configmaps', 'hidden', 'user:alice');
  const second = await write('pods', 'first', `controller:maker@${first}`);
  await write('pods', 'second', `controller:maker@${second}`);
  const { json } = await server.call('GET', '/api/v1/namespaces/default/pods/second?causes=true');
  expect(json).toMatchObject({ origin: { kind: 'person' }, items: [{}, {}, {}] });
  expect(json.items[1]).toMatchObject({ object: { kind: 'Pod', name: 'first' }, by: { name: 'maker' } });
  expect(json.items[2]).toMatchObject({
    type: 'created',
    object: { apiVersion: 'v1', kind: 'ConfigMap' },
    by: { kind: 'user' },
  });
  expect(JSON.stringify(json)).not.toMatch(/hidden|alice/);
});

test('the client of a change is its writer, not a manager that appears or loses fields with it', async () => {
  await using server = await openServer({ world: new ManualClock().world });
  const object = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'a' } };
  const patch = (query: string, type: string, fields: object) =>
    server.call('PATCH', `${configMaps}/a?${query}`, JSON.stringify({ ...object, ...fields }), {
      'content-type': `application/${type}`,
    });
  await server.call('POST', configMaps, { ...object, data: { a: '1' } });
  await patch('', 'merge-patch+json', { metadata: { managedFields: [{}] } });
  await patch('fieldManager=flux', 'apply-patch+yaml', { data: { b: '1' } });
  await patch('fieldManager=edit', 'merge-patch+json', { data: { c: '1', d: '1' } });
  await patch('fieldManager=flux&force=true', 'apply-patch+yaml', { data: { b: '1', c: '2' } });
  const { json } = await server.call('GET', `${configMaps}/a?history=true&limit=3`);
  expect(json.items).toMatchObject(['flux', 'edit', 'flux'].map((client) => ({ by: { client } })));
});
