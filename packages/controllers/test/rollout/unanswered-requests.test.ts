import { noRequests, type RequestCounts } from '@berth/api/rollout';
import { expect, test } from 'vitest';
import { condition } from '../../../../test/support/controllers/fixtures.ts';
import {
  imageOf,
  type RolledKind,
  RunningWorkloads,
  rolledKinds,
} from '../../../../test/support/controllers/running-workloads.ts';

const monitored = { 'berth.dev/auto-rollback': '5s' };
const counts = (sent: number | undefined, requests: number, more = {}) => ({ ...noRequests, sent, requests, ...more });
const healthy = counts(100, 100);

function outcome(running: RunningWorkloads, seconds: number): string {
  running.pass(seconds);
  const { reason = 'complete' } =
    condition(running.at('web'), 'RolledBack') ?? condition(running.at('web'), 'Waiting') ?? {};
  return `${[...new Set(running.serving('web'))]} ${reason}`;
}

function canary(steps = '50%:20s'): RunningWorkloads {
  const running = new RunningWorkloads('Deployment');
  running.create('web', {
    annotations: { ...monitored, 'berth.dev/canary': steps },
    spec: { progressDeadlineSeconds: 60 },
  });
  return running;
}

const [held, failed, complete] = ['v1,v2 UnansweredRequests', 'v1 RequestErrors', 'v2 complete'];

test.each<[string, RequestCounts, RequestCounts, string, string, string?]>([
  ['hangs', healthy, counts(50, 0), held, failed],
  ['refuses connections', healthy, counts(50, 0, { retried: 50 }), failed, failed],
  ['has five open requests', healthy, counts(5, 0), held, failed],
  ['has too few requests to judge', healthy, counts(4, 2, { errors: 2 }), complete, complete],
  ['has open requests beside an idle revision', noRequests, counts(50, 0), held, held],
  ['hangs at a manual step', healthy, counts(50, 0), 'v1,v2 Promotion', 'v1,v2 Promotion', '0%:manual'],
  ['has long polls like the stable revision', counts(50, 0), counts(50, 0), complete, complete],
  ['was unreachable for a while', healthy, counts(100, 50, { retried: 50 }), complete, complete],
  ['gets no sticky client', healthy, counts(0, 0), complete, complete],
  ['has agents of 0.2.0', counts(undefined, 100), counts(undefined, 1, { errors: 1 }), complete, complete],
])('a canary that %s, before and after the deadline', (_title, old, fresh, before, after, steps = undefined) => {
  const running = canary(steps);
  const stable = `default/${running.cluster.all('replicasets.apps')[0]?.metadata.name}`;
  const reading = { seenMs: running.cluster.now.wallMs + 15_000, proxyNode: 'n1', zone: '' };
  Object.assign(running.cluster, {
    revisionTraffic: (key: string) => [{ ...reading, ...(key === stable ? old : fresh) }],
  });
  running.release('web', 'v2');
  expect([outcome(running, 60), outcome(running, 60)]).toEqual([before, after]);
});

test.each(rolledKinds)('a %s waits while its new pods leave more requests unanswered than the old ones', (kind) => {
  const running = new RunningWorkloads(kind);
  running.create('web', { annotations: monitored });
  running.traffic = (pod) => (imageOf(pod) === 'v2' ? counts(100, 50) : healthy);
  running.release('web', 'v2');
  expect(outcome(running, 40)).toBe(held);
  running.traffic = () => counts(100, 50);
  expect(outcome(running, 40)).toBe(complete);
});

test.each(['Deployment', 'StatefulSet'] as const)(
  'a %s without old pods is monitored until its requests time out',
  (kind) => {
    const running = new RunningWorkloads(kind);
    running.create('web', { annotations: monitored, spec: { replicas: 1, strategy: { type: 'Recreate' } } });
    let fresh = counts(50, 0);
    running.traffic = (pod) => (imageOf(pod) === 'v2' ? fresh : healthy);
    running.release('web', 'v2');
    expect(outcome(running, 60)).toBe('v2 UnansweredRequests');
    fresh = counts(50, 10, { errors: 10 });
    expect(outcome(running, 20)).toBe(failed);
  },
);

