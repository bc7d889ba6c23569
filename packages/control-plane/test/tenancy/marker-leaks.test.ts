import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Kind, kinds } from '@berth/api';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { ApiClient } from '../../../../test/support/control-plane/running-server.ts';
import { mergePatch, openTeamCluster, type TeamCluster } from '../../../../test/support/control-plane/team-cluster.ts';
import { joinScriptedNode } from '../server/server-with-node.ts';

// Marker strings are planted where a user has no right to read. Then the user sends every route of the router with every query parameter
// that the source reads. New routes, kinds and parameters are covered without a change here.

const markers = {
  otherNamespace: 'markerothernamespace',
  deletedNamespace: 'markerdeletednamespace',
  otherObject: 'markerotherobject',
  secret: 'markerpresentsecret',
  oldSecret: 'markeroldsecret',
  own: 'markerown',
} as const;
type Marker = keyof typeof markers;

const plantedKinds = kinds.filter(({ resource }) =>
  ['configmaps', 'secrets', 'pods', 'services', 'deployments.apps', 'namespaces'].includes(resource),
);

let cluster: TeamCluster;
const open = new AsyncDisposableStack();
/** A revision in the life of the deleted namespace, and one at which the old Secret value was current. */
const past: number[] = [];

beforeAll(async () => {
  cluster = open.use(await openTeamCluster());
  open.use(await joinScriptedNode(cluster, 'n1'));
  await cluster.createNamespace('team');
  await cluster.patch('/api/v1/namespaces/team', { metadata: { labels: { note: markers.deletedNamespace } } });
  for (const name of ['mine', markers.deletedNamespace]) await plant('team', name, markers.deletedNamespace);
  past.push(await cluster.patch('/api/v1/namespaces/team', { metadata: { labels: { last: 'yes' } } }));
  await cluster.deleteNamespace('team');
  await cluster.createNamespace('team');
  await cluster.createNamespace('others');
  for (const name of ['mine', markers.otherNamespace]) await plant('others', name, markers.otherNamespace);
  for (const name of ['mine-too', markers.otherObject]) await plant('team', name, markers.otherObject);
  await plant('team', 'mine', markers.own);
  await plantUnschedulablePod();
  const secret = '/api/v1/namespaces/team/secrets/mine';
  past.push(await cluster.patch(secret, { data: { value: encoded(markers.oldSecret) } }));
  await cluster.patch(secret, { data: { value: encoded(markers.secret) } });
  cluster.advance(6 * 60_000);
  await cluster.grant('team', 'viewer', 'view');
  await cluster.grant('team', 'editor', 'edit');
  await cluster.grant('team', 'named', [
    { apiGroups: ['*'], resources: plantedKinds.map(({ plural }) => plural), verbs: ['*'], resourceNames: ['mine'] },
  ]);
});
afterAll(() => open.disposeAsync());

/** One object of each planted kind, with the marker in its first and in its second version. */
async function plant(namespace: string, name: string, marker: string): Promise<void> {
  const metadata = { name, labels: { note: `${marker}-1` } };
  const podSpec = { containers: [{ name: 'c', image: marker }], schedulerName: 'none' };
  const template = { metadata: { labels: { app: name } }, spec: podSpec };
  const contents = {
    configmaps: { data: { value: marker } },
    secrets: { data: { value: encoded(marker) } },
    pods: { spec: podSpec },
    services: { spec: { ports: [{ port: 80 }] } },
    deployments: { spec: { replicas: 0, selector: { matchLabels: { app: name } }, template } },
  };
  for (const [plural, content] of Object.entries(contents)) {
    const path = `${plural === 'deployments' ? '/apis/apps' : '/api'}/v1/namespaces/${namespace}/${plural}`;
    await cluster.create(path, { metadata, ...content });
    await cluster.patch(`${path}/${name}`, { metadata: { labels: { note: `${marker}-2` } } });
  }
}

