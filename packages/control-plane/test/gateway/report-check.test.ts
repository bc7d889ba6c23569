import { expect, test } from 'vitest';
import { ReportCheck, type ReportCheckOptions } from '../../src/gateway/report-check.ts';

const node = {
  metadata: { name: 'n1', uid: 'n' },
  spec: { podCIDR: '10.244.1.0/24' },
  status: { addresses: [{ type: 'InternalIP', address: '192.0.2.1' }] },
};

test.each<[string, string, object, boolean]>([
  ['10.244.1.7', 'of its block', {}, true],
  ['10.244.2.7', 'of another block', {}, false],
  ['192.0.2.1', 'its own, for a pod with its network', { hostNetwork: true }, true],
  ['192.0.2.1', 'its own, for another pod', {}, false],
  ['192.0.2.1', 'its own, for a pod of another node', { hostNetwork: true, nodeName: 'n2' }, false],
  ['192.0.2.2', 'that of another node', { hostNetwork: true }, false],
])('a node may report only a pod address that is routed to it: %s, %s', (ip, _what, spec, isTaken) => {
  const pod = { metadata: { uid: 'u' }, spec: { nodeName: 'n1', ...spec } };
  const events: unknown[] = [];
  const check = new ReportCheck({
    nodeName: 'n1',
    cache: { of: ({ resource }: { readonly resource: string }) => ({ get: () => (resource === 'pods' ? pod : node) }) },
    log: { warn: () => undefined },
    recordEvent: (event: unknown) => events.push(event),
  } as unknown as ReportCheckOptions);
  const reported = { phase: 'Running', podIP: ip, podIPs: [{ ip }] };
  const taken = check.podStatus({ namespace: 'default', name: 'web', uid: 'u' }, Buffer.from(JSON.stringify(reported)));
  expect(taken).toEqual(isTaken ? reported : { phase: 'Running' });
  expect(events).toMatchObject(isTaken ? [] : [{ reason: 'ReportLeftOut' }]);
});
