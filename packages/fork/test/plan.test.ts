import { resources } from '@berth/api';
import type { PlanRun } from '@berth/scenario';
import { beforeAll, expect, test } from 'vitest';
import { deployment, plan, stateOf, writesAtRest } from '../../../test/support/fork/forked-state.ts';
import { type ForkState, forkStateOf, openSimulatedCluster } from '../src/forks.ts';

/** Three zones with two nodes of 4 CPUs and one server each, and the demo application, which requests 6 CPUs. */
let state: ForkState;
let database: { readonly node: string; readonly zone: string };

beforeAll(async () => {
  // One minute past the hour, so that the demo's CronJob is not due.
  const topology = { dataCenters: 3, nodesPerDataCenter: 2, servers: 3, demo: true };
  await using cluster = await openSimulatedCluster(topology, Date.UTC(2026, 0, 1, 0, 1));
  state = await stateOf(cluster);
  const node = cluster.core.cache.of(resources.pods).get('shop/db-0')?.spec.nodeName ?? '';
  database = { node, zone: cluster.model.nodes.get(node)?.zone ?? '' };
});

async function runOf(request: object): Promise<PlanRun> {
  return (await plan(state, request)).runs[0] as PlanRun;
}

const failuresOf = ({ findings }: PlanRun) => findings.filter(({ severity }) => severity === 'failure');
const apply = (...objects: readonly object[]) => ({ apply: { objects } });

test('a fork of a settled cluster writes nothing', async () => {
  expect(await writesAtRest(state)).toEqual([]);
});

test('only the zone of the local volume cannot be lost', async () => {
  const { runs, verdict } = await plan(state, { eachZone: true });
  expect(verdict).toBe('failed');
  expect(runs.map(({ zone }) => zone)).toEqual(['dc-1', 'dc-2', 'dc-3']);
  expect(runs.flatMap((run) => failuresOf(run).map(({ message }) => `${run.zone}: ${message}`))).toEqual([
    `${database.zone}: statefulset/shop/db has 0 of 1 pod ready: db-0 is on the lost node ${database.node} with its volume data-db-0`,
    `${database.zone}: service/shop/db has no endpoint from 0s on`,
  ]);
});

test('a healed fault is graded by its recovery time, and a seed repeats its report', async () => {
  const steps = [{ lose: { node: database.node }, for: '1m' }];
  const within = (limit: string) => runOf({ steps, checks: [{ recovered: { workload: 'shop/db', within: limit } }] });
  const late = await within('30s');
  expect(late.grade).toBe('C');
  expect(late.checks[0]?.measuredMs).toBeGreaterThan(60_000);
  expect(await within('30s')).toEqual(late);
  expect((await within('70s')).grade).toBe('A');
});

test('without a majority of the servers, no pod is replaced', async () => {
  const run = await runOf({ steps: [{ lose: { zone: 'dc-1' } }, { lose: { server: 'server-2' } }] });
  expect(failuresOf(run)[0]?.message).toMatch(/^the servers have no leader from 0s on/);
  expect(run.pods.created).toBe(0);
});

test('a cut link changes nothing while both sides reach the third server', async () => {
  expect(await runOf({ steps: [{ cut: { zone: 'dc-2', from: 'dc-3' } }] })).toMatchObject({
    grade: 'A',
    workloads: [],
  });
});

test('the advice for pending pods is enough nodes, and one fewer is not', async () => {
  const large = apply(deployment('large', 9, { resources: { requests: { cpu: '3' } } }));
  const [finding] = failuresOf(await runOf({ steps: [large] }));
  expect(finding?.message).toMatch(/pods of deployment\/shop\/large stay pending: .*cpu/i);
  const [, count, like] = /with (\d+) more nodes like (.+)/.exec(finding?.advice ?? '') ?? [];
  const gradeWith = async (added: number) =>
    (await runOf({ steps: [{ addNodes: { count: added, like } }, large] })).grade;
  expect([await gradeWith(Number(count)), await gradeWith(Number(count) - 1)]).toEqual(['A', 'F']);
});

