import { formatTime, resources } from '@berth/api';
import { describe, expect, test } from 'vitest';
import { FakeCluster } from '../../../../test/support/controllers/fake-cluster.ts';
import { deployment, pod } from '../../../../test/support/controllers/fixtures.ts';
import { monitored, recreate } from '../../../../test/support/controllers/monitored-workload.ts';
import { recoveringHealth, replicaLimits } from '../../src/replica-health.ts';

describe('after a start of the whole cluster', () => {
  const pulling = {
    containerStatuses: [{ name: 'c', restartCount: 2, state: { waiting: { reason: 'ErrImagePull' } } }],
  };
  /** The canary has waited for `seconds`, and its image is not back yet. The stable pods have recovered. */
  function started(seconds: number, spec: object = {}) {
    const web = monitored('Deployment', spec);
    const canary = 'strategy' in spec ? {} : { 'berth.dev/canary': '10%:manual' };
    web.cluster.edit(web.resource, 'default/web', ({ metadata }) => ({
      metadata: { ...metadata, annotations: { ...metadata.annotations, ...canary } },
    }));
    web.release('web', 'v2');
    web.pass(seconds);
    if ('strategy' in spec) web.cluster.advance(60_000);
    web.cluster.connect('n1');
    web.setReady('v2', 'False');
    web.setStatus('v2', pulling);
    web.pass(60);
    return web;
  }

  test('a waiting canary keeps its step, also beyond the deadline that it has had for its recovery', () => {
    const web = started(60);
    const state = { running: { startedAt: formatTime(web.cluster.now.wallMs) } };
    web.setStatus('v2', { containerStatuses: [{ name: 'c', restartCount: 2, state }] });
    web.setReady('v2', 'True');
    web.outwait();
    expect([web.rollback(), web.waiting()?.reason]).toEqual([undefined, 'Promotion']);
  });

  test('a canary that does not recover is rolled back at its deadline', () => {
    const web = started(60);
    web.outwait(500);
    expect(web.rollback()).toBeUndefined();
    web.outwait();
    expect(web.rollback()).toMatch(/^ImagePull/);
  });

  test('a replica that had only just started, or has no old one beside it, gets only its monitoring period', () => {
    expect([started(5).rollback(), started(5, recreate).rollback()]).toEqual(
      Array(2).fill(expect.stringMatching(/^ImagePull/)),
    );
  });
});

test('a new replica on a node whose clock is behind gets no time to recover', () => {
  const web = monitored('Deployment');
  web.cluster.connect('n1');
  web.release('web', 'v2');
  web.pass(3);
  const containerStatuses = [{ name: 'c', restartCount: 2, state: { waiting: { reason: 'CrashLoopBackOff' } } }];
  web.setStatus('v2', { startTime: formatTime(web.cluster.now.wallMs - 3_600_000), containerStatuses });
  web.pass(5);
  expect(web.rollback()).toMatch(/^Crash/);
});

test('a replica that was pending until its node connected gets no time to recover', () => {
  const cluster = new FakeCluster();
  const containerStatuses = [{ name: 'c', restartCount: 2, state: { waiting: { reason: 'CrashLoopBackOff' } } }];
  const status = { startTime: formatTime(cluster.now.wallMs + 3_600_000), containerStatuses };
  cluster.create('pods', pod('web', { spec: { nodeName: 'n1' }, status }));
  cluster.advance(3_600_000);
  cluster.connect('n1');
  const web = cluster.of(resources.pods).get('default/web') ?? expect.unreachable();
  expect(recoveringHealth(web, replicaLimits(deployment(1) as never), cluster, cluster.now).kind).toBe('failing');
});
