import { expect, test } from 'vitest';
import { heldTraffic } from '../../src/earlier-releases/held-traffic.ts';

const source = { kind: 'Ingress', namespace: 'edge', name: 'site' } as const;
const demand = (service: string, held: number) => ({ namespace: 'shop', service, source, held });

test('an autoscaler of e44af5d sees held requests as the traffic of their Service', () => {
  expect(heldTraffic({ services: [demand('awake', 0), demand('asleep', 3)] })).toMatchObject([
    { namespace: 'edge', route: 'site', serviceNamespace: 'shop', service: 'asleep', requests: 3, windowMs: 30_000 },
  ]);
});

test('at most 32 Services are repeated in the report', () => {
  expect(heldTraffic({ services: Array.from({ length: 40 }, (_, at) => demand(`s${at}`, 1)) })).toHaveLength(32);
});
