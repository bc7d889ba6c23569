import { EventEmitter } from 'node:events';
import type { consensusV1, RpcNetwork } from '@berth/wire';
import { VirtualWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { OutgoingLink } from '../../src/transport/outgoing-link.ts';
import type { PeerCredentials } from '../../src/transport/peer-credentials.ts';

test('a link opens soon after a long partition, without waiting for the next SYN of an old attempt', async () => {
  const world = new VirtualWorld({ seed: 1 });
  const healMs = 45_000;
  let clients = 0;
  const connect = () => {
    clients++;
    // The times at which Linux sends the SYNs of one attempt.
    const synsMs = [0, 1, 3, 7, 15, 31, 63].map((seconds) => world.nowMs + seconds * 1_000);
    const connectedMs = synsMs.find((ms) => ms >= healMs) ?? 0;
    const makeBidiStreamRequest = () => {
      const stream = new EventEmitter();
      const welcome = () => stream.emit('data', { frame: { $case: 'welcome', value: {} } });
      const timer = world.timers.after(Math.max(1, connectedMs - world.nowMs), welcome);
      return Object.assign(stream, { write: () => true, cancel: () => timer[Symbol.dispose]() });
    };
    return { makeBidiStreamRequest, close: () => undefined };
  };
  const link = new OutgoingLink({
    ...{ world, address: 'peer:6445', serverName: undefined, queuedBytesMax: 0, reconnectMsMax: 500, batches: false },
    rpc: { connect } as unknown as RpcNetwork,
    credentials: { generation: 0 } as PeerCredentials,
    hello: () => ({}) as consensusV1.PeerHello,
    loopLagMs: () => 0,
    checkWelcome: () => undefined,
    ...{ up: () => undefined, down: () => undefined, onRemoved: () => undefined },
  });
  expect(await world.runUntil(() => link.isOpen, healMs + 5_000)).toBe(true);
  // Each replaced client leaves a socket until the kernel gives up.
  expect(clients).toBeLessThan(10);
  link.close();
});
