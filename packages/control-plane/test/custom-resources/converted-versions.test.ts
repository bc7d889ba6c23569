import { decodeStored, storageRange } from '@berth/registry';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { type ReviewRequest, WebhookServer } from '../admission/webhook-server.ts';
import { openWatch } from '../http/watch-client.ts';
import { type DefinitionServer, definitions, openDefinitionServer } from './definition-server.ts';

// In v1 a thing has `color`, in v2 `colour`, in its spec and its status. The webhook also labels it with the version.

const merge = { 'content-type': 'application/merge-patch+json' };
const things = (version: string): string => `/apis/example.com/${version}/things`;
const migrations = '/apis/storagemigration.k8s.io/v1/storageversionmigrations';
const fieldOf = (version: string): string => (version.endsWith('v1') ? 'color' : 'colour');
const pollOptions = { timeout: 20_000 };

function converted({ desiredAPIVersion: apiVersion, objects }: ReviewRequest): object {
  const convertedObjects = objects.map(({ spec, status, ...object }: ReviewRequest) => {
    const renamed = (part: ReviewRequest) =>
      part && { [fieldOf(apiVersion)]: part[fieldOf(object.apiVersion)], filler: part.filler };
    const metadata = { ...object.metadata, labels: { ...object.metadata.labels, shown: apiVersion.slice(-2) } };
    return { ...object, apiVersion, metadata, spec: renamed(spec), status: renamed(status) };
  });
  return { convertedObjects, result: { status: 'Success' } };
}

function versions(stored: string, { isStoredServed = true } = {}): readonly object[] {
  return ['v1', 'v2'].map((name) => {
    const part = { type: 'object', properties: { [fieldOf(name)]: { type: 'string' }, filler: { type: 'string' } } };
    return {
      name,
      served: name !== stored || isStoredServed,
      storage: name === stored,
      schema: { openAPIV3Schema: { type: 'object', properties: { spec: part, status: part } } },
      subresources: { status: {} },
      selectableFields: [{ jsonPath: `.spec.${fieldOf(name)}` }],
    };
  });
}

let webhook: WebhookServer;
let server: DefinitionServer;
beforeEach(async () => {
  webhook = await WebhookServer.open(converted);
  server = await openDefinitionServer();
  const conversion = {
    strategy: 'Webhook',
    webhook: { clientConfig: webhook.client, conversionReviewVersions: ['v1'] },
  };
  const names = { plural: 'things', kind: 'Thing' };
  await server.define({
    metadata: { name: 'things.example.com' },
    spec: { group: 'example.com', scope: 'Cluster', names, versions: versions('v1'), conversion },
  });
  for (const [name, color] of Object.entries({ a: 'red', b: 'blue', c: 'red' })) {
    await server.call('POST', things('v1'), {
      metadata: { name, finalizers: name === 'b' ? ['example.com/hold'] : [] },
      spec: { color },
    });
    await server.call('PATCH', `${things('v1')}/${name}/status`, { status: { color: `was ${color}` } }, merge);
  }
});
afterEach(async () => {
  await server[Symbol.asyncDispose]();
  await webhook[Symbol.asyncDispose]();
});

const namesIn = (items: readonly ReviewRequest[]): readonly string[] => items.map(({ metadata }) => metadata.name);
const listed = async (query: string, method = 'GET') =>
  namesIn((await server.call(method, `${things('v2')}?${query}`)).json.items);

async function storeInV2(options = {}): Promise<void> {
  await server.call(
    'PATCH',
    `${definitions}/things.example.com`,
    { spec: { versions: versions('v2', options) } },
    merge,
  );
  await expect.poll(() => server.registry.typed.kinds.of('things.example.com').version).toBe('v2');
}

async function stored(): Promise<readonly ReviewRequest[]> {
  const range = storageRange(server.registry.typed.kinds.of('things.example.com'));
  return (await server.store.range({ ...range, consistency: { kind: 'local' } })).kvs.map(decodeStored);
}

test('selectors of lists, their pages and deletecollection see the requested version', async () => {
  expect(await listed('fieldSelector=spec.colour=red')).toEqual(['a', 'c']);
  expect(await listed('labelSelector=shown=v2')).toEqual(['a', 'b', 'c']);
  const page = (await server.call('GET', `${things('v2')}?fieldSelector=spec.colour=red&limit=1`)).json;
  expect(await listed(`fieldSelector=spec.colour=red&limit=1&continue=${page.metadata.continue}`)).toEqual(['c']);
  expect(await listed('fieldSelector=spec.colour!=red', 'DELETE')).toEqual(['b']);
  expect((await stored()).map(({ metadata }) => 'deletionTimestamp' in metadata)).toEqual([false, true, false]);
});

