import type { Deployment, HorizontalPodAutoscaler } from '@berth/api';
import { expect, test } from 'vitest';
import { convert } from '../../../test/support/compose/converted.ts';

const host = { 'x-berth-host': { host: 'shop.test', port: 3000 } };
const reserved = { deploy: { resources: { reservations: { cpus: '0.5' } } } };

function scaled(autoscale: unknown, web: object = host, others: object = {}) {
  const services = { web: { image: 'web', 'x-berth-autoscale': autoscale, ...web }, ...others };
  return convert(JSON.stringify({ services }));
}

test('x-berth-autoscale makes an autoscaler, and leaves the replicas to it', () => {
  const { errors, find, warnings } = scaled(
    { min: 0, max: 10, requests: 50, cpu: '70%', idle: '10m' },
    { ...host, ...reserved },
  );
  expect([errors, warnings]).toEqual([[], []]);
  expect(find<HorizontalPodAutoscaler>('HorizontalPodAutoscaler', 'web').spec).toMatchObject({
    scaleTargetRef: { kind: 'Deployment', name: 'web' },
    minReplicas: 0,
    maxReplicas: 10,
    behavior: { scaleDown: { stabilizationWindowSeconds: 600 } },
    metrics: [
      { object: { describedObject: { name: 'web-ingress' }, target: { averageValue: '50' } } },
      { containerResource: { name: 'cpu', container: 'web', target: { averageUtilization: 70 } } },
    ],
  });
  const { spec } = find<Deployment>('Deployment', 'web');
  expect([spec.replicas, spec.strategy?.type]).toEqual([undefined, 'RollingUpdate']);
});

test('a service that sleeps is ready as soon as it listens or passes its health check', () => {
  const probesOf = (autoscale: object, web: object) =>
    scaled(autoscale, web).find<Deployment>('Deployment', 'web').spec.template.spec?.containers[0];
  expect(probesOf({ min: 0 }, host)?.readinessProbe).toEqual({ tcpSocket: { port: 3000 } });
  expect(probesOf({ max: 2, requests: 5 }, host)?.readinessProbe).toBeUndefined();
  expect(probesOf({ min: 0 }, { ...host, healthcheck: { test: 'true' } })).toMatchObject({
    startupProbe: { periodSeconds: 1, failureThreshold: 90 },
    readinessProbe: { exec: {} },
  });
});

test("Traefik's routers wake a service too", () => {
  const labels = [
    'traefik.http.routers.web.rule=Host(`shop.test`)',
    'traefik.http.services.web.loadbalancer.server.port=81',
  ];
  const { errors, find } = scaled({ min: 0 }, { labels });
  expect([errors, find<HorizontalPodAutoscaler>('HorizontalPodAutoscaler', 'web').spec.metrics?.length]).toEqual([
    [],
    1,
  ]);
  expect(find<Deployment>('Deployment', 'web').spec.template.spec?.containers[0]?.readinessProbe).toEqual({
    tcpSocket: { port: 81 },
  });
});

test.each<[string, unknown, object?, object?]>([
  ['x-berth-autoscale: expected a map', true],
  ['minimum: unknown key; expected one of min, max', { minimum: 0, max: 2, requests: 1 }],
  ['min: expected', { min: -1, requests: 1 }],
  ['expected max', { requests: 5 }],
  ['max: expected 3 or more, got 2', { min: 3, max: 2, requests: 5 }],
  ['expected requests or cpu', { min: 0, max: 3 }],
  ['requests: expected 0.001 to', { max: 3, requests: 0 }],
  ['cpu: expected a percentage', { max: 3, cpu: 0.5 }, reserved],
  ['cpu: is a percentage of deploy.resources.reservations.cpus', { max: 3, cpu: 70 }, { cpus: 1 }],
  ['idle: expected at most 1h, got 2h', { min: 0, idle: '2h' }],
  ['min: needs requests through the ingress', { min: 0 }, {}],
  ['becomes a DaemonSet', { min: 0 }, { ...host, deploy: { mode: 'global' } }],
  ['because api depends on this service', { min: 0 }, host, { api: { image: 'api', depends_on: ['web'] } }],
  [
    'runs in the pod of web',
    { min: 0 },
    host,
    { log: { image: 'l', network_mode: 'service:web', 'x-berth-autoscale': {} } },
  ],
])('an error says "%s"', (message, autoscale, web, others) => {
  expect(scaled(autoscale, web, others).errors).toContainEqual(expect.stringContaining(message));
});

test('replicas and published ports get a warning', () => {
  expect(scaled({ min: 0 }, { ...host, ports: ['8080:3000'], deploy: { replicas: 2 } }).warnings).toEqual(
    expect.arrayContaining([expect.stringContaining('replicas: ignored'), expect.stringContaining('neither wake')]),
  );
});
