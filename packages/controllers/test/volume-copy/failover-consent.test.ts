import { type Kind, resources } from '@berth/api';
import { inspectStandbys } from '@berth/api/health';
import { volumeCopiesAnnotation, volumeCopiesOf, withStandbyInventory } from '@berth/api/volume-copy';
import { describe, expect, test } from 'vitest';
import { waitForNode } from '../../src/volume/claim-wait.ts';
import { CopyingCluster } from '../support/copying-cluster.ts';

/** Two claims on node a1, whose copies on node b1 lack the latest writes. */
function database(annotations: Readonly<Record<string, string>> = {}): CopyingCluster {
  const cluster = new CopyingCluster(['data', 'wal']);
  for (const name of cluster.claims) cluster.annotate({ 'standby-interval': '1h', ...annotations }, name);
  cluster.run(15);
  return cluster;
}

const places = (cluster: CopyingCluster) => cluster.claims.map((name) => cluster.nodeOf(name)).join();

/** The deletion revokes the agent, which stops its pods. */
function deleteNode(cluster: CopyingCluster): void {
  cluster.switchOff('a1');
  cluster.delete('nodes', 'a1');
  cluster.delete('pods', 'default/db', { gracePeriodSeconds: 0 });
}

function rejoin(cluster: CopyingCluster): void {
  const labels = { 'topology.kubernetes.io/zone': 'a', 'kubernetes.io/hostname': 'a1' };
  cluster.create('nodes', { kind: 'Node', metadata: { name: 'a1', labels }, spec: {} });
  cluster.setReachable('a1', true);
}

function waitOf(cluster: CopyingCluster) {
  const claim = cluster.of(resources.persistentVolumeClaims).get('default/data') ?? expect.unreachable();
  return waitForNode(claim, cluster.volume(), cluster);
}

const cordon = (cluster: CopyingCluster, unschedulable = true) =>
  cluster.edit('nodes', 'b1', () => ({ spec: { unschedulable } }));

test('a failover makes the next deploy run the completed Jobs of the stack again, and no others', () => {
  const cluster = database();
  const labelsOf = (stack: string) => ({ 'berth.dev/stack': stack });
  cluster.edit('persistentvolumeclaims', 'default/data', ({ metadata }) => ({
    metadata: { ...metadata, labels: labelsOf('shop') },
  }));
  const completed = { completionTime: '2027-01-01T00:00:00Z' };
  const jobs = { migrate: ['shop', completed], running: ['shop', {}], other: ['blog', completed] } as const;
  for (const [name, [stack, status]] of Object.entries(jobs)) {
    const metadata = { name, namespace: 'default', labels: labelsOf(stack) };
    cluster.create('jobs.batch', { kind: 'Job', metadata, spec: { parallelism: 1, template: {} } });
    cluster.edit('jobs.batch', `default/${name}`, () => ({ status }));
  }
  cluster.switchOff('a1');
  cluster.removeNode('a1');
  cluster.run(120);
  expect(places(cluster)).toBe('b1,b1');
  expect(Object.keys(jobs).map((name) => cluster.at('jobs.batch', `default/${name}`).spec)).toMatchObject([
    { parallelism: 0 },
    { parallelism: 1 },
    { parallelism: 1 },
  ]);
});

describe('after the Node object of a live node is deleted', () => {
  function deleted(): CopyingCluster {
    const cluster = database();
    deleteNode(cluster);
    cluster.run(120);
    return cluster;
  }

  test('the pod waits, and continues with every write when the node rejoins', () => {
    const cluster = deleted();
    const written = cluster.contents();
    expect([places(cluster), cluster.at('pods', 'default/db').spec.nodeName]).toEqual(['a1,a1', undefined]);
    expect(waitOf(cluster)).toMatchObject({
      reason: 'NodeRemoved',
      outlook: expect.stringMatching(
        /still on that machine.*`berth token create --role agent`.*`berth volume failover data --from a1 -n default`$/,
      ),
    });
    rejoin(cluster);
    cluster.run(1);
    expect([cluster.at('pods', 'default/db').spec.nodeName, waitOf(cluster)]).toEqual(['a1', undefined]);
    expect(cluster.contents()).toEqual(written.map((count) => Number(count) + 1));
  });

  test.each([
    ['berth volume failover', (cluster: CopyingCluster) => cluster.annotate({ 'failover-from': 'a1' })],
    ['berth node remove', (cluster: CopyingCluster) => cluster.removeNode('a1')],
  ])('%s continues on the copies', (_command, request) => {
    const cluster = deleted();
    request(cluster);
    cluster.run(5);
    expect([places(cluster), cluster.at('pods', 'default/db').spec.nodeName]).toEqual(['b1,b1', 'b1']);
  });

  test('a confirmed fence fails over at its time, as the claim announces', () => {
    const cluster = database({ 'failover-after': '60s' });
    deleteNode(cluster);
    cluster.run(59);
    expect([places(cluster), waitOf(cluster)?.outlook]).toEqual([
      'a1,a1',
      expect.stringContaining('automatic failover after 60s'),
    ]);
    cluster.run(4);
    expect(places(cluster)).toBe('b1,b1');
  });
});

