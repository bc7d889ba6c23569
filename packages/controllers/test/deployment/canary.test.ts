import { resources, type Service, type Stored } from '@berth/api';
import {
  type CanaryState,
  canaryPreviewAnnotation,
  canaryPromotedAnnotation,
  canaryStateAnnotation,
  canaryWeight,
  noRequests,
  provenAnnotation,
  rolledBackAnnotation,
} from '@berth/api/rollout';
import { describe, expect, test } from 'vitest';
import { deployment, readyStatus, replicaSet } from '../../../../test/support/controllers/fixtures.ts';
import { canarySizes, currentStep, nextCanary } from '../../src/deployment/canary.ts';
import { canaryEndpoints, withoutIdleCanaries } from '../../src/endpoints/canary-endpoints.ts';
import { deleted, GivenCluster, ownedBy, type Parts, unowned } from '../support/given-cluster.ts';

interface Revision {
  readonly size?: number;
  readonly ready?: number;
  readonly annotations?: object;
  readonly metadata?: object;
}

interface Given {
  readonly steps?: string;
  readonly preview?: string;
  readonly spec?: object;
  /** Null if no state is recorded. */
  readonly canary?: Partial<CanaryState> | null;
  readonly fresh?: Revision | null;
  readonly stable?: Revision;
  readonly older?: Revision;
  readonly isSuspect?: boolean;
}

const nowMs = 1_700_000_000_000;
const running = (ms: number) => ({ timer: { elapsedMs: 0, sinceMs: nowMs - ms } });

/** Ten replicas, one second into a step of 20% that has its two pods. */
function rollout(given: Given) {
  const cluster = new GivenCluster();
  const annotations = {
    'berth.dev/canary': given.steps ?? '20%:1m, 50%:manual',
    [canaryPreviewAnnotation]: given.preview ?? 'x=1',
  };
  cluster.create(resources.deployments.resource, {
    ...deployment(10, given.spec),
    metadata: { namespace: 'default', name: 'web', annotations },
  });
  const share = { step: 1, percent: 20, pods: 2, weight: 20, ...running(1_000) };
  const canary: CanaryState = {
    phase: 'steps',
    stable: 'stable',
    beganMs: 0,
    traffic: [],
    countedUntilMs: nowMs,
    ...share,
    ...given.canary,
  };
  const add = (name: string, { size = 0, ready = size, ...own }: Revision = {}, recorded = {}) => {
    cluster.create(resources.replicaSets.resource, {
      ...replicaSet(name, size),
      metadata: {
        namespace: 'default',
        name,
        annotations: { ...recorded, ...own.annotations },
        ...ownedBy('Deployment', 'web'),
        ...own.metadata,
      },
      status: { readyReplicas: ready, availableReplicas: ready },
    });
    return cluster.of(resources.replicaSets).get(`default/${name}`) ?? expect.unreachable();
  };
  const recorded = given.canary === null ? {} : { [canaryStateAnnotation]: JSON.stringify(canary) };
  const state = {
    deployment: cluster.of(resources.deployments).get('default/web') ?? expect.unreachable(),
    current: given.fresh === null ? undefined : add('fresh', { size: 2, ...given.fresh }, recorded),
    old: [add('older', given.older), add('stable', { size: 10, ...given.stable })],
  };
  return {
    canary,
    cluster,
    state,
    next: () => nextCanary(state, { isSuspect: given.isSuspect === true }, cluster, cluster.now),
  };
}

const proven = { annotations: { [provenAnnotation]: '' } };
const promoted = (step: string) => ({ fresh: { annotations: { [canaryPromotedAnnotation]: step } } });
const beginning = { canary: null, fresh: { size: 0 } };

test.each<[string, Given]>([
  ['the strategy is Recreate', { spec: { strategy: { type: 'Recreate' } } }],
  ['the stable revision is deleted', { stable: { metadata: deleted } }],
  ['it begins without replicas', { ...beginning, spec: { replicas: 0 } }],
  ['the new revision is proven', { canary: null, fresh: { size: 0, ...proven } }],
  ['the new revision already has pods', { canary: null }],
  ['the earlier revision is deleted', { ...beginning, stable: { metadata: deleted } }],
  ['the earlier revision has no pods', { ...beginning, stable: { size: 0, ...proven } }],
  ['the earlier revision has never served', { ...beginning, stable: { ready: 0 } }],
])('a rollout has no steps if %s', (_when, given) => {
  expect(rollout(given).next()).toBeUndefined();
});

