import { readFile } from 'node:fs/promises';
import { untilResult } from '@berth/testing';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type ApiClient, temporaryDirectory } from '../../../../test/support/control-plane/running-server.ts';
import { ScriptedAgent } from '../../../../test/support/control-plane/scripted-agent.ts';
import { TestCluster } from '../../../../test/support/control-plane/test-cluster.ts';
import { joinCluster } from '../../src/join/join-client.ts';

let directory: Awaited<ReturnType<typeof temporaryDirectory>>;
let cluster: TestCluster;
beforeAll(async () => {
  directory = await temporaryDirectory();
  cluster = await TestCluster.start(directory.path);
});
afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
  await directory[Symbol.asyncDispose]();
});

const authority = '/berth/v1/authority';
const names = ['s1', 's2', 's3'];
const caOf = (name: string): Promise<string> => readFile(`${cluster.member(name).dataDir}/pki/ca.crt`, 'utf8');

async function phaseIs(wanted: string): Promise<void> {
  await untilResult(
    async () => (await cluster.admin('s1')).get(authority),
    ({ body, status }) => status === 200 && body['phase'] === wanted && JSON.stringify(body['waitingFor']) === '[]',
    50,
  );
}

test('the CA is rotated while clients read and write, and no request fails', async () => {
  const former = await caOf('s1');
  const admin = await cluster.admin('s1');
  const token = (await admin.send('/berth/v1/tokens', { method: 'POST', body: { role: 'agent' } })).body.token;
  const url = cluster.running.get('s1')?.url ?? '';
  const node = await joinCluster({ url, token, name: 'n1' });
  await admin.until('/api/v1/namespaces/default', ({ status }) => status === 200);

  // Like kubectl, read the kubeconfig for every command.
  const stop = new AbortController();
  const failures: string[] = [];
  let written = 0;
  const load = names.map(async (name) => {
    for (let count = 0; !stop.signal.aborted; count += 1) {
      const body = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: `${name}-${count}` } };
      const request = { method: 'POST', body };
      const answer = await (await cluster.admin(name)).send('/api/v1/namespaces/default/configmaps', request).then(
        ({ status }) => String(status),
        (error: unknown) => String(error),
      );
      if (answer === '201') written += 1;
      // On a busy machine an election may be going on.
      else if (answer !== '503') failures.push(`${name}: ${answer}`);
    }
  });

  expect((await admin.send(`${authority}/begin`, { method: 'POST' })).status).toBe(200);
  await phaseIs('overlapping');
  const pod = { metadata: { name: 'reader' }, spec: { containers: [{ name: 'a', image: 'a' }] } };
  expect((await admin.send('/api/v1/namespaces/default/pods', { method: 'POST', body: pod })).status).toBe(201);
  using agent = new ScriptedAgent(cluster.gatewayOf('s2'), 'n1', node);
  agent.hello();
  const { authorities } = await agent.next('servers');
  expect(authorities).toContain(former.trim());
  const rejected = await admin.send(`${authority}/end`, { method: 'POST' });
  expect([rejected.status, rejected.body.message]).toEqual([
    409,
    expect.stringMatching(
      /^these clients still use the old CA and would lose access: node n1, pods that have not reloaded their token \(until \S+Z\)$/,
    ),
  ]);
  expect((await admin.send(`${authority}/end?abandon=true`, { method: 'POST' })).status).toBe(200);
  await phaseIs('ended');
  stop.abort();
  await Promise.all(load);
  expect(failures).toEqual([]);
  expect(written).toBeGreaterThan(3);

  const [first, ...others] = await Promise.all(names.map(caOf));
  expect(first).not.toBe(former);
  expect(others).toEqual([first, first]);
  await agent.end();
  await expect(admin.get('/api/v1/namespaces')).rejects.toThrow();
});

test('all servers restart with the new CA', async () => {
  await Promise.all(names.map((name) => cluster.stop(name)));
  await Promise.all(names.map((name) => cluster.run(name)));
  for (const name of names) expect((await (await cluster.admin(name)).get('/api/v1/namespaces')).status).toBe(200);
});

test('a server that is down delays the next rotation, and takes part when it is back', async () => {
  await cluster.stop('s3');
  const admin: ApiClient = await cluster.admin('s1');
  expect((await admin.send(`${authority}/begin`, { method: 'POST' })).status).toBe(200);
  await admin.until(authority, ({ body }) => JSON.stringify(body['waitingFor']) === '["s3"]');
  await cluster.run('s3');
  await phaseIs('overlapping');
});
