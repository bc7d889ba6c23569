import { realWorld } from '@berth/world';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { temporaryDirectory } from '../../../../test/support/control-plane/running-server.ts';
import { ScriptedAgent } from '../../../../test/support/control-plane/scripted-agent.ts';
import { TestCluster } from '../../../../test/support/control-plane/test-cluster.ts';
import { joinCluster } from '../../src/join/join-client.ts';
import type { EtcdServer } from './etcd-server.ts';

// These tests run complete servers, with their own threads and processes, on a machine that may be busy.

/** The tests of a cluster. `startEtcd` provides an external store; without it, the servers use the embedded one. */
export function threeServers(startEtcd?: () => Promise<EtcdServer>): void {
  let directory: Awaited<ReturnType<typeof temporaryDirectory>>;
  let etcd: EtcdServer | undefined;
  let cluster: TestCluster;
  beforeAll(async () => {
    directory = await temporaryDirectory();
    etcd = await startEtcd?.();
    const flags = etcd === undefined ? [] : ['--store', `etcd://${etcd.endpoint}`];
    cluster = await TestCluster.start(directory.path, flags);
  });
  afterAll(async () => {
    await cluster[Symbol.asyncDispose]();
    await etcd?.[Symbol.asyncDispose]();
    await directory[Symbol.asyncDispose]();
  });

  test('know each other and one leader', async () => {
    for (const name of ['s1', 's2', 's3']) {
      const admin = await cluster.admin(name);
      const { body } = await admin.until(
        '/berth/v1/servers',
        ({ body }) => body.items.length === 3 && body.leader !== '',
      );
      expect(body.items.map((item) => item.name)).toEqual(['s1', 's2', 's3']);
      expect(body.items.filter(({ leads }) => leads)).toHaveLength(1);
    }
  });

  test('what is written on one can be read on every other', async () => {
    const path = '/api/v1/namespaces/default/configmaps';
    const [one, two, three] = await Promise.all(['s1', 's2', 's3'].map((name) => cluster.admin(name)));
    await one?.until('/api/v1/namespaces/default', ({ status }) => status === 200);
    for (const [at, writer] of [one, two, three].entries()) {
      const body = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: `c${at}` } };
      expect((await writer?.send(path, { method: 'POST', body }))?.status).toBe(201);
      for (const reader of [one, two, three]) expect((await reader?.get(`${path}/c${at}`))?.status).toBe(200);
    }
  });

  // The simulation covers the embedded store, with a real partition.
  if (startEtcd !== undefined)
    test('replace a leader that gets no session report of a node that keeps returning', async () => {
      const admin = await cluster.admin('s1');
      const { leader } = (await admin.get('/berth/v1/servers')).body;
      const node = { apiVersion: 'v1', kind: 'Node', metadata: { name: 'unreported' } };
      await admin.send('/api/v1/nodes', { method: 'POST', body: node });
      const path = '/api/v1/nodes/unreported';
      for (let returns = 0; returns < 2; returns++) {
        await admin.until(path, ({ body }) => body.status?.conditions?.[0]?.status === 'Unknown');
        // This is all that the leader sees of a session on a server that cannot reach it.
        const body = { ...node, status: { conditions: [{ type: 'Ready', status: 'True' }] } };
        expect((await admin.send(`${path}/status`, { method: 'PUT', body })).status).toBe(200);
      }
      await admin.until('/berth/v1/servers', ({ body }) => body.leader !== '' && body.leader !== leader);
      expect((await admin.send(path, { method: 'DELETE' })).status).toBe(200);
    });

  test('serve a node wherever its agent is connected, and keep it when the leader stops', async () => {
    const before = await cluster.admin('s1');
    const leader = (await before.get('/berth/v1/servers')).body.leader;
    const [home, other] = ['s1', 's2', 's3'].filter((name) => name !== leader);
    if (home === undefined || other === undefined) throw new Error('expected three servers');
    const { body } = await before.send('/berth/v1/tokens', { method: 'POST', body: { role: 'agent' } });
    const url = cluster.running.get(other)?.url ?? '';
    const identity = await joinCluster({ url, token: body.token, name: 'n1' });
    using agent = new ScriptedAgent(cluster.gatewayOf(home), 'n1', identity);
    const capacity = { cpu: '4', memory: '8Gi', pods: '110' };
    agent.hello({}, { status: { capacity, allocatable: capacity } });
    agent.keepAlive();
    const admin = await cluster.admin(other);
    const isReady = async (): Promise<void> =>
      void (await admin.until(
        '/api/v1/nodes/n1',
        ({ body }) =>
          body.status?.conditions?.some(({ status, type }) => type === 'Ready' && status === 'True') === true,
      ));
    await isReady();

    // The leader schedules the pod, a second server holds the agent's session, and the third serves the logs.
    const pods = '/api/v1/namespaces/default/pods';
    await admin.until('/api/v1/namespaces/default/serviceaccounts/default', ({ status }) => status === 200);
    const pod = {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 'web' },
      spec: { containers: [{ name: 'c', image: 'web:1' }] },
    };
    const created = await admin.send(pods, { method: 'POST', body: pod });
    await agent.next('pod');
    const state = { running: { startedAt: '2026-01-01T00:00:00Z' } };
    const containerStatuses = [{ name: 'c', ready: true, restartCount: 0, image: 'web:1', imageID: 'x', state }];
    agent.podStatus(
      { namespace: 'default', name: 'web', uid: created.body.metadata.uid },
      { phase: 'Running', containerStatuses },
    );
    await admin.until(`${pods}/web`, ({ body }) => body.status?.phase === 'Running');
    const logs = admin.get(`${pods}/web/log`);
    await agent.answerLogs('from another server\n');
    expect(await logs).toEqual({ status: 200, body: 'from another server\n' });

    // Usage is reported to one server and shared with all.
    const usage = { cpuNanocores: 250_000_000, memoryBytes: 64 * 2 ** 20, windowMs: 10_000 };
    const { uid } = created.body.metadata;
    const used = {
      takenAtMs: Date.UTC(2026, 0, 1),
      node: usage,
      pods: [{ uid, containers: [{ name: 'c', usage }] }],
      series: [],
    };
    // Report repeatedly, as agents do, because servers discard a late report.
    using _reports = realWorld.timers.every(500, () => agent.send({ $case: 'usage', value: used }));
    for (const name of ['s1', 's2', 's3']) {
      const { body } = await (await cluster.admin(name)).until(
        '/apis/metrics.k8s.io/v1beta1/namespaces/default/pods/web',
        ({ status }) => status === 200,
      );
      expect(body['containers']).toEqual([{ name: 'c', usage: { cpu: '250000000n', memory: '65536Ki' } }]);
    }

    await cluster.stop(leader);
    const { body: after } = await admin.until(
      '/berth/v1/servers',
      ({ body }) => body.leader !== '' && body.leader !== leader,
    );
    expect([home, other]).toContain(after.leader);
    const configMap = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'after' } };
    expect(
      (await admin.send('/api/v1/namespaces/default/configmaps', { method: 'POST', body: configMap })).status,
    ).toBe(201);
    await isReady();

    await cluster.run(leader);
    const back = await cluster.admin(leader);
    expect((await back.get('/api/v1/namespaces/default/configmaps/after')).status).toBe(200);
  });

  test('a removed server is rejected by the others and reports its removal', async () => {
    const [one, removed] = [await cluster.admin('s1'), await cluster.admin('s3')];
    const remove = (name: string): ReturnType<typeof one.send> =>
      one.send(`/berth/v1/members/${name}/remove`, { method: 'POST' });
    expect((await remove('s9')).status).toBe(404);
    expect((await remove('s1')).status).toBe(409);
    expect((await remove('s3')).status).toBe(200);
    const url = cluster.running.get('s1')?.url ?? '';
    expect((await removed.at(url).get('/api/v1/namespaces')).status).toBe(401);
    const { body } = await removed.until('/readyz', ({ status }) => status !== 200);
    expect(body).toContain('member-of-cluster');
  });
}