test.each<[string, Given]>([
  ['before its ReplicaSet exists', { fresh: null }],
  ['again after it was stopped', { canary: { phase: 'stopped', step: 2 }, fresh: { size: 0 } }],
  ['beside the proven revision', { ...beginning, older: { size: 5 }, stable: { ready: 0, ...proven } }],
  ['beside the revision with the most ready pods', { ...beginning, older: { size: 5 } }],
])('a canary begins without traffic %s', (_when, given) => {
  expect(rollout(given).next()).toMatchObject({ phase: 'steps', stable: 'stable', step: 1, weight: 0 });
});

const waiting = { canary: { percent: 0, pods: 0, weight: 0, timer: undefined } };
const over = { canary: running(60_000) };
const stopped = { timer: { elapsedMs: 1_000 } };
const switched = { canary: { phase: 'done', weight: 100 } } as const;
const preview = { steps: '0%:1m', canary: { percent: 0, pods: 1, weight: 0 } };

test.each<[string, Given, Partial<CanaryState>]>([
  ['a step starts when its pods are available', waiting, { percent: 20, weight: 20, ...running(0) }],
  ['the pods of a step are rounded up', { ...waiting, spec: { replicas: 11 }, stable: { size: 11 } }, { weight: 0 }],
  ['a scale-up does not reduce the share', { spec: { replicas: 20 } }, { pods: 2, weight: 20 }],
  [
    'the share of the remaining pods is rounded down',
    { spec: { replicas: 15 }, canary: { pods: 3 } },
    { weight: 13.33 },
  ],
  ['a step begins again after zero replicas', { ...over, spec: { replicas: 0 } }, { step: 1, ...waiting.canary }],
  [
    'a restored step waits for the stable pods',
    { canary: { ...over.canary, weight: undefined }, stable: { ready: 9 } },
    { step: 1 },
  ],
  ['a restored step then has its share', { canary: { weight: undefined } }, { weight: 20 }],
  ['a lost stable pod stops no step', { ...over, stable: { ready: 9 } }, { step: 2 }],
  ['a step waits for its last pod', { ...waiting, fresh: { ready: 1 } }, { percent: 0, weight: 0 }],
  ['a step lasts for its time', { canary: running(59_999) }, { step: 1, weight: 20, ...running(59_999) }],
  ['a step ends after its time', over, { phase: 'steps', step: 2, weight: 20, timer: undefined }],
  ['a suspect revision passes no step', { ...over, isSuspect: true }, { step: 1 }],
  ['a revision that has lost a pod passes no step', { ...over, fresh: { ready: 1 } }, { step: 1 }],
  ['a manual step does not end by itself', { ...over, steps: '20%:manual' }, { phase: 'steps', step: 1 }],
  ['a promotion ends its step', promoted('1'), { phase: 'steps', step: 2 }],
  ['a full promotion ends all steps', promoted('all'), { phase: 'done' }],
  ['the last step ends the canary', { ...over, steps: '20%:1m' }, { phase: 'done', weight: undefined }],
  [
    'a pause stops the timer and promotions',
    { ...promoted('all'), spec: { paused: true } },
    { phase: 'steps', ...stopped },
  ],
  ['a lost pod reduces the share and stops the timer', { fresh: { ready: 1 } }, { weight: 10, ...stopped }],
  ['a lost pod stops the timer of a step of 0%', { ...preview, fresh: { ready: 0 } }, stopped],
  ['the last step starts again if the current one is removed', { canary: { step: 3 } }, { step: 2, timer: undefined }],
  [
    'a lowered share applies at once',
    { steps: '5%:1m', canary: { timer: undefined }, spec: { paused: true } },
    { weight: 5 },
  ],
  ['a raised share starts its step again', { steps: '90%:1m' }, { weight: 20, timer: undefined }],
  ['100% stay while all new pods are ready', { ...switched, fresh: { size: 10 } }, { weight: 100 }],
  ['100% stay if there is no old pod', { ...switched, stable: { size: 0 } }, { weight: 100 }],
  ['old pods serve again if new ones are missing', { ...switched, fresh: { size: 9 } }, { weight: undefined }],
  ['a smaller share does not become 100%', { canary: { phase: 'done' }, fresh: { size: 10 } }, { weight: undefined }],
])('%s', (_rule, given, expected) => {
  expect(rollout(given).next()).toMatchObject(expected);
});

