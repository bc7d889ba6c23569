import { memoryStore } from '@berth/store';
import { FakeWorld } from '@berth/testing';
import { expect, test } from 'vitest';
import { LeaderContact } from '../../src/cluster/leader-contact.ts';

const leader = { memberId: '2', name: 's2', apiAddress: '', gatewayAddress: '', peerAddress: '' };

function follower(factor = 1) {
  const world = new FakeWorld();
  const store = memoryStore(world);
  store.elect({ follow: leader });
  const cache = { revision: 10 };
  const contact = new LeaderContact({ store, cache, world, heartbeatFactor: () => factor });
  /** The leader acknowledges a report every 300 ms. */
  const acknowledge = async (forMs: number, revision: () => number | undefined) => {
    for (let passedMs = 0; passedMs < forMs; passedMs += 300) {
      contact.acknowledged(revision());
      await world.advance(300);
    }
  };
  return { world, store, cache, contact, acknowledge };
}

test('a follower is impaired while the leader does not acknowledge its reports, although it knows the leader', async () => {
  const { acknowledge, contact, world } = follower();
  await acknowledge(10_000, () => undefined);
  expect(contact.impairment).toBeUndefined();
  await world.advance(1_000);
  expect(contact.impairment).toBe("the leader s2 does not acknowledge the server's session reports");
  contact.acknowledged(10);
  expect(contact.impairment).toBeUndefined();
});

test('in a large cluster, neither a pause of the leader nor an election sends the agents away', async () => {
  const { contact, store, world } = follower(4);
  await world.advance(2_000);
  store.elect({ leaderless: 'election' });
  await world.advance(2_000);
  expect(contact.impairment).toBeUndefined();
  await world.advance(400);
  expect(contact.impairment).toBe('the server has no leader');
});

test('a server without a leader is impaired, but not during a quick transfer of leadership', async () => {
  const { contact, store, world } = follower();
  store.elect({ leaderless: 'transfer' });
  await world.advance(300);
  expect(contact.impairment).toBeUndefined();
  store.elect('lead');
  await world.advance(10_000);
  expect(contact.impairment).toBeUndefined();
  store.elect({ leaderless: 'lost the quorum' });
  await world.advance(600);
  expect(contact.impairment).toBe('the server has no leader');
});

test('a follower is impaired while its state is seconds behind, until it has caught up', async () => {
  const { acknowledge, cache, contact } = follower();
  let revision = 10;
  const keepingUp = () => {
    cache.revision = revision;
    return ++revision;
  };
  await acknowledge(10_000, keepingUp);
  expect(contact.impairment).toBeUndefined();
  await acknowledge(6_000, () => ++revision);
  expect(contact.impairment).toBe("the server's state is behind that of the leader s2");
  cache.revision += 2;
  await acknowledge(1_000, () => ++revision);
  expect(contact.impairment).toBeDefined();
  await acknowledge(1_500, keepingUp);
  expect(contact.impairment).toBeUndefined();
});
