import { expect, test } from 'vitest';
import { configKey, type Pod, podReferences } from '../src/index.ts';

test('a pod refers to everything that its containers and volumes name, each once', () => {
  const pod: Pod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'p', namespace: 'ns' },
    spec: {
      serviceAccountName: 'robot',
      imagePullSecrets: [{ name: 'pull' }],
      initContainers: [{ name: 'i', envFrom: [{ secretRef: { name: 'init' } }] }],
      containers: [
        {
          name: 'c',
          envFrom: [{ configMapRef: { name: 'settings' } }],
          env: [
            { name: 'A', valueFrom: { configMapKeyRef: { name: 'settings', key: 'a' } } },
            { name: 'B', valueFrom: { secretKeyRef: { name: 'password', key: 'b' } } },
            { name: 'C', value: 'plain' },
          ],
        },
      ],
      volumes: [
        { name: 'v1', configMap: { name: 'files' } },
        { name: 'v2', secret: { secretName: 'tls' } },
        { name: 'v3', emptyDir: {} },
        {
          name: 'v4',
          projected: {
            sources: [
              { configMap: { name: 'projected' } },
              { secret: { name: 'projected' } },
              { serviceAccountToken: { path: 'token' } },
            ],
          },
        },
      ],
    },
  };
  expect(podReferences(pod).map(configKey)).toEqual([
    'ServiceAccount/ns/robot',
    'Secret/ns/pull',
    'Secret/ns/init',
    'ConfigMap/ns/settings',
    'Secret/ns/password',
    'ConfigMap/ns/files',
    'Secret/ns/tls',
    'ConfigMap/ns/projected',
    'Secret/ns/projected',
    'ConfigMap/ns/kube-root-ca.crt',
  ]);
});

test.each(['initContainers', 'containers', 'ephemeralContainers'])(
  'the sources of the environment variables of %s count as references',
  (list) => {
    const container = {
      name: 'c',
      envFrom: [{ configMapRef: { name: 'settings' } }],
      env: [{ name: 'A', valueFrom: { secretKeyRef: { name: 'password', key: 'a' } } }],
    };
    const pod: Pod = {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { namespace: 'ns' },
      spec: { containers: [], [list]: [container] },
    };
    expect(podReferences(pod).map(configKey)).toEqual([
      'ServiceAccount/ns/default',
      'ConfigMap/ns/settings',
      'Secret/ns/password',
    ]);
  },
);
