import { countedTimers, realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import {
  ApiClient,
  freePorts,
  startTestServer,
  temporaryDirectory,
} from '../../../../test/support/control-plane/running-server.ts';

test('a server that has been stopped leaves no timer', async () => {
  await using directory = await temporaryDirectory();
  const timers = countedTimers(realWorld.timers);
  const world = { ...realWorld, timers };
  const server = await startTestServer({ name: 's1', dataDir: directory.path, ports: await freePorts(3), world });
  try {
    await server.ready();
    const admin = await ApiClient.admin(server);
    const path = '/api/v1/namespaces/default/configmaps';
    await admin.send(path, { method: 'POST', body: { metadata: { name: 'one' } } });
    expect(timers.open).not.toEqual([]);
  } finally {
    await server[Symbol.asyncDispose]();
  }
  expect(timers.open).toEqual([]);
});
