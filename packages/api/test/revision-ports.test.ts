import { expect, test } from 'vitest';
import { earlierTargetsAnnotation, targetPort } from '../src/entry/rollout.ts';
import type { Service } from '../src/index.ts';

const port = { port: 80, targetPort: 8080 };
const earlier = [{ name: '', targetPort: 3000, selector: 'app=web' }];
const service: Service = {
  apiVersion: 'v1',
  kind: 'Service',
  metadata: { annotations: { [earlierTargetsAnnotation]: JSON.stringify(earlier) } },
  spec: { ports: [port] },
};
const web = { name: 'web', ports: [{ containerPort: 3000 }] };

test.each([
  ['declares only the earlier port', 3000, 'web', [web]],
  ['has a sidecar with another port', 3000, 'web', [web, { name: 'metrics', ports: [{ containerPort: 9100 }] }]],
  ['declares both ports', 8080, 'web', [web, { name: 'auth', ports: [{ containerPort: 8080 }] }]],
  ['has a sidecar that declares no port', 8080, 'web', [web, { name: 'auth' }]],
  ['probes the new port', 8080, 'web', [{ ...web, readinessProbe: { tcpSocket: { port: 8080 } } }]],
  ['belongs to another workload', 8080, 'other', [web]],
])('after a change of the target port, a pod that %s gets %i', (_, expected, app, containers) => {
  expect(targetPort({ metadata: { labels: { app } }, spec: { containers } }, port, service)).toBe(expected);
});
