import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { TrafficMeter, trafficInstruments } from '../../src/ingress/traffic-meter.ts';

test.each([
  ['Ingress', 'shop', [7]],
  ['HTTPRoute', 'granted', [7]],
  ['Ingress', 'other', []],
] as const)('an %s of the namespace %s gives a canary of shop the errors %j', (kind, namespace, errors) => {
  const meter = new TrafficMeter(trafficInstruments(), realWorld.clock);
  const target = { serviceNamespace: 'shop', service: 'web', pod: 'a', revision: 'web-2', canaryZone: '' };
  meter.record([{ ...target, source: { kind, namespace, name: 'web' }, responses: [0, 0, 0, 0, 7], responseMs: 1 }]);
  expect(meter.revisions().map((each) => each.errors)).toEqual(errors);
});
