import { EventEmitter } from 'node:events';
import { memoryStore } from '@berth/store';
import { VirtualWorld } from '@berth/world';
import type { ServerDuplexStream } from '@grpc/grpc-js';
import { expect, test } from 'vitest';
import { StoredIdentities } from '../../src/authn/identity-cache.ts';
import { revocationKey } from '../../src/authn/identity-records.ts';
import { RpcAuthenticator } from '../../src/cluster/rpc-authenticator.ts';
import { assignCaller } from '../../src/gateway/rpc-caller.ts';

test('a revocation closes all open streams of its identity, and checks no others', async () => {
  const world = new VirtualWorld({ seed: 1 });
  const store = memoryStore(world);
  await using identityCache = new StoredIdentities({ store, world });
  await world.runFor(10);
  let checks = 0;
  const trust = { trusts: () => ++checks > 0, onChange: () => new DisposableStack() };
  using authenticator = new RpcAuthenticator({ identityCache, trust, log: { warn: () => undefined } });
  const closed: string[] = [];
  const calls = ['a', 'a', 'a', 'b', 'c'].map((name) => {
    const call = new EventEmitter().on('cancelled', () => closed.push(name));
    assignCaller(call, { identity: { kind: 'node', name }, keyHash: '', issuedMs: 0, certificate: Buffer.alloc(0) });
    authenticator.stream(() => undefined)(call as ServerDuplexStream<unknown, unknown>);
    return call;
  });
  calls[0]?.emit('close');
  checks = 0;
  const key = revocationKey({ kind: 'node', name: 'a' });
  await store.txn({ compare: [], success: [{ kind: 'put', key, value: Buffer.from('{"struckMs":1}') }] });
  await world.runFor(10);
  expect({ checks, closed }).toEqual({ checks: 2, closed: ['a', 'a'] });
});