/** The pod `team/waiting` would fit if a pod of the other namespace left the node. */
async function plantUnschedulablePod(): Promise<void> {
  const containers = [{ name: 'c', image: 'web' }];
  await cluster.admin.until(
    '/api/v1/nodes/n1',
    ({ body }) => body.status?.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True') === true,
  );
  await cluster.patch('/api/v1/nodes/n1', { metadata: { labels: { host: 'n1' } } });
  const metadata = { name: `${markers.otherNamespace}-placed`, labels: { placed: 'yes' } };
  await cluster.create('/api/v1/namespaces/others/pods', { metadata, spec: { containers, nodeName: 'n1' } });
  const term = { topologyKey: 'host', namespaces: ['others'], labelSelector: { matchLabels: metadata.labels } };
  const affinity = { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [term] } };
  await cluster.create('/api/v1/namespaces/team/pods', {
    metadata: { name: 'waiting' },
    spec: { containers, affinity },
  });
}

function encoded(text: string): string {
  return Buffer.from(text).toString('base64');
}

interface Asked {
  readonly method: string;
  readonly path: string;
}

/** The names of all query parameters that the API's source reads. */
function queryParameters(): readonly string[] {
  const directories = ['../../src/http', '../../../registry/src/read'].map((path) => join(import.meta.dirname, path));
  const source = directories.flatMap((directory) =>
    readdirSync(directory).flatMap((file) => (file.endsWith('.ts') ? readFileSync(join(directory, file), 'utf8') : [])),
  );
  const names = [...source.join('').matchAll(/query(?:Text|Flag|Integer)\((?:\w+\.)?query, '(\w+)'\)/g)];
  return [...new Set(names.map(([, name]) => name ?? ''))].filter((name) => name !== 'timeoutSeconds');
}

/** Queries that read the past, in the combinations that the API gives a meaning. */
function pastQueries(): readonly string[] {
  const token = (rv: number, start: string) => Buffer.from(JSON.stringify({ v: 1, rv, start })).toString('base64url');
  return [
    'history=true&limit=500',
    'watch=true&resourceVersion=1',
    ...past.flatMap((at) => [
      `at=${at}`,
      `resourceVersion=${at}&resourceVersionMatch=Exact`,
      `resourceVersion=${at}&limit=100`,
      `continue=${token(at, '-too')}`,
      `at=${past.at(-1)}&continue=${token(at, '!')}`,
      `watch=true&resourceVersion=${at - 1}`,
      `history=true&limit=500&until=${at}`,
      `causes=true&until=${at}`,
    ]),
  ];
}

function resourceRequests(kind: Kind, queries: readonly string[]): readonly Asked[] {
  const root = `/${kind.group === '' ? 'api' : 'apis'}/${kind.apiVersion}`;
  const [place, name] = kind.namespaced
    ? ['/namespaces/team', 'mine']
    : ['', kind.plural === 'namespaces' ? 'team' : 'mine'];
  const collection = `${root}${place}/${kind.plural}`;
  const named = `fieldSelector=metadata.name%3D${name}&`;
  const reads = [`${collection}?`, `${collection}?${named}`, `${collection}/${name}?`];
  return queries.flatMap((query) => [
    ...reads.map((path) => ({ method: 'GET', path: `${path}${query}&timeoutSeconds=1` })),
    ...(query.startsWith('watch')
      ? [{ method: 'GET', path: `${root}/watch${place}/${kind.plural}/${name}?${query}&timeoutSeconds=1` }]
      : []),
    ...(query.includes('resourceVersion') || query.includes('continue')
      ? [{ method: 'DELETE', path: `${collection}?${query}&dryRun=All` }]
      : []),
  ]);
}

/** Every verb and subresource of a kind, in the user's namespace, in the other one and in all. */
function verbRequests({ apiVersion, group, namespaced, plural, subresources }: Kind): readonly Asked[] {
  const root = `/${group === '' ? 'api' : 'apis'}/${apiVersion}`;
  const places = namespaced ? ['/namespaces/team', '/namespaces/others', ''] : [''];
  return places.flatMap((place) => {
    const collection = `${root}${place}/${plural}`;
    const paths = [
      `${collection}/mine`,
      `${collection}/mine-too`,
      ...subresources.map(({ name }) => `${collection}/mine/${name}`),
    ];
    return [
      ...['GET', 'POST', 'DELETE'].map((method) => ({ method, path: `${collection}?dryRun=All` })),
      ...paths.flatMap((path) =>
        ['GET', 'PUT', 'PATCH', 'DELETE'].map((method) => ({ method, path: `${path}?dryRun=All` })),
      ),
    ];
  });
}

