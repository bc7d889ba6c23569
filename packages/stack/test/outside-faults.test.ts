import { formatTime, type HorizontalPodAutoscaler, type Pod, stoppedAnnotation } from '@berth/api';
import { restartRequestAnnotation } from '@berth/api/stack';
import type { Workload } from '@berth/compose';
import { expect, test } from 'vitest';
import { outsideFault } from '../src/traffic/outside-faults.ts';

const sinceMs = 100_000;
const at = (seconds: number): string => formatTime(seconds * 1_000);

function pod({ annotations = {}, created = 0, isReady = true, node = 'a', ready = 0, started = 0 } = {}): Pod {
  return {
    metadata: { creationTimestamp: at(created), annotations: { 'docker.berth.dev/behavior': 'true', ...annotations } },
    spec: { nodeName: node, containers: [{ name: 'main' }, { name: 'side' }] },
    status: {
      conditions: [{ type: 'Ready', status: isReady ? 'True' : 'False', lastTransitionTime: at(ready) }],
      containerStatuses: [{ name: 'main', state: { running: { startedAt: at(started) } } }],
    },
  } as unknown as Pod;
}

const workloadOf = (annotations = {}, replicas = 1) =>
  ({ kind: 'Deployment', metadata: { annotations }, spec: { replicas } }) as unknown as Workload;

function faultOf(services: Readonly<Record<string, readonly Pod[]>>, more: object = {}) {
  const live = new Map(
    Object.entries(services).map(([name, pods]) => [name, { pods, workload: workloadOf(), ...more }]),
  );
  return outsideFault({ startedServices: ['web'], keptServices: ['db'] }, { live, lostNodes: ['lost'], sinceMs });
}

const down = 'db, which the release has not changed, was down';

test('the crashes of a started service are no excuse, and neither is a service that failed before', () => {
  const crashing = pod({ isReady: false, created: 100 });
  expect(
    faultOf({ web: [crashing, pod({ created: 150, ready: 150 })], db: [pod({ ready: 100 })], worker: [crashing] }),
  ).toBeUndefined();
});

test('an unchanged service is down until one of its replicas works', () => {
  expect(faultOf({ db: [pod({ isReady: false })] })).toEqual({ text: down, untilMs: Infinity });
  expect(faultOf({ db: [] })).toEqual({ text: down, untilMs: Infinity });
  expect(faultOf({ db: [pod({ isReady: false }), pod({ ready: 120 })] })).toEqual({ text: down, untilMs: 120_000 });
  expect(faultOf({ db: [pod({ started: 130 })] })).toEqual({ text: down, untilMs: 130_000 });
});

test('a service with an autoscaler may sleep', () => {
  const autoscaler = {} as HorizontalPodAutoscaler;
  expect(faultOf({ db: [] }, { autoscaler })).toBeUndefined();
  expect(faultOf({ db: [pod({ isReady: false })] }, { autoscaler })?.text).toBe(down);
});

test('a stop, a restart, a move and a lost server are faults of any service, and the last one counts', () => {
  const moved = { text: 'web was restarted or moved', untilMs: 140_000 };
  expect(faultOf({ db: [pod({ ready: 120 })], web: [pod({ created: 130, ready: 140 })] })).toEqual(moved);
  expect(faultOf({ web: [pod({ annotations: { [restartRequestAnnotation]: 'main=1' }, started: 140 })] })).toEqual(
    moved,
  );
  expect(faultOf({ web: [pod(), pod({ node: 'lost' })] })).toEqual({
    text: 'a server of web was unreachable',
    untilMs: Infinity,
  });
  expect(faultOf({ web: [] }, { workload: workloadOf({ [stoppedAnnotation]: '1' }, 0) })?.text).toBe('web was stopped');
});
