import { type Pod, parseCidr } from '@berth/api';
import type { agentV1 } from '@berth/wire';
import { expect, test } from 'vitest';
import { HostCommands } from '../../src/host/host-commands.ts';
import { AddressPool } from '../../src/network/address-pool.ts';
import { type Reach, unknownReach } from '../../src/network/endpoint-choice.ts';
import { ForwardedFlows } from '../../src/network/forwarded-flows.ts';
import { CheckedTable } from '../../src/network/network-table-check.ts';
import { replicaForwarding } from '../../src/network/replica-forwarding.ts';
import { StackAddresses } from '../../src/network/stack-addresses.ts';
import { ChangingTable, endpoint, stackService } from '../support/network-table.ts';

const [a, b, gone, client] = ['10.244.1.2', '10.244.2.2', '10.244.1.3', '10.244.1.9'];
const localNodes = [{ nodeName: 'n1', nodeIp: '192.0.2.1', podCidr: '10.244.1.0/24', zone: '' }];
const [unready, terminating] = [{ serving: false }, { terminating: true }];
type State = Partial<agentV1.Endpoint>;

function forwarding(ofA: State | undefined, ofB: State, starting: string[] = [], reach: Partial<Reach> = {}) {
  const endpoints = [...(ofA ? [endpoint(a, ofA)] : []), endpoint(b, { nodeName: 'n2', ...ofB })];
  const entry = stackService('web', endpoints, { addresses: [gone, a, b], starting });
  return replicaForwarding(entry, localNodes, { ...unknownReach, ...reach });
}

test.each<[string, Parameters<typeof forwarding>, string[], string[]]>([
  ['both are ready', [{}, {}], [gone], [a, b]],
  ['one is not ready', [{}, unready], [gone, b], [a]],
  ['one is terminating', [terminating, {}], [gone, a], [b]],
  ['one may not listen yet', [{}, {}, [b]], [gone, b], [a]],
  ['the only ready one may not listen yet', [unready, {}, [b]], [gone, a], [b]],
  ['none is ready', [unready, unready], [gone], [a, b]],
  ['all are terminating', [terminating, terminating], [], []],
  ['a node is unreachable', [{}, {}, [], { unreachableNodes: new Set(['n2']) }], [gone, b], [a]],
  ['the node has seen a failed probe', [{}, {}, [], { unreadyPods: new Map([[a, 'running']]) }], [gone, a], [b]],
  ['a canary has no share', [{ group: 'web' }, { group: 'web', share: 0, ready: false, ...unready }], [gone, b], [a]],
  [
    'a canary has all traffic',
    [
      { group: 'web', ready: false },
      { group: 'web', share: 100 },
    ],
    [gone, a],
    [b],
  ],
])('of two replicas, %s', (_, state, forwarded, receivers) => {
  const found = forwarding(...state);
  expect([found?.forwarded, found?.receivers.choice.preferred.map(({ ip }) => ip)]).toEqual([forwarded, receivers]);
});

class ListedFlows extends HostCommands {
  listing = '';
  readonly started: string[] = [];

  override async run(_: string, args: readonly string[]): Promise<string> {
    this.started.push(args.join(' '));
    return args[0] === '-L' && args.includes('udp') ? this.listing : '';
  }
}

test('a UDP flow that a former replica began is deleted, and conntrack runs only for a changed forwarding', async () => {
  const [flows, commands] = [new ForwardedFlows(), new ListedFlows(undefined)];
  commands.listing = `udp      17 29 src=${a} dst=${client} sport=1 dport=2 src=${client} dst=${a} sport=2 dport=1 use=1\n`;
  const after = async (ofA: State | undefined): Promise<string[]> => {
    flows.applied(new Map([['default/web', forwarding(ofA, {})]]));
    await flows.cleanUp(commands);
    return commands.started.splice(0);
  };
  expect((await after(terminating)).join()).not.toContain('-D');
  expect(await after(terminating)).toEqual([]);
  expect(await after(undefined)).toContain(`-D --proto udp --orig-src ${a} --orig-dst ${client} --reply-src ${client}`);
});

test("a replica gets its service's last address despite a hold, and other pods only when the range is exhausted", () => {
  const stacks = new StackAddresses();
  stacks.update(new ChangingTable().change(stackService('web', [], { addresses: [a, gone, b] })));
  const pool = new AddressPool(parseCidr('10.244.1.0/29'), () => [], {
    held: () => [gone],
    isRecorded: (address) => stacks.isRecorded(address),
  });
  const reserve = (service: string, namespace = 'default') => {
    const labels = { 'berth.dev/stack': 'shop', 'berth.dev/service': service };
    return pool.reserve('', stacks.addressesFor({ metadata: { namespace, labels } } as unknown as Pod));
  };
  expect([reserve('db'), reserve('web', 'other'), reserve('web')]).toEqual(['10.244.1.4', '10.244.1.5', gone]);
  pool.release(gone);
  expect([reserve('db'), reserve('db'), reserve('web')]).toEqual([a, undefined, gone]);
});

test('a node takes recorded addresses only from the pod range, and static ones only from outside it', () => {
  const table = new CheckedTable(parseCidr('10.244.0.0/16'));
  const given = ['10.244.1.1', '192.0.2.7', '127.0.0.11', '192.0.2.8 accept'];
  const faults = table.take(
    new ChangingTable().change(stackService('web', [], { addresses: given, staticAddresses: given })),
  );
  expect(table.services.get('default/web')?.stack?.own).toMatchObject({
    addresses: ['10.244.1.1'],
    staticAddresses: ['192.0.2.7'],
  });
  expect(faults).toHaveLength(6);
});