function allRequests(): readonly Asked[] {
  const single = queryParameters().flatMap((name) => [`${name}=true`, `${name}=${past[0]}`]);
  const fillings: readonly Readonly<Record<string, string>>[] = [
    { ':namespace': 'team', ':name': 'mine' },
    { ':namespace': 'team', ':name': 'waiting' },
    { ':namespace': 'others', ':name': 'mine' },
  ];
  const routed = cluster.routes.flatMap(({ method, url }) =>
    fillings.flatMap((filling) => {
      const values: Readonly<Record<string, string>> = {
        ':plural': 'pods',
        ':version': 'v1',
        ':names': 'n1',
        ...filling,
      };
      const path = url.replaceAll(/:\w+|\*/g, (part) => values[part] ?? 'x');
      const isQueried = method === 'GET' && path.startsWith('/berth/');
      const queries = isQueried
        ? ['', 'limit=500&kinds=secrets,events,pods', ...past.map((at) => `limit=500&until=${at}`)]
        : [''];
      return queries
        .flatMap((query) => [`${path}?${query}`, `${path}?${query}&namespace=${filling[':namespace']}`])
        .map((each) => ({ method, path: each }));
    }),
  );
  const asked = [
    ...routed,
    ...kinds.flatMap((kind) =>
      plantedKinds.includes(kind) ? [] : resourceRequests(kind, ['', 'history=true', `at=${past[0]}`]),
    ),
    ...plantedKinds.flatMap((kind) => [
      ...verbRequests(kind),
      ...resourceRequests(kind, ['', ...single, ...pastQueries()]),
    ]),
  ];
  return [...new Map(asked.map((each) => [`${each.method} ${each.path}`, each])).values()];
}

/** For each marker, the requests whose responses contain it. */
async function markersSeen(client: ApiClient, asked: readonly Asked[]): Promise<Partial<Record<Marker, string[]>>> {
  const seen: Partial<Record<Marker, string[]>> = {};
  const waiting = asked.values();
  const work = async (): Promise<void> => {
    for (const { method, path } of waiting) {
      const body = ['POST', 'PUT', 'PATCH'].includes(method) ? { body: {} } : {};
      const answer = await client.send(path, {
        method,
        ...body,
        ...(method === 'PATCH' ? { headers: mergePatch } : {}),
      });
      const text = JSON.stringify(answer.body);
      for (const [name, marker] of Object.entries(markers) as [Marker, string][])
        if (text.includes(marker) || text.includes(encoded(marker)))
          seen[name] = [...(seen[name] ?? []), `${method} ${path}`];
    }
  };
  await Promise.all(Array.from({ length: 48 }, work));
  return seen;
}

test.each<[string, readonly Marker[]]>([
  ['viewer', ['own', 'otherObject']],
  ['editor', ['own', 'otherObject', 'secret']],
  ['named', ['own', 'secret']],
  ['nobody', []],
])('%s receives exactly the markers %j', async (user, allowed) => {
  const asked = allRequests();
  expect(asked.length).toBeGreaterThan(1_500);
  const seen = await markersSeen(await cluster.user(user), asked);
  expect(Object.entries(seen).filter(([marker]) => !allowed.includes(marker as Marker))).toEqual([]);
  expect(Object.keys(seen).toSorted()).toEqual(allowed.toSorted());
});

test('the same requests show an administrator every marker', async () => {
  const asked = allRequests().filter(({ method, path }) => method === 'GET' && /\/secrets\?at=|\/explain\//.test(path));
  const seen = await markersSeen(cluster.admin, asked);
  expect(seen.deletedNamespace).toContainEqual(expect.stringContaining(`at=${past[0]}`));
  expect(seen.oldSecret).toContainEqual(expect.stringContaining(`at=${past[1]}`));
  expect(seen.otherNamespace).toContainEqual(expect.stringContaining('/explain/team/waiting'));
});
