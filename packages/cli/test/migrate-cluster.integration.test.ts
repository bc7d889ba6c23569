import { afterAll, beforeAll, expect, test } from 'vitest';
import { loadKubeconfig } from '../src/client/kubeconfig.ts';
import { type ClusterFixture, openCluster } from './cluster-fixture.ts';
import { check, ingress, object } from './migration-fixture.ts';

let cluster: ClusterFixture;
const rbac = 'rbac.authorization.k8s.io';
const create = <T>(path: string, body: object) => cluster.client.json<T>({ method: 'POST', path, body });

beforeAll(async () => {
  cluster = await openCluster();
  const [core, networking] = ['/api/v1', '/apis/networking.k8s.io/v1'].map((path) => `${path}/namespaces/default`);
  await create(`${core}/services`, object('v1', 'Service', 'web', { spec: { ports: [{ name: 'http', port: 80 }] } }));
  await create(`${core}/secrets`, object('v1', 'Secret', 'tls', { stringData: { 'tls.crt': 'hidden' } }));
  await create(`${networking}/ingresses`, ingress('web', {}, { tls: [{ secretName: 'tls' }] }));
  await create(`${networking}/ingresses`, ingress('gone'));
  await create(`${core}/serviceaccounts`, object('v1', 'ServiceAccount', 'reader'));
  const rules = [{ apiGroups: ['networking.k8s.io'], resources: ['ingresses'], verbs: ['list'] }];
  await create(`/apis/${rbac}/v1/clusterroles`, object(`${rbac}/v1`, 'ClusterRole', 'reader', { rules }));
  const binding = {
    roleRef: { apiGroup: rbac, kind: 'ClusterRole', name: 'reader' },
    subjects: [{ kind: 'ServiceAccount', namespace: 'default', name: 'reader' }],
  };
  await create(`/apis/${rbac}/v1/clusterrolebindings`, object(`${rbac}/v1`, 'ClusterRoleBinding', 'reader', binding));
});
afterAll(() => cluster[Symbol.asyncDispose]());

function kubeconfigWith(user: object, settings: object = {}): Promise<string> {
  const { ca = '', server } = loadKubeconfig(cluster.kubeconfig);
  const config = {
    contexts: [{ name: 'old', context: { cluster: 'old', user: 'old' } }],
    clusters: [{ name: 'old', cluster: { server, 'certificate-authority-data': btoa(ca), ...settings } }],
    users: [{ name: 'old', user }],
  };
  return cluster.file('old.kubeconfig', JSON.stringify(config));
}

test('the Services and Secrets of a cluster are checked, not assumed', async () => {
  const { notChecked, text, verdicts } = await check({ fromKubeconfig: cluster.kubeconfig });
  expect(verdicts).toEqual({
    'default/web': expect.stringMatching(/^differs .*Secret default\/tls must have a PEM certificate/),
    'default/gone': expect.stringMatching(/^differs .*Service default\/gone does not exist/),
  });
  expect(notChecked).toEqual([]);
  expect(text).not.toMatch(/hidden|aGlkZGVu/);
});

test('a credential plugin is run, and the kinds that its user may not list are named', async () => {
  const request = object('authentication.k8s.io/v1', 'TokenRequest', 'reader', { spec: {} });
  const { status } = await create<{ status: object }>(
    '/api/v1/namespaces/default/serviceaccounts/reader/token',
    request,
  );
  const env = [{ name: 'CREDENTIAL', value: JSON.stringify({ status }) }];
  const exec = { command: process.execPath, args: ['-p', 'process.env.CREDENTIAL'], env };
  const { code, notChecked, verdicts } = await check({
    fromKubeconfig: await kubeconfigWith({ exec }),
    fromContext: 'old',
  });
  expect([code, verdicts]).toEqual([1, { 'default/web': 'same', 'default/gone': 'same' }]);
  const messages = notChecked.map(({ message }) => message).join('\n');
  expect(messages).toContain('services in v1 cannot be listed');
  expect(messages).toContain('Secrets cannot be read (Forbidden)');
});

test.each([
  [{ token: 'a' }, { 'proxy-url': 'http://127.0.0.1:1' }, 'has proxy-url, which berth cannot use'],
  [{ 'auth-provider': { name: 'oidc' } }, {}, 'has auth-provider, which berth cannot use'],
  [{ exec: { command: './absent-plugin' } }, {}, 'the plugin ./absent-plugin of user "old" is not installed'],
])('a kubeconfig with %j and %j is an error', async (user, settings, message) => {
  await expect(check({ fromKubeconfig: await kubeconfigWith(user, settings), fromContext: 'old' })).rejects.toThrow(
    message,
  );
});
