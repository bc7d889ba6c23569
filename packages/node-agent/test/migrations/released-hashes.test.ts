import { podTemplateHash, resources } from '@berth/api';
import { expect, test } from 'vitest';
import { createdObject } from '../../../../test/support/api/created-object.ts';
import { configHash } from '../../src/pod-model/config-hash.ts';

const web = {
  name: 'web',
  image: 'web:1',
  ports: [{ containerPort: 80 }],
  env: [{ name: 'A', valueFrom: { secretKeyRef: { name: 's', key: 'k' } } }],
  volumeMounts: [{ name: 'v0', mountPath: '/v', readOnly: true }],
  readinessProbe: { httpGet: { port: 80 } },
  livenessProbe: { grpc: { port: 80 } },
  resources: { limits: { cpu: '1' } },
  securityContext: { runAsUser: 1 },
};
const sources = [
  { emptyDir: {} },
  { configMap: { name: 'c' } },
  { secret: { secretName: 's' } },
  { downwardAPI: {} },
  { image: { reference: 'data:1' } },
  { projected: { sources: [{ serviceAccountToken: { path: 't' } }] } },
];
const spec = {
  containers: [web],
  initContainers: [{ ...web, name: 'side', restartPolicy: 'Always' }],
  volumes: sources.map((source, at) => ({ name: `v${at}`, ...source })),
  securityContext: { supplementalGroups: [1] },
  topologySpreadConstraints: [{ topologyKey: 'zone', maxSkew: 1, labelSelector: {}, matchLabelKeys: ['app'] }],
};

// 0.2.0 computed these values. A different one would restart pods after the upgrade.
test('a template and its container have the same hashes as in 0.2.0', () => {
  const body = { metadata: { name: 'web' }, spec: { template: { metadata: { labels: { app: 'web' } }, spec } } };
  const { template } = createdObject(resources.deployments, body).spec;
  expect([podTemplateHash(template), template.spec?.containers.map(configHash)]).toEqual([
    '649cb8c9fc',
    ['ac14355a0a5d7cfb'],
  ]);
});
