import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { berthProgram } from '../src/installation.ts';
import { type CiCluster, configMap, openCiCluster, workload } from './ci-cluster.ts';

const guide = readFileSync(new URL('../../../docs/applications/deploy-from-ci.md', import.meta.url), 'utf8');
const job = /```sh\n(set -e.*?)```/s.exec(guide)?.[1] ?? 'false';
let clusters: readonly CiCluster[];
let directory: string;

/** The account and the context of the guide. */
async function accessTo(cluster: CiCluster, name: string) {
  const rbac = '/apis/rbac.authorization.k8s.io/v1';
  const subjects = [{ kind: 'ServiceAccount', name: 'ci', namespace: 'shop' }];
  const binding = (role: string) => ({
    metadata: { name: 'ci' },
    subjects,
    roleRef: { kind: 'ClusterRole', name: role },
  });
  await cluster.apply('shop', [{ apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name: 'ci' } }]);
  await cluster.create(`${rbac}/namespaces/shop/rolebindings`, binding('edit'));
  await cluster.create(`${rbac}/clusterrolebindings`, binding('berth:capacity-viewer'));
  const issued = await cluster.create('/api/v1/namespaces/shop/serviceaccounts/ci/token', { spec: {} });
  const server = { server: cluster.client.server, 'certificate-authority': join(cluster.dataDir, 'pki/ca.crt') };
  const { token } = (issued as { status: { token: string } }).status;
  return { name, cluster: server, user: { token }, context: { cluster: name, user: name } };
}

beforeAll(async () => {
  const [staging, production] = [await openCiCluster(), await openCiCluster()];
  clusters = [staging, production];
  directory = dirname(staging.dataDir);
  const entries = [await accessTo(staging, 'staging'), await accessTo(production, 'production')];
  const kubeconfig = { clusters: entries, users: entries, contexts: entries, 'current-context': 'staging' };
  writeFileSync(join(directory, 'ci.kubeconfig'), JSON.stringify(kubeconfig));
  mkdirSync(join(directory, 'deploy'));
  symlinkSync(berthProgram, join(directory, 'berth'));
});
afterAll(() => Promise.all(clusters.map((cluster) => cluster[Symbol.asyncDispose]())));

function run(script: string, ...items: readonly object[]): Promise<{ readonly code: number; readonly output: string }> {
  writeFileSync(join(directory, 'deploy/all.json'), JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
  const env = { ...process.env, KUBECONFIG: 'ci.kubeconfig', PATH: `${directory}${delimiter}${process.env['PATH']}` };
  return new Promise((resolve) => {
    execFile('sh', ['-c', script], { cwd: directory, env }, (error, stdout, stderr) =>
      resolve({ code: Number(error?.code ?? 0), output: stdout + stderr }),
    );
  });
}

const web = (image: string, cpu = '100m') =>
  workload('Deployment', 'web', image, {
    annotations: { 'berth.dev/auto-rollback': '5s' },
    spec: { replicas: 2 },
    container: { resources: { requests: { cpu } } },
  });
/** For each cluster, the number of revisions and whether the ConfigMap exists. */
const states = () =>
  Promise.all(
    clusters.map(async ({ names }) => [
      (await names('/apis/apps/v1/namespaces/shop/replicasets')).length,
      (await names('/api/v1/namespaces/shop/configmaps')).includes('old'),
    ]),
  );

test("the guide's job deploys to both clusters with the guide's account", async () => {
  expect(await run(job, web('web:1'), configMap('old'))).toEqual({ code: 0, output: expect.any(String) });
  expect(await states()).toEqual([
    [1, true],
    [1, true],
  ]);
});

test('a failed plan changes nothing', async () => {
  const { code, output } = await run(job, web('web:2', '64'));
  expect([code, output]).toEqual([1, expect.stringMatching(/configmap\/shop\/old +deleted.*FAIL/s)]);
  expect(await states()).toEqual([
    [1, true],
    [1, true],
  ]);
});

test('a rollback exits with 3, and leaves the later cluster untouched', async () => {
  expect(await run(job, web('web:crashing'))).toMatchObject({ code: 3 });
  expect(await states()).toEqual([
    [2, true],
    [1, true],
  ]);
});

test('--dry-run takes a mode only after an equals sign', async () => {
  writeFileSync(join(directory, 'compose.yaml'), 'services: {cache: {image: "cache:1"}}');
  // Without nodes, a stack's images are not inspected.
  for (const node of ['a', 'b']) await clusters[0]?.client.json({ method: 'DELETE', path: `/api/v1/nodes/${node}` });
  const commands = ['apply --dry-run', 'apply --dry-run=client', 'apply --dry-run=yes', 'apply --dry-run=none'];
  const script = [
    ...commands.map((command) => `berth ${command} -n shop -f deploy/ 2>&1 | head -1`),
    'berth stack deploy --dry-run shop 2>/dev/null | grep ^deployment',
    'berth stack deploy --dry-run=client shop 2>/dev/null | grep ^deployment',
  ];
  expect((await run(script.join('\n'), configMap('new'))).output.split('\n')).toEqual([
    'configmap/new created (server dry run)',
    'configmap/new created (dry run)',
    expect.stringContaining('expected one of server, client, none, got "yes"'),
    'configmap/new created',
    'deployment.apps/cache created (dry run)',
    'deployment.apps/cache created (dry run)',
    '',
  ]);
});
