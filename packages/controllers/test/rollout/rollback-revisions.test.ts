import { expect, test } from 'vitest';
import type { Loose } from '../../../../test/support/controllers/fake-cluster.ts';
import { condition } from '../../../../test/support/controllers/fixtures.ts';
import { RunningWorkloads, rolledKinds } from '../../../../test/support/controllers/running-workloads.ts';

const annotations = { 'berth.dev/auto-rollback': '5s' };

test.each(rolledKinds)(
  'after two failed rollouts of a %s, `kubectl rollout undo` finds the revision that serves',
  (kind) => {
    const workloads = new RunningWorkloads(kind);
    workloads.create('web', { annotations });
    workloads.pass(20);
    for (const command of ['first', 'second']) {
      workloads.release('web', 'crashing', { command: [command] });
      workloads.pass(30);
    }
    expect(workloads.serving('web')).toEqual(['v1', 'v1', 'v1']);
    const numberOf = ({ metadata, revision }: Loose & { revision?: number }): number =>
      revision ?? Number(metadata.annotations?.['deployment.kubernetes.io/revision']);
    const [latest, previous] = workloads.cluster
      .all(kind === 'Deployment' ? 'replicasets.apps' : 'controllerrevisions.apps')
      .toSorted((left, right) => numberOf(right) - numberOf(left))
      .map((each) => ({ number: numberOf(each), text: JSON.stringify(each) }));
    expect(latest?.text).toContain('"second"');
    expect(previous?.text).toContain('"image":"v1"');
    expect(condition(workloads.at('web'), 'RolledBack')?.message).toMatch(
      new RegExp(`revision ${latest?.number} failed.*rolling back to revision ${previous?.number}$`),
    );
    expect(workloads.loops.resyncWrites()).toEqual([]);
  },
);

test('a rollback whose pods do not become ready says so, and that it has not restored the configuration', () => {
  const workloads = new RunningWorkloads('Deployment');
  const spec = { strategy: { type: 'Recreate' } };
  workloads.create('web', { annotations: { ...annotations, 'berth.dev/follow-config': 'true' }, spec });
  workloads.release('web', 'crashing');
  workloads.pass(2);
  workloads.wait(1);
  for (const type of ['RolledBack', 'Progressing'])
    expect(condition(workloads.at('web'), type)?.message).toMatch(
      /revision 1, but none of its pods is ready.*ConfigMaps/,
    );
  workloads.pass(15);
  for (const type of ['RolledBack', 'Progressing'])
    expect(condition(workloads.at('web'), type)?.message).toMatch(/revision 1$/);
});

test.each(rolledKinds)('the rollback of a %s gives the command for the output of the failed revision', (kind) => {
  const workloads = new RunningWorkloads(kind);
  workloads.create('web', { annotations });
  workloads.pass(20);
  workloads.release('web', 'crashing');
  workloads.pass(30);
  const failed = workloads.cluster
    .all(kind === 'Deployment' ? 'replicasets.apps' : 'controllerrevisions.apps')
    .find((each) => JSON.stringify(each).includes('"crashing"'))?.metadata;
  const label = kind === 'Deployment' ? 'pod-template-hash' : 'controller-revision-hash';
  expect(condition(workloads.at('web'), 'RolledBack')?.message).toContain(
    `"berth logs ${kind.toLowerCase()}/web -n ${failed?.namespace} -l ${label}=${failed?.labels?.[label] ?? failed?.name} --all-pods --all-containers"`,
  );
});