describe('the removal of a node', () => {
  /** The failover that the removal permits is still prevented by a cordon. */
  function removed(): CopyingCluster {
    const cluster = database();
    cordon(cluster);
    deleteNode(cluster);
    cluster.removeNode('a1');
    cluster.run(20);
    return cluster;
  }

  test('starts its failover when the obstacle is gone', () => {
    const cluster = removed();
    expect([places(cluster), waitOf(cluster)?.reason]).toEqual(['a1,a1', 'NodeSilent']);
    cordon(cluster, false);
    cluster.run(5);
    expect(places(cluster)).toBe('b1,b1');
  });

  test.each<[string, (cluster: CopyingCluster) => void]>([
    [
      'the node has rejoined',
      (cluster) => {
        rejoin(cluster);
        cluster.run(5);
        deleteNode(cluster);
      },
    ],
    [
      'a recovery of the cluster',
      (cluster) => {
        for (const name of cluster.claims)
          cluster.edit('persistentvolumes', `pv-${name}`, (volume) => withStandbyInventory(volume, 0));
      },
    ],
  ])('permits no failover after %s', (_event, happen) => {
    const cluster = removed();
    happen(cluster);
    cordon(cluster, false);
    cluster.run(30);
    expect(places(cluster)).toBe('a1,a1');
  });

  test('marks only the volumes of that node that have a standby copy', () => {
    const [other, plain] = [database(), new CopyingCluster()];
    other.removeNode('a2');
    plain.removeNode('a1');
    expect(volumeCopiesOf(other.volume()).standby).not.toHaveProperty('removedNode');
    expect(plain.volume().metadata.annotations).not.toHaveProperty([volumeCopiesAnnotation]);
  });

  test('applies to the whole group, even if the server has marked only one volume', () => {
    const cluster = database();
    deleteNode(cluster);
    cluster.record({ standby: { ...volumeCopiesOf(cluster.volume()).standby, removedNode: 'a1' } });
    cluster.run(15);
    expect(places(cluster)).toBe('b1,b1');
  });
});

describe('an obstacle of placement', () => {
  const problems = (cluster: CopyingCluster) =>
    inspectStandbys(((kind: Kind) => cluster.of(kind).list()) as never, cluster.now.wallMs).problems.map(
      ({ code, message, subject }) => `${code} ${subject.name}: ${message}`,
    );

  test('is a problem for as long as it would prevent a failover', () => {
    const cluster = database();
    cordon(cluster);
    cluster.run(3);
    expect(problems(cluster)).toEqual(
      cluster.claims.map((name) => `FailoverBlocked ${name}: no failover is possible now: node b1 is cordoned`),
    );
    cordon(cluster, false);
    cluster.run(3);
    expect(problems(cluster)).toEqual([]);
  });

  function requested(annotations: Readonly<Record<string, string>>, prepare?: (cluster: CopyingCluster) => void) {
    const cluster = database();
    cordon(cluster);
    prepare?.(cluster);
    cluster.switchOff('a1');
    cluster.annotate(annotations);
    cluster.run(10);
    return cluster;
  }
  const forced = { 'failover-from': 'a1', 'failover-force': 'a1' };

  test('is overridden by a forced request, which then ends', () => {
    const cluster = requested(forced);
    expect(places(cluster)).toBe('b1,b1');
    expect(Object.keys(cluster.at('persistentvolumeclaims', 'default/data').metadata.annotations ?? {})).toEqual([
      'berth.dev/standby-interval',
      'berth.dev/switched-by',
    ]);
  });

  test.each([{ 'failover-from': 'a1' }, { ...forced, 'failover-force': 'c1' }])('rejects the request %j', (request) => {
    const cluster = requested(request);
    expect([places(cluster), cluster.condition('Moving')]).toEqual([
      'a1,a1',
      expect.stringMatching(/^Rejected: .*node b1 is cordoned.*"berth volume failover --force"/),
    ]);
  });

  test('holds an automatic failover, although an earlier request has left its force behind', () => {
    const cluster = database({ 'failover-after': '30s', 'failover-force': 'a1' });
    cordon(cluster);
    cluster.switchOff('a1');
    cluster.run(60);
    expect(places(cluster)).toBe('a1,a1');
  });

  test.each<[string, (cluster: CopyingCluster) => void, RegExp]>([
    ['a claim without a copy', (cluster) => cluster.annotate({ 'standby-interval': undefined }, 'wal'), /wal lacks/],
    [
      'a copy that its node does not have',
      (cluster) => {
        cluster.edit('nodes', 'b1', ({ metadata }) => ({
          metadata: { ...metadata, annotations: { 'berth.dev/version': '0.3.0' } },
        }));
        cluster.forcedReports.set('check', { state: 'done', result: { fault: 'it is incomplete' } });
      },
      /it is incomplete/,
    ],
  ])('is all that force overrides: not %s', (_what, prepare, message) => {
    const cluster = requested(forced, prepare);
    expect([places(cluster), cluster.condition('Moving')]).toEqual(['a1,a1', expect.stringMatching(message)]);
  });

  test('is all that force overrides: not a writer that may still run', () => {
    const [ready, faulty, fenced] = [database(), database(), database({ 'failover-after': '60s' })];
    faulty.setFault('a1', 'engine');
    faulty.forcedReports.set('release', { state: 'running' });
    fenced.setReachable('a1', false);
    for (const cluster of [ready, faulty, fenced]) {
      cordon(cluster);
      cluster.annotate(forced);
      cluster.run(25);
    }
    expect([ready, faulty, fenced].map((cluster) => `${places(cluster)} ${cluster.condition('Moving')}`)).toEqual([
      expect.stringMatching(/^a1,a1 Rejected: node a1 is ready/),
      expect.stringMatching(/^a1,a1 Stopping: /),
      expect.stringMatching(/^a1,a1 Waiting: .* for 60s/),
    ]);
  });
});