test.each<[string, Given, Partial<CanaryState>]>([
  ['a step does not start', waiting, { percent: 0, timer: undefined }],
  ['a step of 0% starts', { ...waiting, steps: '0%:1m' }, running(0)],
  ['a running step loses its share, and its timer stops', {}, { weight: 0, ...stopped }],
])('while the Service does not select the new pods, %s', (_rule, given, expected) => {
  const { cluster, next } = rollout(given);
  cluster.create('services', {
    metadata: { namespace: 'default', name: 'web' },
    spec: { selector: { app: 'stable' } },
  });
  for (const name of ['stable', 'fresh']) {
    const uid = cluster.of(resources.replicaSets).get(`default/${name}`)?.metadata.uid;
    const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'ReplicaSet', name, uid, controller: true }];
    cluster.addPod(name, { metadata: { labels: { app: name }, ownerReferences } });
  }
  const result = next();
  expect(result).toEqual({ ...result, ...expected });
});

test('only a step of 100% keeps the stable revision’s earlier requests as its baseline', () => {
  const old = { ...noRequests, requests: 5 };
  const given = { canary: { timer: undefined, traffic: [{ path: '', fresh: old, old }] }, fresh: { size: 10 } };
  expect(rollout({ ...given, steps: '100%:1m' }).next()?.traffic).toEqual([{ path: '', fresh: noRequests, old }]);
  expect(rollout({ ...given, steps: '99%:1m' }).next()?.traffic).toEqual([]);
});

test.each([
  [9_999, 0],
  [10_000, 1],
])('requests are recorded every 10 s: %i ms', (agoMs, paths) => {
  const { cluster, next } = rollout({ canary: { countedUntilMs: nowMs - agoMs } });
  Object.assign(cluster, { revisionTraffic: () => [{ ...noRequests, seenMs: nowMs - 1, proxyNode: 'a', zone: '' }] });
  expect(next()?.traffic).toHaveLength(paths);
});

test('a revision without a canary has no weight', () => {
  expect(canaryWeight({ metadata: {} })).toBeUndefined();
});

test('a finished canary has no current step', () => {
  const { canary, state } = rollout({});
  expect(currentStep(state, canary)?.percent).toBe(20);
  expect(currentStep(state, { ...canary, phase: 'done' })).toBeUndefined();
});

describe('sizes', () => {
  const sizes = (given: Given, percent: number, isLast?: boolean) => {
    const { canary, state } = rollout(given);
    const domain = isLast === undefined ? undefined : { size: 3, oldPods: 3, isFirst: true, isLast };
    const { current, old } = canarySizes(state, canary, { percent, durationMs: undefined }, domain);
    return { current, ...Object.fromEntries(old) };
  };

  test('the stable revision has all replicas, and older ones replace only its missing pods', () => {
    expect(sizes({ stable: { size: 0 } }, 20)).toEqual({ current: 2, stable: 10 });
    expect(sizes({ spec: { replicas: 0 } }, 20)).toEqual({ current: 0, stable: 0 });
    expect(sizes({ canary: { weight: undefined }, fresh: { size: 9 } }, 20).current).toBe(9);
    expect(sizes({}, 20)).toEqual({ current: 2, stable: 10 });
    expect(sizes({ stable: { size: 7 }, older: { size: 5 } }, 20)).toEqual({ current: 2, stable: 10, older: 3 });
  });

  test.each([
    [20, 100, false, 3],
    [20, 100, true, 10],
    [20, 100, undefined, 10],
    [100, 100, false, 10],
    [20, 50, false, 5],
  ])(
    'only the start of a full switch fills the domains in order: %i to %i, last: %s',
    (percent, next, isLast, pods) => {
      expect(sizes({ canary: { percent } }, next, isLast).current).toBe(pods);
    },
  );
});

