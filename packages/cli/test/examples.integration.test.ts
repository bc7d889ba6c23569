import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Node, Pod, RoleBinding } from '@berth/api';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse } from 'yaml';
import { ApiClient } from '../src/client/api-client.ts';
import { loadKubeconfig } from '../src/client/kubeconfig.ts';
import { type Outcome, type SimulatedCluster, startSimulatedCluster } from './simulated-cluster.ts';

// The directories of examples/, deployed by the users that their READMEs name. No container runs.

let cluster: SimulatedCluster;
let client: ApiClient;

beforeAll(async () => {
  cluster = await startSimulatedCluster({ hasDemo: false });
  client = new ApiClient(loadKubeconfig(cluster.kubeconfig));
});
afterAll(async () => {
  client[Symbol.dispose]();
  await cluster[Symbol.asyncDispose]();
});

const example = (path: string): string => fileURLToPath(new URL(`../../../examples/${path}`, import.meta.url));
const create = (path: string, body: object, user = client) => user.json({ method: 'POST', path, body });
const advance = (time: string) => create('/berth/v1/simulation', { advance: time });
const withoutWarnings = { code: 0, stderr: expect.not.stringMatching(/warning/i) };
const podWith = (container: object) => ({
  metadata: { generateName: 'trial-' },
  spec: { containers: [{ name: 'main', image: 'web:1', ...container }] },
});

async function readyPods(namespace: string, labelSelector = ''): Promise<readonly Pod[]> {
  const path = `/api/v1/namespaces/${namespace}/pods`;
  const { items } = await client.json<{ items: Pod[] }>({ path, query: { labelSelector } });
  return items.filter(({ status }) => status?.containerStatuses?.every(({ ready }) => ready));
}

/** A simulated cluster issues no certificates, so a service account joins the group's bindings in place of a member. */
async function memberOf(group: string) {
  const accounts = '/api/v1/namespaces/default/serviceaccounts';
  await create(accounts, { metadata: { name: group } });
  const { status } = (await create(`${accounts}/${group}/token`, { spec: {} })) as { status: { token: string } };
  const rbac = '/apis/rbac.authorization.k8s.io/v1';
  for (const plural of ['rolebindings', 'clusterrolebindings'])
    for (const binding of (await client.json<{ items: RoleBinding[] }>({ path: `${rbac}/${plural}` })).items) {
      const { metadata, subjects = [] } = binding;
      if (!subjects.some(({ kind, name }) => kind === 'Group' && name === group)) continue;
      const scope = metadata.namespace === undefined ? '' : `/namespaces/${metadata.namespace}`;
      const body = {
        ...binding,
        subjects: [...subjects, { kind: 'ServiceAccount', namespace: 'default', name: group }],
      };
      await client.json({ method: 'PUT', path: `${rbac}${scope}/${plural}/${metadata.name}`, body });
    }
  const kubeconfig = parse(readFileSync(cluster.kubeconfig, 'utf8'));
  kubeconfig.users[0].user = { token: status.token };
  const file = join(cluster.directory, group);
  writeFileSync(file, JSON.stringify(kubeconfig));
  return {
    berth: (...args: readonly string[]): Promise<Outcome> => cluster.berth('--kubeconfig', file, ...args),
    async create(path: string, body: object): Promise<unknown> {
      using own = new ApiClient(loadKubeconfig(file));
      return await create(path, body, own);
    },
  };
}

