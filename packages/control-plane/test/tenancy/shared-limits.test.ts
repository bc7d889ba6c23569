import { once } from 'node:events';
import { type ClientHttp2Session, connect, type IncomingHttpHeaders } from 'node:http2';
import { defaultFlowSchemas, defaultPriorityLevels } from '@berth/api';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { ApiClient } from '../../../../test/support/control-plane/running-server.ts';
import { mergePatch, openTeamCluster, type TeamCluster } from '../../../../test/support/control-plane/team-cluster.ts';
import { joinCluster } from '../../src/join/join-client.ts';
import { defaultLimits } from '../../src/rest/server-options.ts';

const flowControl = '/apis/flowcontrol.apiserver.k8s.io/v1';
const reviews = '/apis/authorization.k8s.io/v1/selfsubjectaccessreviews';
const open = new AsyncDisposableStack();
let cluster: TeamCluster;

beforeAll(async () => {
  cluster = open.use(await openTeamCluster({ flags: ['--http2', 'true', '--namespace-write-limit', '1'] }));
  await cluster.createNamespace('team');
  await cluster.grant('team', 'ann', 'edit');
  await cluster.admin.until(
    `${flowControl}/flowschemas`,
    ({ body }) => JSON.stringify(body).split('"Found"').length > defaultFlowSchemas.length,
  );
});
afterAll(() => open.disposeAsync());

/** One HTTP/2 connection, which carries any number of requests. */
async function connectAs(user: string, group?: string): Promise<ClientHttp2Session> {
  const { caCertificate: ca, certificate: cert, privateKey: key } = await cluster.identity(user, group);
  const session = connect(cluster.server.url, { ca, cert, key, peerMaxConcurrentStreams: 10_000 });
  return open.adopt(session, () => session.destroy());
}

async function headersOf(session: ClientHttp2Session, path: string): Promise<IncomingHttpHeaders> {
  return (await once(session.request({ ':path': path }).resume(), 'response'))[0];
}

async function metric(name: string, labels: string): Promise<number> {
  const line = String((await cluster.admin.get('/metrics')).body)
    .split('\n')
    .find((each) => each.startsWith(`apiserver_flowcontrol_${name}{`) && each.includes(labels));
  return Number(line?.split(' ').at(-1) ?? 0);
}

const uidOf = async (path: string): Promise<string> =>
  (await cluster.admin.get(`${flowControl}/${path}`)).body.metadata.uid;

describe('the default objects', () => {
  test('exist, and are named in response headers', async () => {
    const { body } = await cluster.admin.get(`${flowControl}/prioritylevelconfigurations`);
    expect(body.items).toHaveLength(defaultPriorityLevels.length);
    expect(await headersOf(await connectAs('nobody'), '/api/v1/pods')).toMatchObject({
      ':status': 403,
      'x-kubernetes-pf-flowschema-uid': await uidOf('flowschemas/global-default'),
      'x-kubernetes-pf-prioritylevel-uid': await uidOf('prioritylevelconfigurations/global-default'),
    });
    expect(await metric('nominal_limit_seats', '"global-default"')).toBe(49);
  });

  test('are restored, unless an administrator has taken them over', async () => {
    const path = `${flowControl}/flowschemas/probes`;
    const precedence = (wanted: number) =>
      cluster.admin.until(path, ({ body }) => JSON.stringify(body).includes(`"matchingPrecedence":${wanted},`));
    await cluster.admin.send(path, { method: 'DELETE' });
    await precedence(2);
    await cluster.patch(path, { spec: { matchingPrecedence: 7 } });
    await precedence(2);
    const annotations = { 'apf.kubernetes.io/autoupdate-spec': 'false' };
    await cluster.patch(path, { metadata: { annotations }, spec: { matchingPrecedence: 7 } });
    // Once this schema is back, the controller has reconciled all schemas.
    await cluster.admin.send(`${flowControl}/flowschemas/kube-scheduler`, { method: 'DELETE' });
    await cluster.admin.until(`${flowControl}/flowschemas/kube-scheduler`, ({ status }) => status === 200);
    expect((await cluster.admin.get(path)).body.spec).toMatchObject({ matchingPrecedence: 7 });
  });

  test('named exempt and catch-all cannot be changed', async () => {
    const body = { spec: { priorityLevelConfiguration: { name: 'catch-all' } } };
    expect(
      await cluster.admin.send(`${flowControl}/flowschemas/exempt`, { method: 'PATCH', body, headers: mergePatch }),
    ).toMatchObject({
      status: 422,
      body: { message: expect.stringContaining("spec of 'exempt' must equal the fixed value") },
    });
  });
});

