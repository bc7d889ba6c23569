import type { Fence, Leadership } from '@berth/store';
import { FakeWorld } from '@berth/testing';
import { expect, test } from 'vitest';
import { whileLeader } from '../../src/loops/while-leader.ts';

/** Leadership that the test controls, and a log of the work done under it. */
class FakeLeadership {
  readonly log: string[] = [];
  readonly world = new FakeWorld();
  readonly #listeners = new Set<(leadership: Leadership) => void>();
  #present: Leadership = { kind: 'leaderless', reason: 'no election yet' };
  /** Shutdowns that wait for `finish`. */
  readonly #ending: (() => void)[] = [];

  onLeadership(listener: (leadership: Leadership) => void): Disposable {
    this.#listeners.add(listener);
    listener(this.#present);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  async become(present: Leadership): Promise<void> {
    this.#present = present;
    for (const listener of this.#listeners) listener(present);
    await this.world.settle();
  }

  readonly start = ({ token }: Fence): AsyncDisposable => {
    this.log.push(`start ${token}`);
    return {
      [Symbol.asyncDispose]: async () => {
        this.log.push(`stop ${token}`);
        await new Promise<void>((resolve) => this.#ending.push(resolve));
        this.log.push(`stopped ${token}`);
      },
    };
  };

  async finish(): Promise<void> {
    this.#ending.shift()?.();
    await this.world.settle();
  }
}

const leader = (token: string): Leadership => ({ kind: 'leader', fence: { token } });
const leaderless: Leadership = { kind: 'leaderless', reason: 'an election' };

test('work runs while this server is the leader, once for each term', async () => {
  const election = new FakeLeadership();
  const work = whileLeader(election, election.start);
  expect(election.log).toEqual([]);
  await election.become(leader('1'));
  await election.become(leader('1'));
  expect(election.log).toEqual(['start 1']);
  const closing = work[Symbol.asyncDispose]();
  await election.world.settle();
  await election.finish();
  await closing;
  expect(election.log).toEqual(['start 1', 'stop 1', 'stopped 1']);
});

test('the work of a new term starts only when that of the previous term has stopped', async () => {
  const election = new FakeLeadership();
  whileLeader(election, election.start);
  await election.become(leader('1'));
  await election.become(leaderless);
  await election.become(leader('2'));
  expect(election.log).toEqual(['start 1', 'stop 1']);
  await election.finish();
  expect(election.log).toEqual(['start 1', 'stop 1', 'stopped 1', 'start 2']);
});

test('a term that ends before its work could start is skipped', async () => {
  const election = new FakeLeadership();
  whileLeader(election, election.start);
  await election.become(leader('1'));
  await election.become(leader('2'));
  await election.become(leader('3'));
  await election.finish();
  expect(election.log).toEqual(['start 1', 'stop 1', 'stopped 1', 'start 3']);
});