test("a namespace's admin deploys the shop over three zones, and its drill tells whether it runs", async () => {
  expect(await cluster.berth('apply', '-f', example('shop/cluster-admin.yaml'))).toMatchObject(withoutWarnings);
  const admin = await memberOf('shop-admins');
  // `-k` needs kubectl.
  const { resources } = parse(readFileSync(example('shop/manifests/kustomization.yaml'), 'utf8'));
  const files = (resources as string[]).flatMap((name) => ['-f', example(`shop/manifests/${name}`)]);
  const stringData = { postgres: 'a', replicator: 'b', patroni: 'c', shop: 'd' };
  await admin.create('/api/v1/namespaces/shop/secrets', { metadata: { name: 'db' }, stringData });
  expect(await admin.berth('apply', '-n', 'shop', ...files)).toMatchObject(withoutWarnings);
  await advance('1m');
  const { items: nodes } = await client.json<{ items: Node[] }>({ path: '/api/v1/nodes' });
  const zoneOf = ({ spec }: Pod) =>
    nodes.find(({ metadata }) => metadata.name === spec.nodeName)?.metadata.labels?.['topology.kubernetes.io/zone'];
  for (const app of ['web', 'db'])
    expect(new Set((await readyPods('shop', `app=${app}`)).map(zoneOf))).toEqual(new Set(['dc-1', 'dc-2', 'dc-3']));
  await expect(admin.create('/api/v1/namespaces/shop/pods', podWith({}))).rejects.toThrow('restricted');

  const drill = () => admin.berth('drill', example('shop/drill.yaml'));
  expect(await drill()).toMatchObject({ code: 0, stdout: expect.stringContaining('Grade A') });
  // A fourth member finds no zone, with or without the drill's fault.
  expect(await admin.berth('scale', 'statefulset/db', '--replicas', '4', '-n', 'shop')).toMatchObject({ code: 0 });
  await advance('1m');
  expect(await drill()).toMatchObject({
    code: 1,
    stdout: expect.stringMatching(/FAIL +statefulset\/shop\/db .*Grade F/s),
  });
});

test('a team has its roles, default requests and quota', async () => {
  expect(await cluster.berth('apply', '-f', example('team/cluster-admin.yaml'))).toMatchObject(withoutWarnings);
  const lead = await memberOf('payments-leads');
  expect(await lead.berth('apply', '-f', example('team/team.yaml'))).toMatchObject(withoutWarnings);
  const developer = await memberOf('payments-developers');
  const support = await memberOf('payments-support');
  await advance('5s');
  const pods = '/api/v1/namespaces/payments/pods';
  await expect(support.create(pods, podWith({}))).rejects.toThrow('forbidden');
  expect(await developer.create(pods, podWith({}))).toMatchObject({
    spec: { containers: [{ resources: { requests: { cpu: '100m' } } }] },
  });
  const large = podWith({ resources: { requests: { cpu: '4' } } });
  await expect(developer.create(pods, large)).rejects.toThrow('exceeded quota');
  await expect(developer.create(pods, podWith({ securityContext: { privileged: true } }))).rejects.toThrow('baseline');
  expect(await lead.berth('delete', 'resourcequota', 'team', '-n', 'payments')).toMatchObject({
    stderr: expect.stringContaining('forbidden'),
  });

  expect((await support.berth('status', '-n', 'payments')).stdout).toContain('Pods: 1 ');
  expect(await support.berth('status')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('nothing was checked, because you may not list objects in the namespace default'),
  });
});

test("a namespace's admin deploys the Compose stack, which asks for a certificate", async () => {
  const labels = { 'pod-security.kubernetes.io/enforce': 'baseline' };
  await create('/api/v1/namespaces', { metadata: { name: 'blog', labels } });
  await create('/apis/rbac.authorization.k8s.io/v1/namespaces/blog/rolebindings', {
    metadata: { name: 'blog-admins' },
    roleRef: { kind: 'ClusterRole', name: 'admin' },
    subjects: [{ kind: 'Group', name: 'blog-admins' }],
  });
  const admin = await memberOf('blog-admins');
  const secret = { metadata: { name: 'db-password' }, stringData: { 'db-password': 'a' } };
  await admin.create('/api/v1/namespaces/blog/secrets', secret);
  const deployed = await admin.berth(
    'stack',
    'deploy',
    '-c',
    example('compose-stack/compose.yaml'),
    'blog',
    '--no-wait',
  );
  // Modelled nodes cannot inspect images.
  const warnings = deployed.stderr.replace(/.* no node can be asked about .*\n/g, '');
  expect([deployed.code, warnings]).toEqual([
    0,
    expect.stringMatching(/^Note: Berth differs from Compose in health checks and edited secrets\. .*\n$/),
  ]);
  expect(await admin.berth('apply', '-f', example('compose-stack/backup.yaml'), '-n', 'blog')).toMatchObject(
    withoutWarnings,
  );
  await advance('2m');
  expect(await readyPods('blog')).toHaveLength(2);
  expect(
    await client.json({ path: '/apis/networking.k8s.io/v1/namespaces/blog/ingresses/blog-ingress' }),
  ).toMatchObject({
    metadata: { annotations: { 'kubernetes.io/tls-acme': 'true' } },
    spec: { tls: [{ hosts: ['blog.example.com'] }] },
  });
});
