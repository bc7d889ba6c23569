import { listenerCallCount } from '@berth/registry';
import { expect, test } from 'vitest';
import {
  ApiClient,
  freePorts,
  inMemory,
  startTestServer,
  temporaryDirectory,
} from '../../../../test/support/control-plane/running-server.ts';

// If this fails, give the new listener or watch its `resources` and `whileAny`.
test("a pod's change calls few of a server's listeners, and those of a feature only while it is used", async () => {
  await using directory = await temporaryDirectory();
  const { openStore } = inMemory();
  await using server = await startTestServer({
    name: 's',
    dataDir: directory.path,
    ports: await freePorts(3),
    openStore,
  });
  const client = await ApiClient.admin(server);
  await client.until('/api/v1/namespaces/default/serviceaccounts/default', ({ status }) => status === 200);
  const pods = '/api/v1/namespaces/default/pods';
  const spec = { schedulerName: 'nobody', containers: [{ name: 'c', image: 'web:1' }] };
  /** The lowest of several counts, because the server writes other objects too. */
  const callsPerChange = async (): Promise<number> => {
    const counts: number[] = [];
    while (counts.length < 8) {
      const before = listenerCallCount();
      await client.send(pods, { method: 'POST', body: { metadata: { generateName: 'p' }, spec } });
      counts.push(listenerCallCount() - before);
    }
    return Math.min(...counts);
  };
  const unused = await callsPerChange();
  expect(unused).toBeLessThanOrEqual(17);

  const budgets = '/apis/policy/v1/namespaces/default/poddisruptionbudgets';
  const budget = { metadata: { name: 'b' }, spec: { minAvailable: 1, selector: { matchLabels: { app: 'other' } } } };
  await client.send(budgets, { method: 'POST', body: budget });
  expect(await callsPerChange()).toBe(unused + 1);
  await client.send(`${budgets}/b`, { method: 'DELETE' });
  expect(await callsPerChange()).toBe(unused);
});
