import { setImmediate as nextRoundOfEventLoop } from 'node:timers/promises';
import { crc32 } from 'node:zlib';
import { emptyConfiguration, entryKinds, frameEntry, logIndex, type Proposal, term } from '@berth/raft';
import type { World } from '@berth/world';
import { expect, test } from 'vitest';
import { ClusterView } from '../../src/embedded/cluster-view.ts';
import { type Answer, Proposer } from '../../src/embedded/proposer.ts';
import { revision } from '../../src/revision.ts';

test('an unanswered proposal is resent only after a whole round, and then with growing backoff', async () => {
  const fixture = await Fixture.withSession();
  void fixture.propose();
  const sentPerRound = [];
  for (let round = 0; round < 8; round++) {
    sentPerRound.push((await fixture.sent()).length);
    fixture.nextRound();
  }
  expect(sentPerRound).toEqual([1, 0, 1, 0, 0, 1, 0, 0]);
});

test('a leader does not propose a slow write again', async () => {
  const fixture = await Fixture.withSession();
  fixture.view.setRole({ role: 'leader', term: 2, leader: 1 });
  void fixture.propose();
  expect(await fixture.sent()).toHaveLength(1);
  for (let round = 0; round < 8; round++) fixture.nextRound();
  expect(await fixture.sent()).toEqual([]);
});

test('a proposal with a transient rejection is resent in the next round', async () => {
  const fixture = await Fixture.withSession();
  void fixture.propose();
  const [{ session, sequence } = none] = await fixture.sent();
  fixture.proposer.rejected([{ session, sequence }], 'transferring');
  fixture.nextRound();
  expect(await fixture.sent()).toMatchObject([{ session, sequence }]);
});

test('pending proposals are resent to a new leader immediately, with the same session and sequence', async () => {
  const fixture = await Fixture.withSession();
  const answer = fixture.propose();
  const [{ session, sequence } = none] = await fixture.sent();
  fixture.view.setRole({ role: 'follower', term: 2, leader: 3 });
  expect(await fixture.sent()).toMatchObject([{ session, sequence }]);
  fixture.compacted(session, sequence);
  expect(await answer).toEqual({ kind: 'compacted', to: 5 });
});

test('the proposals of one event loop turn are sent together', async () => {
  const fixture = await Fixture.withSession();
  for (let each = 0; each < 3; each++) {
    void fixture.propose();
    await undefined;
  }
  await fixture.sent();
  expect(fixture.batches.at(-1)).toBe(3);
});

test.each(['is applied', 'is slow'])('proposals are sent together when the previous batch %s', async (event) => {
  const fixture = await Fixture.withSession();
  void fixture.propose();
  const [{ session, sequence } = none] = await fixture.sent();
  for (let each = 0; each < 3; each++) {
    void fixture.propose();
    expect(await fixture.sent()).toEqual([]);
  }
  if (event === 'is applied') fixture.compacted(session, sequence);
  else fixture.timeouts.get(5)?.();
  expect(await fixture.sent()).toHaveLength(3);
});

test('a proposal that failed before it was sent is not sent', async () => {
  const fixture = await Fixture.withSession();
  const first = fixture.propose();
  const [{ sequence } = none] = await fixture.sent();
  const second = fixture.propose();
  await undefined;
  fixture.proposer.applied(entryOf(ownSession, sequence), { kind: 'session-expired' });
  await expect(first).rejects.toThrow('may have been applied, or may still be applied');
  await expect(second).rejects.toThrow('may have been applied, or may still be applied');
  expect(await fixture.sent()).toEqual([]);
});

const none = { session: 0, sequence: 0 };
const ownSession = 7;

/** A proposer whose retry rounds the test triggers, and a record of what it sends. */
class Fixture {
  readonly view = new ClusterView();
  readonly proposer: Proposer;
  /** How many proposals were sent each time. */
  readonly batches: number[] = [];
  /** The latest timer of each delay. */
  readonly timeouts = new Map<number, () => void>();
  readonly #rounds = new Set<() => void>();
  #sent: Proposal[] = [];

  private constructor() {
    this.view.begin(1, emptyConfiguration, { verdict: 'ok', reasons: [] });
    this.view.setRole({ role: 'follower', term: 1, leader: 2 });
    this.proposer = new Proposer({
      world: this.#world(),
      view: this.view,
      electionMs: 1000,
      timeoutMs: 10_000,
      send: (proposals) => {
        this.#sent.push(...proposals);
        this.batches.push(proposals.length);
      },
    });
  }

  static async withSession(): Promise<Fixture> {
    const fixture = new Fixture();
    const first = fixture.propose();
    await fixture.sent();
    fixture.proposer.applied(entryOf(0, 0), { kind: 'session-opened', session: ownSession, nonce: 'nonce' });
    const [{ session, sequence } = none] = await fixture.sent();
    fixture.compacted(session, sequence);
    await first;
    return fixture;
  }

  propose(): Promise<Answer> {
    return this.proposer.propose({ kind: 'compact', to: revision(5) });
  }

  compacted(session: number, sequence: number): void {
    this.proposer.applied(entryOf(session, sequence), { kind: 'compacted', to: revision(5) });
  }

  nextRound(): void {
    for (const round of [...this.#rounds]) round();
  }

  /** Since the last call. */
  async sent(): Promise<Proposal[]> {
    // The proposals of one event loop turn are sent at its end.
    for (let round = 0; round < 2; round++) await nextRoundOfEventLoop();
    const sent = this.#sent;
    this.#sent = [];
    return sent;
  }

  #world(): World {
    return {
      clock: { monotonicMs: () => 0, wallMs: () => 0 },
      timers: {
        after: (delayMs, run) => {
          this.timeouts.set(delayMs, run);
          return { [Symbol.dispose]: () => undefined };
        },
        soon: (run) => void setImmediate(run),
        every: (_intervalMs, run) => {
          this.#rounds.add(run);
          return { [Symbol.dispose]: () => void this.#rounds.delete(run) };
        },
        sleep: () => new Promise(() => undefined),
      },
      random: { bytes: (count) => new Uint8Array(count), integer: () => 0, uuid: () => 'nonce' },
    };
  }
}

function entryOf(session: number, sequence: number) {
  const place = { index: logIndex(1), term: term(1), kind: entryKinds.command };
  return frameEntry(place, { session, sequence, ackedBelow: 1 }, new Uint8Array(), crc32);
}