test('selectors of a watch see the requested version, in the initial state and in events', async () => {
  using watch = await openWatch(
    await server.listen('127.0.0.1', 0),
    `${things('v2')}?watch=true&fieldSelector=spec.colour=red`,
  );
  await server.call('PATCH', `${things('v1')}/b`, { spec: { color: 'red' } }, merge);
  await server.call('PATCH', `${things('v1')}/a`, { spec: { color: 'green' } }, merge);
  const events = (await watch.take(4)).map(({ type, object }) => `${type} ${object.metadata.name}`);
  expect(events).toEqual(['ADDED a', 'ADDED c', 'ADDED b', 'DELETED a']);
});

test('a list that exceeds the size limit of a webhook response is converted in batches', async () => {
  for (let at = 0; at < 12; at++)
    await server.call('POST', things('v1'), {
      metadata: { name: `large-${at}` },
      spec: { filler: 'x'.repeat(900_000) },
    });
  expect(await listed('')).toHaveLength(15);
});

test('every write to an object in an old storage version converts all of it, and only a spec change counts as a change', async () => {
  await storeInV2();
  await server.call('PATCH', `${things('v2')}/a`, { metadata: { annotations: { a: 'b' } } }, merge);
  await server.call('DELETE', `${things('v1')}/b`);
  await server.call('PATCH', `${things('v2')}/c/status`, { status: { colour: 'new' } }, merge);
  expect(
    (await stored()).map(({ apiVersion, metadata, spec, status }) => [apiVersion, metadata.generation, spec, status]),
  ).toEqual([
    ['example.com/v2', 1, { colour: 'red' }, { colour: 'was red' }],
    ['example.com/v2', 2, { colour: 'blue' }, { colour: 'was blue' }],
    ['example.com/v2', 1, { colour: 'red' }, { colour: 'new' }],
  ]);
});

/** The condition in which a migration ends. */
async function migrate(group: string, resource: string): Promise<unknown> {
  const made = await server.call('POST', migrations, {
    metadata: { generateName: 'm-' },
    spec: { resource: { group, resource } },
  });
  const outcome = async () =>
    (await server.call('GET', `${migrations}/${made.json.metadata.name}`)).json.status.conditions?.find(
      ({ type, status }: ReviewRequest) => type !== 'Running' && status === 'True',
    );
  await expect.poll(outcome, pollOptions).toBeDefined();
  return await outcome();
}

const storedVersions = async (): Promise<unknown> =>
  (await server.call('GET', `${definitions}/things.example.com`)).json.status.storedVersions;

test.each([true, false])(
  'a migration rewrites all objects and frees the old version (storage version served: %s)',
  async (isStoredServed) => {
    await storeInV2({ isStoredServed });
    expect(await storedVersions()).toEqual(['v1', 'v2']);
    expect(await migrate('example.com', 'things')).toMatchObject({ type: 'Succeeded' });
    expect(await stored()).toMatchObject(
      ['red', 'blue', 'red'].map((colour) => ({
        apiVersion: 'example.com/v2',
        metadata: { generation: 1 },
        spec: { colour },
        status: { colour: `was ${colour}` },
      })),
    );
    expect(await storedVersions()).toEqual(['v2']);
  },
);

test('a migration of a built-in resource succeeds, and one of an unknown resource fails', async () => {
  expect(await migrate('', 'secrets')).toMatchObject({ type: 'Succeeded' });
  expect(await migrate('example.com', 'others')).toMatchObject({
    type: 'Failed',
    message: 'others.example.com is not a stored resource of this cluster',
  });
});

test('each served version has a local APIService, which is removed with it', async () => {
  const local = async () => {
    const { items } = (await server.call('GET', '/apis/apiregistration.k8s.io/v1/apiservices')).json;
    return namesIn(items.filter(({ status }: ReviewRequest) => status.conditions?.[0].status === 'True'));
  };
  await expect
    .poll(local, pollOptions)
    .toEqual(expect.arrayContaining(['v1.', 'v1.apps', 'v1.example.com', 'v2.example.com']));
  await storeInV2({ isStoredServed: false });
  await expect.poll(local, pollOptions).not.toContain('v2.example.com');
});