describe('endpoints', () => {
  /** Of the pods `stable` and `fresh`, and of an unready pod `starting` of the new revision. Null leaves a pod out. */
  function endpoints(given: Given, changes: Readonly<Record<string, Parts | null>> = {}, selector = {}) {
    const { cluster } = rollout(given);
    const all: typeof changes = { stable: {}, fresh: {}, starting: { status: {} }, ...changes };
    for (const [name, parts] of Object.entries(all)) {
      const metadata = { ...ownedBy('ReplicaSet', name === 'starting' ? 'fresh' : name), ...parts?.metadata };
      if (parts !== null) cluster.addPod(name, { status: readyStatus(''), ...parts, metadata });
    }
    const service = { metadata: { namespace: 'default' }, spec: { selector: { app: 'web', ...selector } } };
    const pods = cluster.of(resources.pods).list();
    const found = canaryEndpoints(service as unknown as Stored<Service>, pods, cluster);
    const serving = [...found].flatMap(([name, { isWithheld }]) => (isWithheld ? [] : [name]));
    const counted = withoutIdleCanaries(pods, found).map(({ metadata }) => metadata.name);
    return { counted, serving, split: found.get('fresh')?.split };
  }

  const rolledBack = { fresh: { annotations: { [rolledBackAnnotation]: 'errors' } } };
  const full = { canary: { weight: 100 } };

  test('ready canary pods get the share and the preview requests', () => {
    const [both, split] = [['fresh', 'stable'], { group: 'web', share: 20, preview: 'x=1' }];
    expect(endpoints({})).toEqual({ counted: both, serving: both, split });
    expect(endpoints({ preview: 'invalid' }).split).toEqual({ group: 'web', share: 20 });
  });

  test('a revision that was rolled back or stopped gets neither', () => {
    const expected = { counted: ['stable'], serving: ['stable'], split: { group: 'web', share: 0 } };
    expect(endpoints(rolledBack)).toStrictEqual(expected);
    expect(endpoints({ canary: { phase: 'stopped', weight: 0 } })).toStrictEqual(expected);
  });

  test('at 100%, stable pods serve only if no canary pod can', () => {
    expect(endpoints(full).serving).toEqual(['fresh']);
    expect(endpoints(full, { fresh: { metadata: deleted } }).serving).toEqual(['stable']);
  });

  test('a terminating canary pod has no share', () => {
    expect(endpoints({}, { fresh: { metadata: deleted } }).split?.share).toBe(0);
  });

  test('an unready stable pod is no idle canary', () => {
    expect(endpoints({}, { stable: { status: {} } }).counted).toContain('stable');
  });

  test('the share applies while stable pods exist or are expected', () => {
    expect(endpoints({}, { stable: null }).split?.share).toBe(20);
    expect(endpoints({ stable: { size: 0 } }).split?.share).toBe(20);
  });

  test.each<[string, ...Parameters<typeof endpoints>]>([
    ['without a canary', { canary: null }, {}, {}],
    ['after a rollback that follows the steps', { ...rolledBack, ...switched }, {}, {}],
    ['without a stable revision', { stable: { size: 0 } }, { stable: null }, {}],
    ['for a Service that selects only the new revision', {}, { stable: null }, { version: '2' }],
    ['for an orphaned ReplicaSet', { fresh: { metadata: unowned } }, {}, {}],
    ['for the pod of a Job with the same name', {}, { fresh: { metadata: ownedBy('Job', 'fresh') } }, {}],
  ])('traffic is not divided %s', (_when, ...given) => {
    expect(endpoints(...given).split).toBeUndefined();
  });
});

test('a rejected revision without steps has no share', () => {
  expect(canaryWeight({ metadata: { annotations: { [rolledBackAnnotation]: 'Crash: why' } } })).toBeUndefined();
});
