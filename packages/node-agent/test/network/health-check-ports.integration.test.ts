import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { setImmediate as turn } from 'node:timers/promises';
import type { Pod } from '@berth/api';
import { freePort } from '@berth/testing';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { endpoint, port, service } from '../../../../test/support/node-agent/network-table.ts';
import { silentLog } from '../../src/logging/log.ts';
import { HealthCheckPorts } from '../../src/network/health-check-ports.ts';
import { NodeReach } from '../../src/network/node-reach.ts';

test('a health check node port reports the ready endpoints of this node, once the port is free and until its Service is gone', async () => {
  const program = createServer().listen(await freePort(), '127.0.0.1');
  await once(program, 'listening');
  const healthCheckNodePort = (program.address() as AddressInfo).port;
  const warned = Promise.withResolvers<void>();
  const log = { ...silentLog, warn: () => warned.resolve() };
  const reach = new NodeReach('n1');
  using ports = new HealthCheckPorts({ nodeName: 'n1', host: '127.0.0.1', reach, world: realWorld, log });
  const others = [endpoint('10.244.2.2', { nodeName: 'n2' }), endpoint('10.244.1.3', { ready: false })];
  const all = [...others, endpoint('10.244.1.2')];
  const services = [service([port(all), port(all, { port: 443 })], { healthCheckNodePort })];
  const ask = async () => {
    const answer = await fetch(`http://127.0.0.1:${healthCheckNodePort}/healthz`);
    return [answer.status, await answer.json()];
  };
  ports.update(services);
  await warned.promise;
  await once(program.close(), 'close');

  ports.update(services);
  const about = { service: { namespace: 'default', name: 'web' }, serviceProxyHealthy: true };
  // The port opens before the next turn of the event loop.
  await turn();
  expect(await ask()).toEqual([200, { ...about, localEndpoints: 1 }]);
  ports.update([service([port(others)], { healthCheckNodePort })]);
  expect(await ask()).toEqual([503, { ...about, localEndpoints: 0 }]);
  // Without a server, the table still lists a pod that has crashed.
  ports.update(services);
  reach.podChanged({ metadata: {}, spec: {} } as Pod, { phase: 'Running', podIP: '10.244.1.2' });
  expect(await ask()).toEqual([503, { ...about, localEndpoints: 0 }]);
  ports.update([]);
  await expect(ask()).rejects.toThrow('fetch failed');
});