test('a rollout uses the times of the previous image, unless the scenario assumes others', async () => {
  const containers = [{ name: 'api', image: 'api:42' }];
  const steps = [
    apply({
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { name: 'api' },
      spec: { template: { spec: { containers } } },
    }),
  ];
  const run = await runOf({ steps });
  expect(run).toMatchObject({ grade: 'A', workloads: [{ id: 'deployment/shop/api', lowest: 2, readyAtEnd: 2 }] });
  expect(run.effects[0]?.detail).toBe('containers[api].image registry.example/shop/api:41 -> api:42');
  expect(run.assumed[0]).toMatch(
    /^api:42 becomes ready in [5-8](\.\d)?s, like registry.example\/shop\/api:41 \(2 starts\)$/,
  );
  const stuck = await runOf({ steps, assume: [{ image: 'api:42', readyAfter: 'never' }] });
  expect(failuresOf(stuck)).toMatchObject([{ subject: 'deployment/shop/api' }]);
});

test('a missing ConfigMap, an invalid object and a blocked drain are failures', async () => {
  const budget = {
    apiVersion: 'policy/v1',
    kind: 'PodDisruptionBudget',
    metadata: { name: 'db' },
    spec: { minAvailable: 1, selector: { matchLabels: { app: 'db' } } },
  };
  const objects = apply(
    deployment('new', 1, { envFrom: [{ configMapRef: { name: 'absent' } }] }),
    deployment('bad', -1),
    budget,
  );
  const run = await runOf({ steps: [objects, { wait: '5s' }, { drain: { node: database.node } }] });
  expect(failuresOf(run).map(({ message }) => message)).toEqual([
    expect.stringMatching(/^the drained node .* still has 1 pod: shop\/db-0: .*disruption budget/),
    expect.stringMatching(/^deployment\/shop\/bad: .*spec.replicas/),
    'deployment/shop/new has 0 of 1 pod ready: configmap "absent" not found',
  ]);
});

test('a zone that does not exist is an error that lists the zones', async () => {
  await expect(runOf({ steps: [{ lose: { zone: 'dc-9' } }] })).rejects.toThrow(
    'zone "dc-9" not found; the zones are dc-1, dc-2, dc-3',
  );
});

test('the Services of a deleted namespace are not reported as lacking endpoints', async () => {
  expect(failuresOf(await runOf({ steps: [{ delete: 'namespace/shop' }] }))).toMatchObject([{ check: 'dataKept' }]);
});

test('a fork without nodes keeps the zones of the endpoints', async () => {
  const objects = state.kvs.filter(({ key }) => key.startsWith('/registry/') && !key.startsWith('/registry/nodes/'));
  const header = { ...state.header, withheld: { nodes: [] } };
  const written = await writesAtRest(forkStateOf({ header, objects, deletedPods: [] }));
  expect(written.filter((object) => object.startsWith('endpointslices'))).toEqual([]);
});

test('an assumption for an image that no pod uses is reported', async () => {
  const assume = ['new:1', 'new:2', 'registry.example/shop/api:41'].map((image) => ({ image, readyAfter: '1s' }));
  const { notSimulated } = await runOf({ steps: [apply(deployment('new', 1))], assume });
  expect(notSimulated).toEqual(['the assumption for new:2, because no pod uses that image']);
});

test('deleting or scaling a withheld object is not simulated, but a missing object is rejected', async () => {
  const objects = state.kvs.filter(({ key }) => key.startsWith('/registry/'));
  const header = { ...state.header, withheld: { secrets: [], 'statefulsets.apps': [] } };
  const steps = [
    { delete: 'secret/db' },
    { scale: { object: 'statefulset/other', replicas: 2 } },
    { delete: 'configmap/absent' },
  ];
  const { runs } = await plan(forkStateOf({ header, objects, deletedPods: [] }), { steps });
  expect(runs[0]?.effects.map(({ detail }) => detail)).toEqual([
    'not simulated, because it is withheld',
    'not simulated, because it is withheld',
    expect.stringMatching(/^configmaps "absent" not found; the nearest names are shop\//),
  ]);
});

test('a CronJob that runs at the time limit does not hide a failure', async () => {
  // The limit of 20 minutes ends just after 00:25, when the demo's CronJob is due.
  const steps = [{ scale: { object: 'deployment/api', replicas: 30 } }, { wait: '4m' }];
  expect((await plan(state, { steps })).verdict).toBe('failed');
});
