import { type Dependency, serviceLabel, type Workload } from '@berth/compose';
import { expect, test } from 'vitest';
import type { ApiRequest } from '../src/client/api-client.ts';
import { rollOut } from '../src/stack/rollout.ts';
import { exitCodes, reportRollout } from '../src/stack/rollout-report.ts';
import type { StackContext } from '../src/stack/stack-context.ts';

const rolledBack = { conditions: [{ type: 'RolledBack', status: 'True', message: 'Crash: revision 2 failed' }] };
const statuses = {
  gated: {},
  pending: {},
  running: {},
  ready: { ready: 1, replicas: 1, updatedReplicas: 1, availableReplicas: 1 },
  done: { conditions: [{ type: 'Complete', status: 'True' }] },
  failed: {
    conditions: [
      { type: 'Failed', status: 'True' },
      { type: 'Progressing', reason: 'ProgressDeadlineExceeded' },
    ],
  },
  'rolling back': rolledBack,
  'rolled back': rolledBack,
  'old one crashes': rolledBack,
} as const;

interface Script {
  /** The service's state from each second on. */
  readonly from: Readonly<Record<number, keyof typeof statuses>>;
  readonly kind?: 'Job';
  readonly waitsFor?: readonly Dependency[];
  readonly hasRollback?: boolean;
  /** Default: 2, an update. */
  readonly generation?: number;
}

function workloadOf(name: string, { generation = 2, hasRollback, kind }: Script) {
  const annotations = hasRollback === true ? { 'berth.dev/auto-rollback': '5s' } : {};
  return { kind: kind ?? 'Deployment', metadata: { name, generation, annotations }, spec: { template: {} } };
}

function listedOf(name: string, script: Script, second: number): Readonly<Record<string, object>> {
  const state = Object.entries(script.from).findLast(([since]) => Number(since) <= second)?.[1] ?? 'pending';
  const hash = (value: string) => ({ labels: { [serviceLabel]: name, 'pod-template-hash': value } });
  const crashed = { name, restartCount: 9, lastState: { terminated: { exitCode: 1 } } };
  return {
    [script.kind === 'Job' ? 'jobs' : 'deployments']: {
      ...workloadOf(name, script),
      status: { observedGeneration: 2, ...statuses[state] },
    },
    replicasets: { metadata: hash('new'), spec: { template: {} } },
    pods: {
      metadata: hash(statuses[state] === rolledBack ? 'old' : 'new'),
      spec: { containers: [], schedulingGates: state === 'gated' ? [{ name: 'berth.dev/depends-on' }] : [] },
      status: {
        phase: state === 'pending' || state === 'gated' ? 'Pending' : 'Running',
        conditions: [{ type: 'Ready', status: state === 'rolled back' ? 'True' : 'False' }],
        containerStatuses: state === 'old one crashes' ? [crashed] : [],
      },
    },
  };
}

/** Follows a stack on a scripted cluster with a fake clock. The timeout is 60 s. */
async function rolledOut(scripts: Readonly<Record<string, Script>>) {
  let second = 0;
  const lines: string[] = [];
  const json = async ({ method = 'GET', path }: ApiRequest) => {
    expect(method).toBe('GET');
    const plural = path.split('/').at(-1) ?? '';
    return { items: Object.entries(scripts).flatMap(([name, script]) => listedOf(name, script, second)[plural] ?? []) };
  };
  const sleep = async (ms: number) => {
    second += ms / 1000;
  };
  const world = { clock: { monotonicMs: () => second * 1000 }, timers: { sleep } };
  const terminal = { line: (text: string) => lines.push(text) };
  const client = { json, text: async () => '' };
  const place = { client, terminal, world, stack: 'shop', namespace: 'shop' } as unknown as StackContext;
  const services = Object.entries(scripts).map(([name, script]) => ({
    name,
    workload: workloadOf(name, script) as unknown as Workload,
    waitsFor: script.waitsFor ?? [],
  }));
  const { outcome } = await rollOut(place, services, { timeoutMs: 60_000 });
  return { outcome, second, lines };
}

const healthy = (service: string): Dependency => ({ service, condition: 'service_healthy', isRequired: true });
const failing: Script = { from: { 1: 'failed' } };
const rolledBackScript: Script = { from: { 1: 'failed', 3: 'rolling back', 4: 'rolled back' }, hasRollback: true };

test('a waiting service names its dependencies, except those without their own pod', async () => {
  const web: Script = { from: { 0: 'gated', 4: 'ready' }, waitsFor: ['db', 'cache', 'sidecar'].map(healthy) };
  const { lines } = await rolledOut({ web, db: { from: { 1: 'ready' } }, cache: { from: { 3: 'ready' } } });
  expect(lines.filter((line) => line.includes('waiting for'))).toEqual([
    '… web: waiting for db, cache',
    '… web: waiting for cache',
  ]);
});