test('a schema applies once its level exists, and never to administrators', async () => {
  const subjects = [
    { kind: 'Group', group: { name: 'jailed' } },
    { kind: 'Group', group: { name: 'system:masters' } },
  ];
  const rules = [{ subjects, nonResourceRules: [{ verbs: ['get'], nonResourceURLs: ['/apis/*'] }] }];
  const spec = { matchingPrecedence: 1, priorityLevelConfiguration: { name: 'jail' }, rules };
  const dangling = (wanted: string) =>
    cluster.admin.until(
      `${flowControl}/flowschemas/a-jail`,
      ({ body }) => body.status?.conditions?.[0]?.status === wanted,
    );
  await cluster.create(`${flowControl}/flowschemas`, { metadata: { name: 'a-jail' }, spec });
  await dangling('True');
  const jailed = await connectAs('joe', 'jailed');
  expect(await headersOf(jailed, '/apis/apps')).toMatchObject({ ':status': 200 });
  const limited = { nominalConcurrencyShares: 0, borrowingLimitPercent: 0, limitResponse: { type: 'Reject' } };
  await cluster.create(`${flowControl}/prioritylevelconfigurations`, {
    metadata: { name: 'jail' },
    spec: { type: 'Limited', limited },
  });
  await dangling('False');
  expect(await headersOf(jailed, '/apis/apps')).toMatchObject({ ':status': 429, 'retry-after': '1' });
  expect(await headersOf(jailed, '/api')).toMatchObject({ ':status': 200 });
  expect((await cluster.admin.get('/apis/apps')).status).toBe(200);
  expect(
    await metric('rejected_requests_total', 'flow_schema="a-jail",priority_level="jail",reason="concurrency-limit"'),
  ).toBe(1);
});

test.each([
  ['a user without a role', 'mallory', 'people', 'global-default'],
  ['a service account', 'system:serviceaccount:team:flood', 'system:serviceaccounts', 'service-accounts'],
])('while %s holds ten times the request limit, others are served', async (_who, user, group, schema) => {
  const operator = 'system:serviceaccount:team:operator';
  await cluster.grant('team', operator, 'edit');
  const [ann, elector] = [await cluster.user('ann'), await cluster.user(operator, 'system:serviceaccounts')];
  const flood = await connectAs(user, group);
  const count = 10 * defaultLimits.requestSeats;
  let rejected = 0;
  for (let index = 0; index < count; index += 1)
    flood
      .request({ ':method': 'POST', ':path': reviews, 'content-type': 'application/json', 'content-length': 100 })
      .on('response', () => {
        rejected += 1;
      })
      .on('error', () => undefined)
      .write('{');
  await expect.poll(() => rejected).toBeGreaterThan(count - 600);
  const create = async (client: ApiClient, path: string) =>
    (await client.send(path, { method: 'POST', body: { metadata: { generateName: 'x-' } } })).status;
  expect([
    await create(cluster.admin, '/api/v1/namespaces/team/configmaps'),
    await create(ann, '/api/v1/namespaces/team/configmaps'),
    await create(elector, '/apis/coordination.k8s.io/v1/namespaces/team/leases'),
  ]).toEqual([201, 201, 201]);
  const labels = `flow_schema="${schema}"`;
  expect(await metric('current_executing_requests', labels)).toBeGreaterThan(100);
  flood.destroy();
  await expect
    .poll(
      async () =>
        (await metric('current_executing_requests', labels)) + (await metric('current_inqueue_requests', labels)),
    )
    .toBe(0);
  // The SLI duration leaves out the time in a queue.
  const lines = String((await cluster.admin.get('/metrics')).body).split('\n');
  const sum = (name: string) =>
    Number(lines.find((line) => line.startsWith(`${name}_sum{`) && line.includes('selfsubjectaccess'))?.split(' ')[1]);
  expect(sum('apiserver_request_sli_duration_seconds')).toBeLessThan(sum('apiserver_request_duration_seconds'));
});

describe('dashboard links', () => {
  const link = async (client: ApiClient) => (await client.send('/berth/v1/session/links', { method: 'POST' })).status;

  test('of one user do not keep others from theirs', async () => {
    const mallory = await cluster.user('mallory');
    await Promise.all(Array.from({ length: 1_000 }, () => link(mallory)));
    expect([await link(cluster.admin), await link(await cluster.user('ann'))]).toEqual([201, 201]);
  });

  test('are denied to nodes', async () => {
    const { body } = await cluster.admin.send('/berth/v1/tokens', { method: 'POST', body: { role: 'agent' } });
    const identity = await joinCluster({ url: cluster.server.url, token: body.token, name: 'n1' });
    expect(await link(new ApiClient(cluster.server.url, identity))).toBe(403);
  });

  test('lead to a session that knows the namespaces of its user', async () => {
    expect((await (await cluster.user('ann')).get('/berth/v1/session')).body).toMatchObject({ namespaces: ['team'] });
  });
});

test('a namespace that has written its hourly limit can still delete and renew leases, and others go on', async () => {
  await cluster.createNamespace('loud');
  await cluster.grant('loud', 'ann', 'edit');
  const ann = await cluster.user('ann');
  const path = '/api/v1/namespaces/loud/configmaps';
  await cluster.create(path, { metadata: { name: 'large' }, data: { text: 'x'.repeat(900_000) } });
  // The stored size counts, however small the patch.
  const label = (client: ApiClient, value: string) =>
    client.send(`${path}/large`, { method: 'PATCH', body: { metadata: { labels: { value } } }, headers: mergePatch });
  expect([(await label(ann, 'a')).status, (await label(ann, 'b')).status]).toEqual([200, 200]);
  expect(await label(ann, 'c')).toMatchObject({
    status: 429,
    body: {
      message: expect.stringContaining('the users of the namespace loud have written more than 1 MiB in an hour'),
    },
  });
  const post = { method: 'POST', body: { metadata: { name: 'small' } } };
  const answers = [
    await label(cluster.admin, 'd'),
    await ann.send('/apis/coordination.k8s.io/v1/namespaces/loud/leases', post),
    await ann.send('/api/v1/namespaces/team/configmaps', post),
    await ann.send(`${path}/large`, { method: 'DELETE' }),
  ];
  expect(answers.map(({ status }) => status)).toEqual([200, 201, 201, 200]);
});
