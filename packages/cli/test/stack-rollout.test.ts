import { type Dependency, serviceLabel, type Workload } from '@berth/compose';
import { expect, test } from 'vitest';
import { ApiFailure, type ApiRequest } from '../src/client/api-client.ts';
import { withAppliedRecord } from '../src/commands/applied-record.ts';
import { rollOut } from '../src/stack/rollout.ts';
import type { StackPlace } from '../src/stack/stack-objects.ts';

const statuses = {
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
} as const;

interface Script {
  /** What the cluster says of the service from each second on. */
  readonly from: Readonly<Record<number, keyof typeof statuses>>;
  readonly kind?: 'Job';
  readonly waitsFor?: readonly Dependency[];
  readonly isUndone?: boolean;
  readonly ranBefore?: boolean;
}

function workloadOf(name: string, { kind }: Script, version: string) {
  const type = kind === 'Job' ? { apiVersion: 'batch/v1', kind } : { apiVersion: 'apps/v1', kind: 'Deployment' };
  return { ...type, metadata: { name, labels: { version } }, spec: {} };
}

function listedOf(name: string, script: Script, second: number): Readonly<Record<string, object>> {
  const state = Object.entries(script.from).findLast(([since]) => Number(since) <= second)?.[1] ?? 'pending';
  const workload = workloadOf(name, script, 'old');
  const recorded = script.ranBefore === true ? withAppliedRecord(workload, 'shop') : workload;
  return {
    [script.kind === 'Job' ? 'jobs' : 'deployments']: { ...recorded, status: statuses[state] },
    pods: {
      metadata: { labels: { [serviceLabel]: name } },
      spec: { containers: [] },
      status: { phase: state === 'pending' ? 'Pending' : 'Running' },
    },
  };
}

/** Rolls a stack out on a scripted cluster with a clock of its own. Its time is over after 20 s. */
async function rolledOut(scripts: Readonly<Record<string, Script>>) {
  let second = 0;
  const written: string[] = [];
  const lines: string[] = [];
  const json = async ({ body, method, path, query }: ApiRequest) => {
    if (method === 'POST') {
      const { labels, name } = (body as Workload).metadata;
      written.push(`${labels?.['version']} ${name} at ${second}`);
      return body;
    }
    if (query === undefined) throw new ApiFailure(404, 'NotFound', path);
    const plural = path.split('/').at(-1) ?? '';
    return { items: Object.entries(scripts).flatMap(([name, script]) => listedOf(name, script, second)[plural] ?? []) };
  };
  const sleep = async (ms: number) => {
    second += ms / 1000;
  };
  const world = { clock: { monotonicMs: () => second * 1000 }, timers: { sleep } };
  const terminal = { line: (text: string) => lines.push(text) };
  const place = { client: { json }, terminal, world, stack: 'shop', namespace: 'shop' } as unknown as StackPlace;
  const services = Object.entries(scripts).map(([name, script]) => ({
    name,
    workload: workloadOf(name, script, 'new') as unknown as Workload,
    waitsFor: script.waitsFor ?? [],
    isUndone: script.isUndone ?? false,
  }));
  const { ending } = await rollOut(place, services, { timeoutMs: 20_000 });
  return { ending, second, written, lines };
}

const healthy = (service: string): Dependency => ({ service, condition: 'service_healthy', isRequired: true });
const after = (...waitsFor: readonly Dependency[]): Script => ({ from: { 0: 'ready' }, waitsFor });
const failing: Script = { from: { 1: 'failed' } };
const undone: Script = { from: { 1: 'failed', 2: 'running', 4: 'ready' }, isUndone: true, ranBefore: true };

test.each([
  ['service_started', 1],
  ['service_healthy', 2],
  ['service_completed_successfully', 3],
] as const)('who waits for %s starts just then', async (condition, second) => {
  const db: Script = { kind: 'Job', from: { 1: 'running', 2: 'ready', 3: 'done' } };
  const { written } = await rolledOut({ db, web: after({ ...healthy('db'), condition }) });
  expect(written).toEqual(['new db at 0', `new web at ${second}`]);
});

test('who waits for several starts after the last, and not for one without a pod of its own', async () => {
  const web = after(healthy('db'), healthy('cache'), healthy('sidecar'));
  const { lines, written } = await rolledOut({ db: { from: { 1: 'ready' } }, cache: { from: { 3: 'ready' } }, web });
  expect(written.at(-1)).toBe('new web at 3');
  expect(lines.filter((line) => line.includes('waits'))).toEqual([
    '… web: waits for db, cache',
    '… web: waits for cache',
  ]);
});

test.each([
  ['failed', failing],
  ['undone', undone],
])(
  'a service that is %s keeps back all that need it, through others too, but none that can do without',
  async (ending, db) => {
    const api = after({ ...healthy('db'), condition: 'service_started' });
    const result = await rolledOut({
      db,
      api,
      web: after(healthy('api')),
      help: after({ ...healthy('db'), isRequired: false }),
    });
    expect(result.ending).toBe(ending);
    expect(result.written.filter((line) => line.startsWith('new'))).toEqual(['new db at 0', 'new help at 1']);
    expect(result.lines).toContain('✗ web: not started: api failed');
  },
);

test.each<[string, Script, string, number]>([
  ['a server counts as soon as it is ready', { from: { 1: 'ready' } }, 'ready', 1],
  ['a job counts as soon as it is done', { kind: 'Job', from: { 1: 'done' } }, 'ready', 1],
  ['a job that runs for five seconds is taken for a server', { kind: 'Job', from: { 1: 'ready' } }, 'ready', 6],
  [
    'these seconds begin anew after a break',
    { kind: 'Job', from: { 1: 'ready', 3: 'running', 4: 'ready' } },
    'ready',
    9,
  ],
  ['a job that fails within them fails the stack', { kind: 'Job', from: { 1: 'ready', 5: 'failed' } }, 'failed', 5],
  ['who never gets ready is late', { from: { 1: 'running' } }, 'late', 20.5],
  ['who is ready at the last look is not', { from: { 20.5: 'ready' } }, 'ready', 20.5],
  ['an update is not taken back unasked', { ...undone, isUndone: false }, 'failed', 1],
  ['a first start has nothing to go back to', { ...undone, ranBefore: false }, 'failed', 1],
  ['what ran before may fail too', { ...undone, ...failing }, 'failed', 2],
])('%s', async (_, web, ending, second) => {
  expect(await rolledOut({ web })).toMatchObject({ ending, second });
});

test('an update is taken back by one write, and is undone when what ran before is ready', async () => {
  expect(await rolledOut({ web: undone })).toMatchObject({
    ending: 'undone',
    second: 4,
    written: ['new web at 0', 'old web at 1.5'],
  });
});

test.each<[string, Script, Script, string]>([
  ['a failure outweighs an update that was undone', undone, failing, 'failed'],
  [
    'a failure stays one though a restart succeeds',
    { from: { 1: 'failed', 2: 'ready' } },
    { from: { 9: 'ready' } },
    'failed',
  ],
  ['what was undone stays so while others start', undone, { from: { 9: 'ready' } }, 'undone'],
  [
    'who was ready and is no more is waited for again',
    { from: { 1: 'ready', 2: 'running', 5: 'failed' } },
    { from: { 3: 'ready' } },
    'failed',
  ],
])('%s', async (_, db, web, ending) => {
  expect(await rolledOut({ db, web })).toMatchObject({ ending });
});
