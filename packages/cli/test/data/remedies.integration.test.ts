// Requires: root, restic, rsync, kubectl

import type { HealthResponse, ProblemCode } from '@berth/api/health';
import { eventually } from '@berth/testing';
import { afterAll, expect, test } from 'vitest';
import { fullNodeCases } from './copy-cases.ts';
import { DataCluster } from './data-cluster.ts';
import { errorCases } from './error-cases.ts';
import { problemCases } from './remedy-cases.ts';
import { restoreOf, type Scene, withStandby } from './remedy-steps.ts';
import type { SmallDisk } from './small-disk.ts';
import { claim, commandIn, Team, workload } from './team.ts';

// This node stays, so that the loss of another is never an outage of all nodes.
const cluster = await DataCluster.open(['idle']);
afterAll(() => cluster[Symbol.asyncDispose]());

/** After the events, the application must have its data, and the next deploy must work. */
async function expectSurvival(
  events: (scene: Scene) => Promise<unknown>,
  prepare?: (node: string) => Promise<void>,
): Promise<void> {
  const team = await Team.create(cluster);
  const [node, spare] = [`${team.name}-a`, `${team.name}-b`];
  const matchExpressions = [{ key: 'kubernetes.io/hostname', operator: 'In', values: [node, spare] }];
  const nodeAffinity = {
    requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [{ matchExpressions }] },
  };
  const deploy: Scene['deploy'] = (image, { claims = ['data'], replicas = 1 } = {}) =>
    team.apply(workload(image, { claims, pod: { affinity: { nodeAffinity } }, spec: { replicas } }));
  await prepare?.(node);
  await cluster.startNode(node);
  await team.apply(claim());
  await deploy('app:1');
  await team.until('app:1 on nothing');
  await team.write('precious');
  await events({ cluster, deploy, node, spare, team });
  await team.until('app:1 on precious');
  await deploy('app:2');
  await team.until('app:2 on precious');
  for (const name of [node, spare]) await cluster.stopNode(name);
}

const cases = Object.entries(problemCases).flatMap(([code, own]) =>
  own.map((each) => [code as ProblemCode, ...each] as const),
);

test.concurrent.each(cases)('%s ends when %s', (code, _title, remedy) =>
  expectSurvival(async (scene) => {
    let message = '';
    await remedy(scene, async () => (message = await scene.team.problem(code)));
    expect(message).not.toBe('');
    await eventually(async () => expect(await scene.team.problems(code)).toBe(''), 200);
  }),
);

test.concurrent.each(Object.entries(errorCases))('%s', (_title, events) => expectSurvival(events));

test.concurrent.each(Object.entries(fullNodeCases))('%s', async (_title, events) => {
  let disk: SmallDisk;
  await expectSurvival(
    (scene) => events(scene, disk),
    async (node) => {
      disk = await cluster.mountDisk(cluster.path(node));
    },
  );
});

test.concurrent('a refused restore and a refused adoption succeed with the flags that they name', () =>
  expectSurvival(async ({ team }) => {
    await team.write('older');
    await team.backUp();
    await team.write('precious');
    const withAdvice = async (line: string, refusal: RegExp) =>
      cluster.succeed(`${line} ${refusal.exec(await cluster.run(line))?.[1]}`);
    expect(await team.succeed(`${restoreOf(team)} --yes`)).toContain('Pass --replace');
    const output = await withAdvice(`${restoreOf(team)} --claim data --yes`, /exists: pass (\S+)/);
    await team.until('app:1 on older');
    await withAdvice(
      commandIn(output, 'berth volume adopt').replace(' --replace', ''),
      /already has a volume.* or (\S+)/,
    );
  }));

test.concurrent('a restore that waits for a pod on a lost node continues after the removal that it names', () =>
  expectSurvival(async ({ spare, team }) => {
    await team.backUp();
    await cluster.startNode(spare);
    await team.apply(workload('migration:bad', { kind: 'Job', claims: [], pod: { nodeName: spare } }));
    await team.until('app:1 migration:bad on damaged');
    await cluster.stopNode(spare);
    await team.succeed(`${restoreOf(team)} --replace --yes --no-wait`);
    const removal = await eventually(async () => commandIn(await team.run('berth get restores'), 'berth node'), 200);
    await cluster.succeed(`${removal} --yes`);
  }));

/** The nodes of other tests are down too, so the action has a placeholder for the node. */
async function remedyForLostNode({ cluster, node, team }: Scene, command: string): Promise<string> {
  await cluster.stopNode(node);
  return await eventually(async () => {
    const output = await cluster.run(`berth status -n ${team.name} -o json`);
    const { problems } = JSON.parse(output.replace(/exit \d+$/, '')) as HealthResponse;
    const { action = '' } = problems.find(({ code }) => code === 'WorkloadUnavailable') ?? {};
    return `${commandIn(action, command).replace('NODE', node)} --yes`;
  }, 200);
}

test.concurrent('a workload on a lost node starts after the failover that its problem names', () =>
  expectSurvival(async (scene) => {
    await withStandby(scene);
    await cluster.succeed(await remedyForLostNode(scene, 'berth volume failover'));
  }));

test.concurrent('a workload on a lost node starts after the removal and the restore that its problems name', () =>
  expectSurvival(async (scene) => {
    await scene.team.backUp();
    await cluster.startNode(scene.spare);
    await cluster.succeed(await remedyForLostNode(scene, 'berth node remove'));
    await scene.team.succeed(
      `${commandIn(await scene.team.problem('VolumeUnavailable'), 'berth backup restore')} --yes`,
    );
  }));

test.concurrent('a role that cannot end the wait of a Restore is warned, and restores stopped workloads', () =>
  expectSurvival(async ({ deploy, team }) => {
    await team.backUp();
    await deploy('app:bad');
    await team.until('app:bad on damaged');
    await deploy('app:bad', { replicas: 0 });
    const rules = [
      { apiGroups: ['', 'apps'], resources: ['*'], verbs: ['*'] },
      { apiGroups: ['berth.dev'], resources: ['restores', 'storedbackups/restore'], verbs: ['create', 'get', 'list'] },
    ];
    const { kubeconfig, name } = await Team.create(cluster);
    const post = (plural: string, fields: object) =>
      cluster.fixture.client.json({
        method: 'POST',
        path: `/apis/rbac.authorization.k8s.io/v1/namespaces/${team.name}/${plural}`,
        body: { metadata: { name }, ...fields },
      });
    await post('roles', { rules });
    await post('rolebindings', {
      roleRef: { kind: 'Role', name },
      subjects: [{ kind: 'ServiceAccount', name: 'default', namespace: name }],
    });
    expect(await cluster.succeed(`${restoreOf(team)} --replace --yes`, { kubeconfig })).toMatch(
      /Warning: a later revision can run.*First stop the workloads.*backups were not checked/s,
    );
  }));
