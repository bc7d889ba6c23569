import { emptyConfiguration, logIndex, memberId, type PeerStatus } from '@berth/raft';
import { beforeEach, describe, expect, test } from 'vitest';
import { LagTransfer, type LeaderStatus } from '../../src/consensus/lag-transfer.ts';

const electionTicks = 20;
let nowMs = 0;
let lagMs = 0;
let peerLagsMs = new Map<number, number>();
let lagTransfer: LagTransfer;

beforeEach(() => {
  nowMs = 0;
  lagMs = 400;
  peerLagsMs = new Map([
    [2, 10],
    [3, 10],
    [4, 10],
  ]);
  lagTransfer = new LagTransfer({
    electionMs: 1000,
    electionTicks,
    nowMs: () => nowMs,
    loopLagMs: () => lagMs,
    loopLagMsOf: (peer) => peerLagsMs.get(peer),
  });
});

describe('a leader whose thread lags', () => {
  test('transfers leadership to the most up-to-date voter', () => {
    expect(lagTransfer.pickTransferee(leader([peer(2, 90), peer(3, 100)]))).toBe(3);
    expect(lagTransfer.count).toBe(1);
  });

  test('keeps leadership while the lag is within a quarter of the election timeout', () => {
    lagMs = 250;
    expect(lagTransfer.pickTransferee(leader([peer(2), peer(3)]))).toBeUndefined();
  });

  test('does not transfer to a voter that also lags or whose lag is unknown', () => {
    peerLagsMs = new Map([[2, 300]]);
    expect(lagTransfer.pickTransferee(leader([peer(2), peer(3)]))).toBeUndefined();
    expect(lagTransfer.count).toBe(0);
  });

  test.each<[string, Partial<PeerStatus>]>([
    ['silent', { contactTicks: electionTicks / 2 }],
    ['behind by a snapshot', { state: 'snapshot' }],
    ['in quarantine', { quarantined: true }],
    ['low on disk space', { diskLow: true }],
  ])('does not transfer to a voter that is %s', (_what, fault) => {
    expect(lagTransfer.pickTransferee(leader([{ ...peer(2), ...fault }]))).toBeUndefined();
  });

  test('does not transfer to a learner', () => {
    expect(lagTransfer.pickTransferee(leader([peer(4)]))).toBeUndefined();
  });

  test('transfers at most once a minute', () => {
    const status = leader([peer(2)]);
    expect(lagTransfer.pickTransferee(status)).toBe(2);
    nowMs += 59_000;
    expect(lagTransfer.pickTransferee(status)).toBeUndefined();
    nowMs += 1_000;
    expect(lagTransfer.pickTransferee(status)).toBe(2);
  });

  test('a lagging follower starts no transfer', () => {
    expect(lagTransfer.pickTransferee({ ...leader([peer(2)]), role: 'follower' })).toBeUndefined();
  });
});

function leader(peers: readonly PeerStatus[]): LeaderStatus {
  const configuration = { ...emptyConfiguration, voters: [1, 2, 3].map(memberId), learners: [memberId(4)] };
  return { role: 'leader', transferee: undefined, configuration, peers };
}

function peer(id: number, match = 100): PeerStatus {
  return {
    id: memberId(id),
    state: 'replicate',
    match: logIndex(match),
    next: logIndex(match + 1),
    inflightAppends: 0,
    inflightBytes: 0,
    contactTicks: 1,
    quarantined: false,
    diskLow: false,
    snapshotOffset: undefined,
    caughtUp: true,
  };
}
