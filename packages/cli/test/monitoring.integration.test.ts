import { fileURLToPath } from 'node:url';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { ApiClient } from '../src/client/api-client.ts';
import { loadKubeconfig } from '../src/client/kubeconfig.ts';
import { apply } from '../src/commands/apply.ts';
import { openCluster, recordingTerminal } from './cluster-fixture.ts';

const manifests = fileURLToPath(new URL('../../../deploy/monitoring/monitoring.yaml', import.meta.url));

test('the Prometheus and Grafana manifests are accepted, and their account can read metrics and discover targets', async () => {
  await using cluster = await openCluster();
  const terminal = recordingTerminal();
  const options = { filename: [manifests], namespace: 'monitoring', dryRun: false };
  expect(await apply(cluster.client, terminal, realWorld, options)).toBe(0);
  expect(terminal.take().err).toEqual(['8 objects: 8 created']);

  const { status } = await cluster.client.json<{ status: { token: string } }>({
    method: 'POST',
    path: '/api/v1/namespaces/monitoring/serviceaccounts/prometheus/token',
    body: { spec: {} },
  });
  const { ca, namespace, server } = loadKubeconfig(cluster.kubeconfig);
  const access = { ca, namespace, server, token: status.token, clientCertificate: undefined, clientKey: undefined };
  using prometheus = new ApiClient(access);
  expect(await prometheus.text({ path: '/metrics', accept: '*/*' })).toContain('\nberth_store_has_leader 1\n');
  for (const path of [
    '/api/v1/nodes',
    '/api/v1/pods',
    '/apis/discovery.k8s.io/v1/namespaces/default/endpointslices',
    '/api/v1/namespaces/default/services',
  ])
    await prometheus.json({ path });
  await expect(prometheus.json({ path: '/api/v1/secrets' })).rejects.toThrow('secrets is forbidden');
});
