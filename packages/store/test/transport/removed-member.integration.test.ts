import { type Configuration, foundingConfiguration, memberId } from '@berth/raft';
import { freePort, until } from '@berth/testing';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { encodeAddress } from '../../src/member-record.ts';
import { PeerCredentials } from '../../src/transport/peer-credentials.ts';
import { PeerTransport } from '../../src/transport/peer-transport.ts';
import { TestCa } from '../certificates.ts';

test('a member that missed its removal is notified when it reconnects, and then stops reconnecting', async () => {
  const ca = await TestCa.create();
  const addresses = [`127.0.0.1:${await freePort()}`, `127.0.0.1:${await freePort()}`];
  const configuration = foundingConfiguration(addresses.map((peerAddress, at) => memberAt(at + 1, peerAddress)));
  const removed = new Set<number>();
  const reported: string[] = [];
  const reached = new Set<number>();
  const open = async (id: number): Promise<PeerTransport> => {
    const address = memberAt(id, addresses[id - 1] as string).address;
    const transport = new PeerTransport({
      world: realWorld,
      credentials: new PeerCredentials(await ca.server(`server-${id}`)),
      listen: addresses[id - 1] as string,
      self: {
        clusterId: 'c',
        member: memberId(id),
        directory: `d${id}`,
        incarnation: 1,
        protocolMin: 1,
        protocolMax: 1,
      },
      address,
      reconnectMsMax: 100,
      configuration: (): Configuration => configuration,
      wasRemoved: (other) => id === 1 && removed.has(other),
      onRemoved: (reason) => reported.push(reason),
      loopLagMs: () => 0,
      message: () => undefined,
      peerDown: () => undefined,
      reachability: (unreachable) => (unreachable.size === 0 ? reached.add(id) : reached.delete(id)),
      administer: async () => ({ refusalReason: 'invalid', refusalMessage: '', member: 0 }),
    });
    await transport.listen();
    transport.follow(configuration);
    return transport;
  };
  const [first, second] = [await open(1), await open(2)];
  try {
    await until(() => reached.has(1) && reached.has(2));
    removed.add(2);
    first.disconnectRemoved();
    expect(reported).toEqual([]);
    first.disconnectRemoved();
    await until(() => reported.length === 3);
    expect(new Set(reported)).toEqual(new Set(['member 2 was removed from the cluster']));
  } finally {
    first.close();
    second.close();
  }
});

function memberAt(id: number, peerAddress: string): Configuration['members'][number] {
  const address = encodeAddress({
    name: `server-${id}`,
    apiAddress: '',
    gatewayAddress: '',
    peerAddress,
    promote: true,
  });
  return { id: memberId(id), directory: `d${id}`, address, preferred: false };
}
