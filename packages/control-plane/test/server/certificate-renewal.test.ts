import { connect } from 'node:tls';
import { until } from '@berth/testing';
import type { World } from '@berth/world';
import { expect, test } from 'vitest';
import {
  freePorts,
  inMemory,
  startTestServer,
  temporaryDirectory,
} from '../../../../test/support/control-plane/running-server.ts';
import { shiftedWorld } from '../security/shifted-world.ts';

// These tests run complete servers, with their own threads and processes, on a machine that may be busy.

const dayMs = 24 * 3_600_000;
const renewalCheckMs = 60_000;

/** The days, rounded, until the certificate that a new connection receives expires. */
function daysLeftAt(port: number): Promise<number> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host: '127.0.0.1', port, rejectUnauthorized: false, ALPNProtocols: ['h2', 'http/1.1'] });
    socket.once('secureConnect', () => {
      resolve(Math.round((Date.parse(socket.getPeerCertificate().valid_to) - Date.now()) / dayMs));
      socket.destroy();
    });
    socket.once('error', reject);
  });
}

test('a running server serves a new certificate on all ports after two thirds of the lifetime', async () => {
  await using directory = await temporaryDirectory();
  const ports = await freePorts(3);
  const [api = 0, gateway = 0] = ports;
  const shifted = shiftedWorld();
  const checks: (() => void)[] = [];
  const world: World = {
    ...shifted,
    timers: {
      ...shifted.timers,
      every(intervalMs, run) {
        if (intervalMs === renewalCheckMs) checks.push(run);
        return shifted.timers.every(intervalMs, run);
      },
    },
  };
  await using server = await startTestServer({
    name: 's1',
    dataDir: directory.path,
    ports,
    openStore: inMemory().openStore,
    world,
  });
  await server.ready();
  expect([await daysLeftAt(api), await daysLeftAt(gateway)]).toEqual([90, 90]);
  shifted.advance(61 * dayMs);
  for (const check of checks) check();
  await until(async () => (await daysLeftAt(api)) !== 90 && (await daysLeftAt(gateway)) !== 90);
  expect([await daysLeftAt(api), await daysLeftAt(gateway)]).toEqual([151, 151]);
});
