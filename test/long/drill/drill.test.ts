import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { type Deployment, isNodeReady, type Node } from '@berth/api';
import type { Drill } from '@berth/api/drill';
import { loadForks } from '@berth/fork';
import { parsePlanRequest, runScenario } from '@berth/scenario';
import { realWorld } from '@berth/world';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ApiClient } from '../../../packages/cli/src/client/api-client.ts';
import { loadKubeconfig } from '../../../packages/cli/src/client/kubeconfig.ts';
import { devDirectory } from '../../../packages/cli/src/dev/cluster-state.ts';
import { kill, start } from '../../../packages/cli/src/dev/dev-cluster.ts';
import type { DrillResult } from '../../../packages/cli/src/drill/drill-result.ts';
import { LocalDriver } from '../../../packages/cli/src/drill/local-driver.ts';
import { clusterSource } from '../../../packages/cli/src/plan/fork-source.ts';
import { terminalSteps } from '../../../packages/cli/src/terminal/steps.ts';
import { processTerminal } from '../../../packages/cli/src/terminal/terminal.ts';
import { suiteWithCluster } from '../../system/support/cluster-suite.ts';
import { root } from '../../system/support/command.ts';
import { webDeployment } from '../../system/support/manifests.ts';
import { until } from '../../system/support/waiting.ts';
import { compare, scenarios } from './comparison.ts';

const cluster = suiteWithCluster((each) => each.dev('up', '--dcs', '3', '--nodes', '1', '--port', '0'));
const terminal = processTerminal();
const dev = {
  directory: devDirectory(cluster.directory),
  steps: terminalSteps(terminal, realWorld.clock),
  world: realWorld,
};
const withinMs = 120_000;
const replicas = { web: 3, huge: 0 };
let client: ApiClient;

const drillOf = (name: string, spec: object) => ({
  apiVersion: 'berth.dev/v1',
  kind: 'Drill',
  metadata: { name },
  spec: { limits: { namespaces: ['shop'] }, ...spec },
});
const eventually = <T>(what: string, poll: () => Promise<T> | T, condition: (seen: T) => boolean) =>
  until({ what, withinMs, poll, condition });
const nodeNamed = (name: string) => client.json<Node>({ path: `/api/v1/nodes/${name}` });

async function restoreWorkloads(): Promise<void> {
  const apps = '/apis/apps/v1/namespaces/shop';
  const patch = { method: 'PATCH', contentType: 'application/merge-patch+json' } as const;
  for (const [name, count] of Object.entries(replicas))
    await client
      .withRetries(realWorld)
      .json({ ...patch, path: `${apps}/deployments/${name}/scale`, body: { spec: { replicas: count } } });
  for (const path of ['deployments/web', 'deployments/huge', 'statefulsets/db'])
    await eventually(
      `${path} is ready`,
      () => client.json<Deployment>({ path: `${apps}/${path}` }),
      ({ spec, status }) => [status?.readyReplicas ?? 0, status?.replicas ?? 0].every((n) => n === spec.replicas),
    );
  for (const name of ['node-1', 'node-2', 'node-3']) await eventually(name, () => nodeNamed(name), isNodeReady);
}

beforeAll(async () => {
  client = new ApiClient(loadKubeconfig(cluster.kubeconfig));
  const namespace = { name: 'shop', labels: { 'berth.dev/drills': 'allowed' } };
  const db = webDeployment({ name: 'db', replicas: 1 }) as Deployment;
  const service = (name: string) => ({
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name },
    spec: { selector: { app: name }, ports: [{ port: 8080 }] },
  });
  await cluster.kubectl
    .in('shop')
    .apply(
      { apiVersion: 'v1', kind: 'Namespace', metadata: namespace },
      webDeployment({ name: 'web', replicas: replicas.web }),
      webDeployment({ name: 'huge', replicas: replicas.huge, spec: { nodeSelector: { size: 'huge' } } }),
      { ...db, kind: 'StatefulSet', spec: { ...db.spec, serviceName: 'db' } },
      service('web'),
      service('db'),
    );
  await cluster.berth('drill', 'ceiling', '--nodes', '2', '--duration', '10m');
  await restoreWorkloads();
});

afterAll(() => client?.[Symbol.dispose]());

test('one drill passes on a fork, on the local cluster and as a Drill object', async () => {
  const steps = [
    { killContainer: { pod: 'shop/db-0' } },
    { moveLeader: {} },
    { drain: { node: 'node-1' }, for: '3s' },
    // On a real cluster, the second move is made by a runner that is no longer the leader.
    { moveLeader: {} },
    { silence: { node: 'node-2' }, for: '6s' },
  ];
  const file = JSON.stringify(drillOf('basics', { steps, checks: [{ recovered: { within: '90s' } }] }));
  for (const on of ['fork', 'local', 'cluster']) {
    const format = on === 'cluster' ? [] : ['-o', 'json'];
    const { code, stderr, stdout } = await cluster.attemptBerth(['drill', '-', '--on', on, ...format], file);
    process.stdout.write(`${on}:\n${stderr}${on === 'cluster' ? stdout : ''}`);
    expect.soft(code, `${on}: ${stderr}${stdout}`).toBe(0);
    if (on === 'cluster') expect(stdout).toMatch(/^Grade A \(predicted: A\)$/m);
    else expect.soft((JSON.parse(stdout) as DrillResult).measured?.grade).toBe(on === 'fork' ? undefined : 'A');
    await restoreWorkloads();
  }
});