test.each([
  [{ app: 'web' }, 'leads to the port http, which the new pods lack'],
  [undefined, 'does not select the new pods'],
])('a canary without an endpoint has no share and passes no step: %j', (selector, why) => {
  const running = canary('100%:5s');
  running.release('web', 'v1', { ports: [{ name: 'http', containerPort: 80 }] });
  running.pass(30);
  const spec = {
    selector: selector ?? running.pods('web')[0]?.metadata.labels,
    ports: [{ port: 80, targetPort: 'http' }],
  };
  running.cluster.create('services', { metadata: { namespace: 'default', name: 'web' }, spec });
  running.release('web', 'v2', { ports: [{ name: 'web', containerPort: 80 }] });
  expect(outcome(running, 90)).toBe('v1,v2 NoEndpoint');
  expect(condition(running.at('web'), 'Waiting')?.message).toContain(`${why}, in step 1 of 1 with 0% of the traffic`);
  expect(condition(running.at('web'), 'Progressing')?.reason).toBe('ProgressDeadlineExceeded');
  running.cluster.edit('services', 'default/web', () => ({
    spec: { selector: { app: 'web' }, ports: [{ port: 80 }] },
  }));
  expect(outcome(running, 30)).toBe(complete);
});

test('failed requests do not reverse an undo whose old pods are gone', () => {
  const running = new RunningWorkloads('Deployment');
  running.create('web', { annotations: monitored, spec: { replicas: 1, strategy: { type: 'Recreate' } } });
  running.release('web', 'v2');
  expect(outcome(running, 30)).toBe(complete);
  running.traffic = () => counts(50, 50, { errors: 50 });
  running.release('web', 'v1');
  expect(outcome(running, 30)).toBe('v1 complete');
});

test('failed requests reverse an undo whose old pods answer well', () => {
  const running = new RunningWorkloads('Deployment');
  running.create('web', { annotations: monitored });
  running.release('web', 'v2');
  expect(outcome(running, 30)).toBe(complete);
  running.traffic = (pod) => (imageOf(pod) === 'v1' ? counts(50, 50, { errors: 50 }) : healthy);
  running.release('web', 'v1');
  running.pass(30);
  expect(running.serving('web')).toEqual(['v2', 'v2', 'v2']);
});

type Ports = Readonly<Record<string, number>>;

/** Each port of `before` has a Service, and so has each name in `added`. */
function changedPorts(kind: RolledKind, annotations: object, before: Ports, after: Ports, added: string[] = []) {
  const running = new RunningWorkloads(kind);
  const declared = (ports: Ports) => ({
    ports: Object.entries(ports).map(([name, containerPort]) => ({ name, containerPort })),
  });
  running.create('web', { annotations: { ...monitored, ...annotations } });
  running.release('web', 'v1', declared(before));
  running.pass(40);
  for (const name of [...Object.keys(before), ...added]) {
    const spec = { selector: { app: 'web' }, ports: [{ port: 80, targetPort: name }] };
    running.cluster.create('services', { metadata: { namespace: 'default', name }, spec });
  }
  running.release('web', 'v2', declared(after));
  return running;
}

const [unreachable, http, both] = ['v1,v2 NoEndpoint', { http: 80 }, { http: 80, metrics: 90 }];

test.each(rolledKinds)('a %s that renames a port keeps old pods until its Service follows', (kind) => {
  const running = changedPorts(kind, {}, http, { web: 80 });
  expect(outcome(running, 40)).toBe(unreachable);
  expect(condition(running.at('web'), 'Waiting')?.message).toMatch(/default\/http leads to .* counts as failed$/);
  running.cluster.edit('services', 'default/http', ({ spec }) => ({ spec: { ...spec, ports: [{ port: 80 }] } }));
  expect(outcome(running, 40)).toBe(complete);
});

test.each<[string, Ports, Ports, string[], string, string]>([
  ['renames one of two ports', both, { web: 80, metrics: 90 }, [], unreachable, unreachable],
  ['renames and moves its port', http, { web: 81 }, [], unreachable, unreachable],
  ['renames a port and its Service', http, { web: 80 }, ['web'], complete, complete],
  ['removes one of two ports', both, http, [], complete, complete],
  ['removes its only port', http, {}, [], complete, unreachable],
  ['removes a port and adds another', both, { http: 80, debug: 91 }, [], complete, unreachable],
])('a release that %s, without and with canary steps', (_title, before, after, added, ...expected) => {
  const runs = [{}, { 'berth.dev/canary': '50%:5s' }].map((steps) =>
    changedPorts('Deployment', steps, before, after, added),
  );
  expect(runs.map((running) => outcome(running, 40))).toEqual(expected);
});

