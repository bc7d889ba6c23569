import { type Pod, type PodTemplateSpec, waitsForWorkloads } from '@berth/api';
import { withConfigHash } from '@berth/api/rollout';
import { beforeEach, describe, expect, test } from 'vitest';
import { condition, namespace, pod } from '../../../../test/support/controllers/fixtures.ts';
import { Loops } from '../../../../test/support/controllers/loops.ts';
import { RunningWorkloads, rolledKinds } from '../../../../test/support/controllers/running-workloads.ts';
import { namespaceController } from '../../src/namespace/namespace-controller.ts';
import { podDependencyController } from '../../src/order/pod-dependency.ts';

describe.each(rolledKinds)('of the kind %s, web depends on api, and api on db', (kind) => {
  let running: RunningWorkloads;
  beforeEach(() => {
    running = new RunningWorkloads(kind);
    running.create('db');
    running.create('api', { dependsOn: 'db' });
    running.create('web', { dependsOn: 'api' });
  });
  const left = (names: readonly string[] = ['db', 'api', 'web']) =>
    names.filter((name) => running.pods(name).length > 0);

  function remove(names: readonly string[], propagation: 'Background' | 'Foreground' = 'Background'): void {
    for (const name of names) {
      running.cluster.delete(running.resource, `default/${name}`, { propagation });
      running.wait(1);
    }
  }

  function makeCycle(): readonly string[] {
    running.create('a', { dependsOn: 'b' });
    running.create('b', { dependsOn: 'a' });
    return ['a', 'b'];
  }

  test.each(['Background', 'Foreground'] as const)('deleted in the %s, db first, they end web first', (propagation) => {
    remove(['db', 'api', 'web'], propagation);
    running.wait(30);
    expect(left()).toEqual(['db', 'api']);
    expect(running.eventMessages('WaitingForDependents')[0]).toContain(`depend on ${kind.toLowerCase()}/db`);
    running.pass(1);
    expect(left()).toEqual(['db']);
    running.pass(2);
    expect([...running.cluster.all('pods'), ...running.cluster.all(running.resource)]).toEqual([]);
  });

  test('the same order applies when their namespace is deleted', () => {
    const { cluster } = running;
    const loops = new Loops(cluster, [namespaceController]);
    cluster.create('namespaces', namespace('default'));
    cluster.delete('namespaces', 'default');
    for (const expected of [['db', 'api'], ['db'], [], []]) {
      loops.settle();
      cluster.advance(30_000);
      loops.wakeDue();
      loops.settle();
      expect(left()).toEqual(expected);
      for (const { metadata } of cluster.all('pods'))
        if (metadata.deletionTimestamp !== undefined) cluster.finishDeletion(`default/${metadata.name}`);
    }
    expect(cluster.all('namespaces')).toEqual([]);
  });

  test('db does not wait for dependents that are not being deleted', () => {
    remove(['db']);
    running.wait(5);
    expect(left()).toEqual(['api', 'web']);
  });

  test('db does not wait for dependents on a lost node', () => {
    const conditions = [{ type: 'berth.dev/Disconnected', status: 'True' }];
    const lost = running.pods('api');
    remove(['db', 'api']);
    for (const { metadata } of lost) running.cluster.editStatus('pods', `default/${metadata.name}`, { conditions });
    running.wait(1);
    expect(left()).toEqual(['web']);
  });

  test('db does not wait for more than ten minutes', () => {
    remove(['db', 'api', 'web']);
    running.wait(600);
    expect(left()).toEqual([]);
  });

  test('workloads in a cycle terminate together', () => {
    const cycle = makeCycle();
    remove(cycle);
    expect(left(cycle)).toEqual([]);
  });

  /** Gates new pods as admission does. Returns a function that advances time. */
  function withGates(): () => void {
    const { cluster } = running;
    const gates = new Loops(cluster, [podDependencyController]);
    const schedulingGates = [{ name: 'berth.dev/depends-on' }];
    cluster.onChange((resource, before, after) => {
      if (resource === 'pods' && before === undefined)
        cluster.edit('pods', `default/${after?.metadata.name}`, ({ spec }) => ({ spec: { ...spec, schedulingGates } }));
    });
    return () => running.pass(30, () => gates.settle());
  }

  test('api is upgraded after db, but its lost replicas are replaced meanwhile', () => {
    const pass = withGates();
    running.release('db', 'unready');
    running.cluster.delete('pods', `default/${running.pods('api')[0]?.metadata.name}`);
    pass();
    expect(running.serving('api')).toEqual(['v1', 'v1', 'v1']);
    running.release('api', 'v2');
    pass();
    expect(running.serving('api')).not.toContain('v2');
    expect(condition(running.at('api'), 'Waiting')?.message).toContain('/db has not rolled out its current template');
    running.release('db', 'v2');
    pass();
    expect(running.serving('api')).toEqual(['v2', 'v2', 'v2']);
  });

  test.each([
    ['true', 'unready', true],
    ['true', 'crashing', false],
    ['', 'unready', false],
  ])("with Docker's behavior %j, a Job waits for a dependency's %s rollout: %s", (behavior, image, waits) => {
    running.create('cache', { annotations: { 'berth.dev/auto-rollback': String(image === 'crashing') } });
    running.pass(60);
    running.release('cache', image);
    running.pass(120);
    withGates();
    const annotations = {
      'berth.dev/depends-on': `${kind.toLowerCase()}/cache`,
      'docker.berth.dev/behavior': behavior,
    };
    const ownerReferences = [{ apiVersion: 'batch/v1', kind: 'Job', name: 'migrate', uid: 'job', controller: true }];
    const gates = new Loops(running.cluster, [podDependencyController]);
    running.cluster.create('pods', pod('migrate', { metadata: { annotations, ownerReferences } }));
    gates.settle();
    const migration = running.cluster.all('pods').find((each) => each.metadata.name === 'migrate');
    expect(waitsForWorkloads(migration as Pod)).toBe(waits);
  });

  test.each([
    ['restarts after the rollback of', 'crashing', 'v1', true],
    ['is not upgraded after the rollback of', 'crashing', 'v2', false],
    ['does not restart during the rollout of', 'unready', 'v1', false],
  ])('with a changed Secret, a dependent %s its dependency', (_title, cacheImage, image, isReplaced) => {
    running.create('cache', { annotations: { 'berth.dev/auto-rollback': String(cacheImage === 'crashing') } });
    running.create('surging', { dependsOn: 'cache' });
    running.create('recreated', { dependsOn: 'cache', spec: { strategy: { type: 'Recreate' } } });
    running.pass(60);
    const pass = withGates();
    running.release('cache', cacheImage);
    pass();
    for (const name of ['surging', 'recreated']) {
      const before = running.pods(name).map(({ metadata }) => metadata.uid);
      running.release(name, image);
      running.cluster.edit(running.resource, `default/${name}`, ({ spec }) => ({
        spec: { ...spec, template: withConfigHash(spec.template as PodTemplateSpec, 'rotated') },
      }));
      pass();
      const fresh = running.pods(name).filter(({ metadata, spec }) => spec.nodeName && !before.includes(metadata.uid));
      expect(fresh).toHaveLength(isReplaced ? 3 : 0);
    }
  });

  if (kind === 'StatefulSet')
    test('api does not wait for replicas of db that a partition holds back', () => {
      const pass = withGates();
      const updateStrategy = { rollingUpdate: { partition: 2 } };
      running.cluster.edit(running.resource, 'default/db', ({ spec }) => ({ spec: { ...spec, updateStrategy } }));
      for (const name of ['db', 'api']) running.release(name, 'v2');
      pass();
      expect([running.serving('db'), running.serving('api')]).toEqual([
        ['v1', 'v1', 'v2'],
        ['v2', 'v2', 'v2'],
      ]);
    });

  test('workloads in a cycle are upgraded together', () => {
    const cycle = makeCycle();
    const pass = withGates();
    for (const name of cycle) running.release(name, 'v2');
    pass();
    for (const name of cycle) expect(running.serving(name)).toEqual(['v2', 'v2', 'v2']);
  });
});