test('every fault ends on time after all servers are killed', async () => {
  const steps = [{ drain: { node: 'node-1' } }, { silence: { node: 'node-2' }, for: '12s' }];
  const path = '/apis/berth.dev/v1/drills';
  const logged = (text: string) =>
    cluster
      .logTail('node-2', 100_000)
      .split('\n')
      .filter((line) => line.includes(`"fault":"${metadata.uid}`) && line.includes(text))
      .map((line) => new Date((JSON.parse(line) as { time: string | number }).time).getTime());
  const { metadata } = await client.json<Drill>({ method: 'POST', path, body: drillOf('outage', { steps }) });
  const [startedMs = 0] = await eventually(
    'the silence starts',
    () => logged('starting a fault'),
    (times) => times.length > 0,
  );
  expect((await nodeNamed('node-1')).spec.unschedulable).toBe(true);
  const servers = ['server-1', 'server-2', 'server-3'];
  for (const name of servers) await kill(dev, name);
  try {
    const [endedMs = 0] = await eventually(
      'the silence ends',
      () => logged('its deadline'),
      (times) => times.length > 0,
    );
    process.stdout.write(`a silence of 12000 ms ended after ${endedMs - startedMs} ms without servers\n`);
    expect(Math.abs(endedMs - startedMs - 12_000)).toBeLessThan(2_000);
  } finally {
    for (const name of servers) await start(dev, name);
  }
  const { status } = await eventually(
    'the drill ends',
    () => client.json<Drill>({ path: `${path}/outage` }),
    (drill) => drill.status?.phase !== 'Running',
  );
  expect(status).toMatchObject({ phase: 'Aborted', message: 'aborted: the leader changed' });
  await eventually(
    'node-1 is uncordoned',
    () => nodeNamed('node-1'),
    ({ spec }) => spec.unschedulable !== true,
  );
  await restoreWorkloads();
});

test('deleting a Drill ends a silence before its deadline', async () => {
  const path = '/apis/berth.dev/v1/drills';
  const body = drillOf('deleted', { steps: [{ silence: { node: 'node-3' }, for: '9m' }] });
  await client.json({ method: 'POST', path, body });
  await eventually(
    'node-3 is lost',
    () => nodeNamed('node-3'),
    (node) => !isNodeReady(node),
  );
  await client.json({ method: 'DELETE', path: `${path}/deleted` });
  await restoreWorkloads();
});

test('Ctrl-C heals the faults of a local drill', async () => {
  const file = join(cluster.directory, '..', 'interrupted.json');
  writeFileSync(file, JSON.stringify(drillOf('interrupted', { steps: [{ lose: { node: 'node-3' }, for: '9m' }] })));
  const env = { ...process.env, ...cluster.environment };
  const child = spawn(join(root, 'berth'), ['drill', file, '--on', 'local'], {
    env,
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  child.stderr.on('data', (chunk: Buffer) => chunk.includes('node-3 lost: 1 node') && child.kill('SIGINT'));
  expect((await once(child, 'close'))[0]).toBe(3);
  expect((await cluster.host('node-3')).pid).toBeDefined();
  await restoreWorkloads();
});

test('30 scenarios are run and compared with their predictions', async () => {
  const { forkStateOf, planForks, readSource } = await loadForks();
  const host = { mayWrite: async () => true, onRun: () => undefined, settleLimitMs: 60_000 };
  const totals = { ran: 0, matched: 0, onTime: 0, sameVerdict: 0 };
  for (const { spec, title } of scenarios) {
    const request = parsePlanRequest(spec);
    const state = forkStateOf(await readSource(await clusterSource(client.withRetries(realWorld), {})));
    const predicted = (await planForks(state, request, host)).runs[0] ?? expect.unreachable();
    const driver = new LocalDriver({ dev, client, terminal, signal: new AbortController().signal });
    const measured = await runScenario(driver, request, { findings: () => driver.drains.findings });
    expect.soft(measured.findings.filter(({ check }) => check === 'aborted')).toEqual([]);
    const { differences, isOnTime } = compare(predicted, measured);
    totals.ran++;
    totals.matched += Number(differences.length === 0);
    totals.onTime += Number(isOnTime);
    totals.sameVerdict += Number(!differences.some((text) => text.startsWith('verdict')));
    const times = [predicted, measured].map(({ workloads }) =>
      workloads.map(({ name, longestMs }) => `${name}=${longestMs}`),
    );
    process.stdout.write(
      `${JSON.stringify({ title, differences, isOnTime, times, totals, load: loadavg()[0]?.toFixed(1) })}\n`,
    );
    await restoreWorkloads();
  }
});
