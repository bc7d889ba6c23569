import { buildVersionAnnotation, isolationPolicyName } from '@berth/api';
import { type ChannelEnd, channel } from '@berth/wire';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { refusedConnections } from '../../src/policy/seal-refusals.ts';
import { sealingObstacle } from '../../src/policy/seal-route.ts';
import { givenCache } from './given-cache.ts';

const node = (name: string, ready = 'True', version = '0.6.0') => ({
  metadata: { name, annotations: { [buildVersionAnnotation]: version } },
  status: { conditions: [{ type: 'Ready', status: ready }] },
});
const inCopy = (name: string) => ({ metadata: { namespace: 'copy', name } });
const pod = (nodeName: string, spec: object = {}, phase = 'Running') => ({
  ...inCopy(nodeName),
  spec: { nodeName, containers: [], ...spec },
  status: { phase },
});
const flow = (sourceName: string, destinationName: string, port: number) => ({
  sourceName,
  destinationName,
  port,
  protocol: 'TCP',
});

/** An agent that responds to the request for the copy's flows. */
function agentWith(flows: readonly object[]): ChannelEnd {
  const request = Promise.withResolvers<string>();
  async function* messages() {
    const body = JSON.stringify(
      (await request.promise).includes(' /network-policies/refused?namespaceUid=u ') && flows,
    );
    const bytes = Buffer.from(`HTTP/1.1 200 OK\r\ncontent-length: ${body.length}\r\n\r\n${body}`);
    yield { channel: channel.input + 1, bytes };
    yield { channel: channel.closed, bytes };
    yield { channel: channel.status, bytes };
  }
  const send = (_channel: number, bytes: Buffer) => request.resolve(String(bytes));
  return { messages: messages(), send, destroy() {} } as unknown as ChannelEnd;
}

test('the report joins the answers of all ready nodes, and names the nodes that may know more', async () => {
  const cache = givenCache({
    namespaces: [{ metadata: { name: 'copy', uid: 'u' } }],
    nodes: [node('a'), node('b'), node('lost', 'False'), node('unused', 'False')],
    pods: [pod('lost')],
    services: [inCopy('own-db')],
  });
  const answers = new Map([
    ['a', [flow('worker', 'smtp.example', 587), flow('web', 'own_db', 5432)]],
    ['b', [flow('worker', 'smtp.example', 587), flow('migrate', 'db.example', 5432)]],
  ]);
  const openStream = async (name: string) => {
    const flows = answers.get(name);
    if (flows === undefined) throw new Error('not connected');
    return agentWith(flows);
  };
  expect(await refusedConnections({ cache, openStream, world: realWorld }, 'copy')).toEqual({
    connections: [
      { service: 'migrate', host: 'db.example', port: 5432, protocol: 'TCP' },
      { service: 'worker', host: 'smtp.example', port: 587, protocol: 'TCP' },
    ],
    silentNodes: ['lost'],
  });
});

test.each([
  [pod('a'), undefined],
  [pod('a', { hostNetwork: true }, 'Succeeded'), undefined],
  [pod('a', { volumes: [{ name: 'v', hostPath: { path: '/srv/a.copy-copy', type: 'Socket' } }] }), undefined],
  [pod('a', { hostNetwork: true }), 'a seal cannot confine the hostNetwork of the pod a'],
])('an isolated copy of 0.5.0 is sealed only if the seal confines its pod %#', (own, obstacle) => {
  const nodes = [node('a')];
  const cache = givenCache({ nodes, pods: [own], networkPolicies: [inCopy(isolationPolicyName)] });
  expect(sealingObstacle(cache, 'copy')).toBe(obstacle);
});
