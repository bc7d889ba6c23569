import { expect, test } from 'vitest';
import { waitedMs } from '../../src/http/request-state.ts';
import { WebhookServer } from '../admission/webhook-server.ts';
import { startServerWithNode } from './server-with-node.ts';

test('the SLI duration of a request leaves out the time in webhooks', async () => {
  await using cluster = await startServerWithNode();
  const { admin } = cluster;
  let heldMs = 0;
  await using server = await WebhookServer.open(async () => {
    const fromMs = performance.now();
    await admin.get('/api/v1/namespaces');
    heldMs += performance.now() - fromMs;
    return { allowed: true };
  });
  const rules = [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['configmaps'] }];
  const webhook = { clientConfig: server.client, rules, sideEffects: 'None', admissionReviewVersions: ['v1'] };
  await admin.send('/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations', {
    method: 'POST',
    body: { metadata: { name: 'slow' }, webhooks: [{ name: 'slow.example.com', ...webhook }] },
  });
  const body = { metadata: { generateName: 'a-' } };
  await expect
    .poll(() => admin.send('/api/v1/namespaces/default/configmaps', { method: 'POST', body }).then(() => heldMs))
    .toBeGreaterThan(0);

  const metrics = String((await admin.get('/metrics')).body).split('\n');
  const labels = 'verb="POST",group="",version="v1",resource="configmaps",subresource="",scope="namespace"';
  const sample = (series: string) => Number(metrics.find((line) => line.startsWith(`${series} `))?.split(' ')[1]);
  const whole = sample(`apiserver_request_duration_seconds_sum{${labels}}`);
  const own = sample(`apiserver_request_sli_duration_seconds_sum{${labels},component="apiserver"}`);
  expect(own).toBeGreaterThan(0);
  expect(whole - own).toBeGreaterThanOrEqual(heldMs / 1000);
});

test('waits that overlap count once, and an open wait counts until now', () => {
  const waits = [{ fromMs: 12, toMs: 14 }, { fromMs: 10, toMs: 20 }, { fromMs: 15, toMs: 25 }, { fromMs: 40 }];
  expect(waitedMs(waits, 41)).toBe(16);
});
