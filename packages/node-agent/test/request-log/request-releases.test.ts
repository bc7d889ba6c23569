import { type LoggedRelease, requestsOf, type TotalsByKey } from '@berth/api/requests';
import { expect, test } from 'vitest';
import { loggedNamespace, RecordingNode } from '../../../../test/support/node-agent/recording-node.ts';

const [minuteMs, dayMs] = [60_000, 86_400_000];
const counts = (rows: TotalsByKey = []) => Object.fromEntries(rows.map(([key, totals]) => [key, requestsOf(totals)]));
const stack = (...releases: readonly Omit<LoggedRelease, 'stack'>[]) =>
  loggedNamespace('shop', {
    stacks: { 'Ingress/web': 'shop' },
    releases: releases.map((each) => ({ ...each, stack: 'shop' })),
  });

test('a request has the release of its replica, also during a rollout, after a failure and after the pod has gone', async () => {
  const first = { release: 1, beganMs: 100, hasServed: true };
  const second = { release: 2, beganMs: 200 };
  using node = new RecordingNode();
  const releasesAfter = async (table: Parameters<RecordingNode['assign']>[0]) => {
    node.assign(table);
    const afterId = (await node.ask()).endId;
    node.restart();
    node.nowMs += 1_000;
    node.send({ pod: 'old' }, { pod: 'new' }, { reason: 'no-replica', status: 503 });
    return (await node.records({ afterId })).map(({ release }) => release);
  };
  const revisions = { 'shop/old': 100, 'shop/new': 200 };
  expect(await releasesAfter({ namespaces: [stack(first, second)], revisions })).toEqual([1, 2, 2]);
  node.nowMs += dayMs;
  expect(await releasesAfter({ namespaces: [stack(first, second)], revisions: {} })).toEqual([1, 2, 2]);
  expect(await releasesAfter({ namespaces: [stack(first, { ...second, hasServed: true })], revisions })).toEqual([
    2, 2, 2,
  ]);
  expect(counts((await node.ask({ view: 'summary' })).byRelease)).toEqual({ 'shop 1': 2, 'shop 2': 7 });
});

test('a long request keeps the release of its replica when the next release serves before its end', async () => {
  const [first, second] = [
    { release: 1, beganMs: 100, hasServed: true },
    { release: 2, beganMs: 200 },
  ];
  using node = new RecordingNode();
  const revisions = { 'shop/old': 100, 'shop/new': 200 };
  node.assign({ namespaces: [stack(first, second)], revisions });
  node.record();
  node.nowMs += minuteMs;
  node.assign({ namespaces: [stack(first, { ...second, hasServed: true })], revisions });
  node.record();
  node.restart();
  node.nowMs += minuteMs;
  // A replica that the release has not replaced belongs to it for its later requests.
  node.send({ pod: 'old' }, { pod: 'old', durationMs: 90_000 }, { pod: 'new', durationMs: 90_000 }, { pod: 'old' });
  expect((await node.records()).map(({ release }) => release)).toEqual([2, 1, 2, 2]);
});
