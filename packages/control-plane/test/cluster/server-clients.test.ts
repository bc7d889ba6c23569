import { connectingMsMax, type RpcNetwork } from '@berth/wire';
import { VirtualWorld } from '@berth/world';
import { connectivityState, credentials } from '@grpc/grpc-js';
import { expect, test } from 'vitest';
import { ServerClients } from '../../src/cluster/server-clients.ts';

test('a client is replaced only if it has been connecting for too long', async () => {
  const world = new VirtualWorld({ seed: 1 });
  let state = connectivityState.CONNECTING;
  let closed = 0;
  const connect = () => ({ getChannel: () => ({ getConnectivityState: () => state }), close: () => closed++ });
  using clients = new ServerClients(credentials.createInsecure(), { connect } as unknown as RpcNetwork, world.clock);
  const first = clients.to('peer:6444');
  const isKeptAfter = async (waitMs: number, next: connectivityState): Promise<boolean> => {
    await world.runFor(waitMs);
    state = next;
    return clients.to('peer:6444') === first;
  };
  expect(await isKeptAfter(0, connectivityState.CONNECTING)).toBe(true);
  expect(await isKeptAfter(connectingMsMax, connectivityState.READY)).toBe(true);
  expect(await isKeptAfter(connectingMsMax, connectivityState.CONNECTING)).toBe(true);
  expect([await isKeptAfter(connectingMsMax, connectivityState.TRANSIENT_FAILURE), closed]).toEqual([false, 1]);
});
