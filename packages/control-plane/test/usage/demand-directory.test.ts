import { ingressMetrics } from '@berth/api/autoscaling';
import { proxySection } from '@berth/api/ingress';
import { FakeWorld } from '@berth/testing';
import { expect, test } from 'vitest';
import { NodeReports } from '../../src/sections/node-reports.ts';
import { DemandDirectory } from '../../src/usage/demand-directory.ts';
import { trafficValue } from '../../src/usage/traffic-series.ts';

const source = { kind: 'Ingress', namespace: 'shop', name: 'web' };
const row = (service: string, held: number) => ({ namespace: 'shop', service, source, held });

test('the directory follows the reports, announces newly held requests, and skips malformed rows', async () => {
  const world = new FakeWorld();
  const reports = new NodeReports(world);
  const put = (nodeName: string, demand: unknown) =>
    reports.put({ nodeName, section: proxySection.name, json: JSON.stringify({ traffic: [], demand }) });
  put('n1', { services: [row('a', 0)] });
  using directory = new DemandDirectory(reports);
  const announced: string[] = [];
  using _listening = directory.onHeld((key) => announced.push(key));
  for (const held of [1, 2])
    put('n2', { services: [row('b', held), null, row('c\n', 1), { held: 1 }], isPartial: true });
  put('n3', 'text');
  expect([directory.inNamespace('shop'), announced]).toEqual([[row('a', 0), row('b', 2)], ['shop/b']]);
  expect(['n1', 'n2', 'n3', 'n4'].map((name) => directory.isComplete(name))).toEqual([true, false, false, false]);
  await world.advance(31_000);
  reports.refresh((nodeName) => nodeName === 'n1');
  expect(directory.inNamespace('shop')).toEqual([row('a', 0)]);
});

test('requests that the proxy has refused do not count as load', () => {
  const names = { kind: 'Ingress', namespace: 'shop', route: 'web', serviceNamespace: 'shop', service: 'web' };
  const counts = { pod: '', revision: '', requests: 30, errors: 3, responseMs: 0, windowMs: 30_000 };
  const rows = [{ ...names, ...counts, isRefused: true } as const];
  expect([ingressMetrics.requestRate, ingressMetrics.errorRate].map((name) => trafficValue(name, rows))).toEqual([
    0, 0.1,
  ]);
});