test.each([
  ['failed', failing],
  ['rolledBack', rolledBackScript],
])('a service that is %s blocks its direct and indirect dependents, but not optional ones', async (outcome, db) => {
  const result = await rolledOut({
    db,
    api: { from: { 0: 'gated' }, waitsFor: [healthy('db')] },
    web: { from: { 0: 'gated' }, waitsFor: [healthy('api')] },
    help: { from: { 0: 'gated', 9: 'ready' }, waitsFor: [{ ...healthy('db'), isRequired: false }] },
  });
  expect(result).toMatchObject({ outcome, second: 9 });
  expect(result.lines).toContain('✗ web: not started: api failed');
  expect(result.lines).toContain('✓ help: 1/1 ready');
});

test.each<[string, Script, string, number]>([
  ['a long-running service succeeds as soon as it is ready', { from: { 1: 'ready' } }, 'ready', 1],
  ['a Job succeeds as soon as it completes', { kind: 'Job', from: { 1: 'done' } }, 'ready', 1],
  [
    'a Job that runs for five seconds is treated as a long-running service',
    { kind: 'Job', from: { 1: 'ready' } },
    'ready',
    6,
  ],
  [
    'that period restarts after an interruption',
    { kind: 'Job', from: { 1: 'ready', 3: 'running', 4: 'ready' } },
    'ready',
    9,
  ],
  [
    'a Job that fails within that period fails the stack',
    { kind: 'Job', from: { 1: 'ready', 5: 'failed' } },
    'failed',
    5,
  ],
  ['a service that never becomes ready times out', { from: { 1: 'running' } }, 'timedOut', 60.5],
  ['a service that is ready at the last poll does not time out', { from: { 60.5: 'ready' } }, 'ready', 60.5],
  ['an update is rolled back when the earlier revision is ready again', rolledBackScript, 'rolledBack', 4],
  ['no rollback is awaited unless the file asks for it', { ...rolledBackScript, hasRollback: false }, 'failed', 1],
  ['a first rollout has no revision to roll back to', { ...rolledBackScript, generation: 1 }, 'failed', 1],
  ['a rollback that does not start is not awaited forever', { ...rolledBackScript, ...failing }, 'failed', 36.5],
  [
    'the earlier revision may fail too',
    { ...rolledBackScript, from: { 1: 'rolling back', 2: 'old one crashes' } },
    'failed',
    2,
  ],
])('%s', async (_, web, outcome, second) => {
  expect(await rolledOut({ web })).toMatchObject({ outcome, second });
});

test.each<[string, Script, Script, string]>([
  ['a failure outweighs an update that was rolled back', rolledBackScript, failing, 'failed'],
  [
    'a failure is kept even if a restart succeeds',
    { from: { 1: 'failed', 2: 'ready' } },
    { from: { 9: 'ready' } },
    'failed',
  ],
  [
    'a rolled-back service stays rolled back while others start',
    rolledBackScript,
    { from: { 9: 'ready' } },
    'rolledBack',
  ],
  [
    'a service that is no longer ready is awaited again',
    { from: { 1: 'ready', 2: 'running', 5: 'failed' } },
    { from: { 3: 'ready' } },
    'failed',
  ],
])('%s', async (_, db, web, outcome) => {
  expect(await rolledOut({ db, web })).toMatchObject({ outcome });
});

test.each(['PortInUse', 'PortNotGranted'])('a deploy fails if a published port has the problem %s', async (reason) => {
  const ports = [{ port: 80, error: `berth.dev/${reason}` }, { port: 8080 }];
  const conditions = [{ type: 'LoadBalancerPortsError', status: 'True', reason, message: 'port 80 is refused' }];
  const service = {
    metadata: { name: 'web-published' },
    spec: { type: 'LoadBalancer', ports },
    status: { conditions, loadBalancer: { ingress: [{ ip: '192.0.2.1', ports }] } },
  };
  const printed: string[] = [];
  const terminal = { line: (text: string) => printed.push(text), error: (text: string) => printed.push(text) };
  const client = { json: async () => ({ items: [service] }) };
  const world = { timers: { sleep: async () => undefined } };
  const context = { stack: 'shop', namespace: 'shop', client, terminal, world } as unknown as StackContext;
  const code = await reportRollout(context, { outcome: 'ready', failures: [] }, { wait: true, timeoutSeconds: 1 });
  expect([code, ...printed]).toEqual([
    exitCodes.failed,
    'berth: web-published: port 80 is refused',
    ...(reason === 'PortInUse' ? [expect.stringContaining('x-berth-host')] : []),
    'web is available at 192.0.2.1:8080',
  ]);
});