/** The pods of v2 have answered nothing, and the requests have stopped. */
function suspected(kind: RolledKind, spec: object = {}): RunningWorkloads {
  const running = new RunningWorkloads(kind);
  running.create('web', { annotations: monitored, spec });
  running.traffic = (pod) => (imageOf(pod) === 'v2' ? counts(50, 0) : healthy);
  running.release('web', 'v2');
  running.pass(10);
  running.traffic = () => undefined;
  return running;
}

test.each(rolledKinds)('a %s awaits a response after its pods are replaced, but not in a new attempt', (kind) => {
  const running = suspected(kind);
  for (const pod of running.pods('web'))
    if (imageOf(pod) === 'v2') running.cluster.delete('pods', `default/${pod.metadata.name}`);
  expect(outcome(running, 40)).toBe(held);
  for (const image of ['v1', 'v2']) {
    running.release('web', image);
    expect(outcome(running, 40)).toBe(`${image} complete`);
  }
});

test.each([
  [{}, { paused: true }, held],
  [{}, { replicas: 2 }, held],
  [{}, { replicas: 0 }, 'v2 UnansweredRequests'],
  [{ strategy: { type: 'Recreate' } }, { paused: true }, 'v2 UnansweredRequests'],
])('a Deployment with %j awaits a response after a time with %j', (own, interruption, expected) => {
  const running = suspected('Deployment', { replicas: 1, ...own });
  for (const change of [interruption, { paused: false, replicas: 1 }]) {
    running.cluster.edit(running.resource, 'default/web', ({ spec }) => ({ spec: { ...spec, ...change } }));
    running.pass(15);
    expect(running.at('web').status?.updatedReplicas === 1 && running.pods('web').length === 1).toBe(false);
  }
  expect(outcome(running, 10)).toBe(expected);
  running.traffic = () => counts(1, 1);
  expect(outcome(running, 20)).toBe(complete);
});

test('a StatefulSet that is scaled below its only new pod gets another one, which must answer', () => {
  const running = suspected('StatefulSet');
  running.cluster.edit(running.resource, 'default/web', ({ spec }) => ({ spec: { ...spec, replicas: 2 } }));
  expect(outcome(running, 40)).toBe(held);
});

test.each(rolledKinds)('a %s awaits no response once automatic rollback is off', (kind) => {
  const running = suspected(kind);
  running.cluster.edit(running.resource, 'default/web', ({ metadata }) => ({
    metadata: { ...metadata, annotations: {} },
  }));
  expect(outcome(running, 20)).toBe(complete);
});

test.each(rolledKinds.flatMap((kind) => ['v2', 'v3'].map((image) => [kind, image] as const)))(
  'a %s that has answered no request waits through a pause, until it answers or is corrected: %s',
  (kind, image) => {
    const running = suspected(kind);
    expect(outcome(running, 40)).toBe(held);
    if (image === 'v2') running.traffic = () => counts(1, 1);
    running.release('web', image);
    expect(outcome(running, 40)).toBe(`${image} complete`);
  },
);

test('a recreated Deployment that answers nothing is rolled back at its deadline', () => {
  const running = new RunningWorkloads('Deployment');
  const spec = { replicas: 1, progressDeadlineSeconds: 60, strategy: { type: 'Recreate' } };
  running.create('web', { annotations: monitored, spec });
  running.traffic = (pod) => (imageOf(pod) === 'v2' ? counts(50, 0) : healthy);
  running.release('web', 'v2');
  expect([outcome(running, 50), outcome(running, 40)]).toEqual(['v2 UnansweredRequests', failed]);
});

test('a pause during the monitoring period keeps the stable pod until the rollout is resumed', () => {
  const running = new RunningWorkloads('Deployment');
  running.create('web', { annotations: monitored, spec: { replicas: 1 } });
  running.release('web', 'v2');
  running.pass(2);
  const outcomes = [true, false].map((paused) => {
    running.cluster.edit(running.resource, 'default/web', ({ spec }) => ({ spec: { ...spec, paused } }));
    return outcome(running, 20);
  });
  expect(outcomes).toEqual(['v1,v2 Paused', complete]);
});
