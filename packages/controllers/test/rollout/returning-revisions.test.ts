import { resources } from '@berth/api';
import { provenAnnotation, revisionNumber, rolloutStatusOf } from '@berth/api/rollout';
import { describe, expect, test } from 'vitest';
import { condition } from '../../../../test/support/controllers/fixtures.ts';
import {
  imageOf,
  type RolledKind,
  RunningWorkloads,
  rolledKinds,
} from '../../../../test/support/controllers/running-workloads.ts';

/** `v1` and then `v2` have completed. */
function released(kind: RolledKind, spec = {}) {
  const running = new RunningWorkloads(kind);
  running.create('web', { annotations: { 'berth.dev/auto-rollback': '10s' }, spec });
  const release = (image: string, seconds = 50) => {
    running.release('web', image);
    running.pass(seconds);
    return [String(running.serving('web')), condition(running.at('web'), 'RolledBack')?.reason];
  };
  release('v2');
  return { release, running };
}

describe.each(rolledKinds)('a %s', (kind) => {
  test('is rolled back from an earlier revision that fails now', () => {
    const { release, running } = released(kind);
    running.crashing = ['v1'];
    expect(release('v1')).toEqual(['v2,v2,v2', 'Crash']);
  });

  test('returns to an earlier revision that is slower, which is then stable', () => {
    const { release, running } = released(kind);
    running.traffic = (pod) => ({ requests: 200, errors: 0, responseMs: imageOf(pod) === 'v1' ? 90_000 : 200 });
    expect(release('v1', kind === 'Deployment' ? 36 : 8)).toEqual(['v1,v1,v1', undefined]);
    running.pass(15);
    running.crashing = ['v2'];
    expect(release('v2')).toEqual(['v1,v1,v1', 'Crash']);
  });

  test.each(['v3', 'v1'])(
    'whose failed release is corrected with %s has the one that served as its previous revision',
    (image) => {
      const { release, running } = released(kind);
      release('crashing');
      expect(release(image)).toEqual([`${image},${image},${image}`, undefined]);
      const [latest, previous] = running.cluster
        .all((kind === 'Deployment' ? resources.replicaSets : resources.controllerRevisions).resource)
        .toSorted((left, right) => Number(revisionNumber(right) - revisionNumber(left)))
        .map((each) => /"image":"(\w+)"/.exec(JSON.stringify(each))?.[1]);
      expect([latest, previous]).toEqual([image, 'v2']);
      expect(running.loops.resyncWrites()).toEqual([]);
    },
  );

  test('with the marks of 0.2.0 keeps its pods and its stable revision', () => {
    const { release, running } = released(kind);
    const { resource } = kind === 'Deployment' ? resources.replicaSets : resources.controllerRevisions;
    const pods = running.pods('web');
    for (const { metadata } of running.cluster.all(resource))
      running.cluster.edit(resource, `default/${metadata.name}`, () => ({
        metadata: { ...metadata, annotations: { ...metadata.annotations, [provenAnnotation]: 'true' } },
      }));
    running.pass(5);
    expect(running.pods('web')).toEqual(pods);
    running.crashing = ['v1'];
    expect(release('v1')).toEqual(['v2,v2,v2', 'Crash']);
  });
});

const recreate = { strategy: { type: 'Recreate' } };

test('two revisions that both fail do not alternate', () => {
  const { release, running } = released('Deployment', recreate);
  running.crashing = ['v1', 'v2'];
  release('v1', 120);
  expect(running.eventMessages('RolledBack')).toHaveLength(1);
  expect(running.pods('web').map(imageOf)).toEqual(['v2', 'v2', 'v2']);
});

test('the return to an earlier revision has a deadline, and can be aborted', () => {
  const { release, running } = released('Deployment', recreate);
  release('v1', 5);
  const web = running.cluster.of(resources.deployments).get('default/web') ?? expect.unreachable();
  expect(rolloutStatusOf(web, running.cluster.of(resources.replicaSets).list())).toMatchObject({
    canAbort: true,
    message: expect.stringContaining('the rollout is rolled back if'),
  });
});
