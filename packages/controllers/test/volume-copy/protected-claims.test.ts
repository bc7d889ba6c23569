import { resources, sealAnnotation, standbyRequestOf, standbyTimeMs, volumeTasks } from '@berth/api';
import { expectedAgeSeconds, protectionObject, type StackProtection } from '@berth/api/stack';
import { volumeCopiesOf } from '@berth/api/volume-copy';
import { expect, test } from 'vitest';
import type { Claim } from '../../src/volume-copy/claimed-volume.ts';
import { CopyingCluster } from '../support/copying-cluster.ts';

const claims = resources.persistentVolumeClaims;
const applied = 'kubectl.kubernetes.io/last-applied-configuration';

class StackCluster extends CopyingCluster {
  reflinks: boolean | undefined = true;
  readonly #name: string;

  constructor(name = 'data', protection: StackProtection = {}) {
    super([name]);
    this.#name = name;
    this.change({ labels: { 'berth.dev/stack': 'shop' } });
    const object = protectionObject('shop', protection);
    this.create('configmaps', { ...object, metadata: { ...object.metadata, namespace: 'default' } });
  }

  hasReflinks(): boolean | undefined {
    return this.reflinks;
  }

  get claim(): Claim {
    return this.of(claims).get(`default/${this.#name}`) as Claim;
  }

  change(fields: object): void {
    this.edit(claims.resource, `default/${this.#name}`, ({ metadata }) => ({ metadata: { ...metadata, ...fields } }));
  }

  /** The interval after the controllers have run. */
  interval(): number | undefined {
    this.run(4);
    return standbyRequestOf(this.claim)?.intervalSeconds;
  }

  endProtection(): void {
    this.delete('configmaps', 'default/shop.protection');
  }
}

test('with reflinks, the copy is consistent and never older than a minute', () => {
  const cluster = new StackCluster();
  cluster.run(10);
  for (let second = 0; second < 200; second += 1) {
    cluster.run(1);
    expect(cluster.now.wallMs - (standbyTimeMs(cluster.claim) ?? 0)).toBeLessThanOrEqual(60_000);
  }
  expect([cluster.condition('Standby'), standbyRequestOf(cluster.claim)?.pauseSeconds]).toEqual([
    expect.stringMatching(/^Consistent/),
    5,
  ]);
});

test("the interval follows the node's file system, and stays while that is unknown", () => {
  const cluster = new StackCluster();
  const intervals = [undefined, true, undefined, false].map((reflinks) =>
    Object.assign(cluster, { reflinks }).interval(),
  );
  expect(intervals).toEqual([900, 60, 60, 900]);
});

test('slow refreshes raise the age that is expected, unless the user has set the interval or a refresh cannot run', () => {
  const expected = (durationMs: number, protection: StackProtection = {}, isReachable = true) => {
    const cluster = new StackCluster('data', protection);
    cluster.run(10);
    const { standby } = volumeCopiesOf(cluster.volume());
    if (!isReachable) cluster.setReachable(standby?.nodeName ?? '', false);
    cluster.record({ standby: { ...standby, complete: { ...standby?.complete, durationMs } } });
    const intervalSeconds = cluster.interval() ?? 0;
    return expectedAgeSeconds(cluster.claim, intervalSeconds);
  };
  expect([30_000, 31_000, 150_000, 7_200_000].map((durationMs) => expected(durationMs))).toEqual([60, 120, 300, 3600]);
  expect([expected(150_000, { interval: '1m' }), expected(150_000, {}, false)]).toEqual([60, 60]);
});

test('a refresh may clone the complete copy, unless it writes to another node', () => {
  const cluster = new StackCluster();
  cluster.run(10);
  const { standby } = volumeCopiesOf(cluster.volume());
  const attempt = { id: 'next', startedMs: 0 };
  const basisWith = (fields: object) => {
    cluster.record({ standby: { ...standby, attempt, ...fields } });
    return volumeTasks(cluster.volume()).flatMap(({ task }) => (task.kind === 'copy' ? [task.basis] : []));
  };
  expect(basisWith({})).toEqual([standby?.complete?.directory ?? 'a complete copy']);
  expect(basisWith({ replacement: { nodeName: 'other', directory: 'new', attempt } })).toEqual([undefined]);
});

test('an invalid setting has the default', () => {
  expect(['5m', '1s'].map((interval) => new StackCluster('data', { interval }).interval())).toEqual([300, 60]);
});

test('the end of the protection removes its annotations and the copy', () => {
  const cluster = new StackCluster();
  cluster.run(10);
  cluster.endProtection();
  cluster.run(10);
  expect([cluster.claim.metadata.annotations, cluster.directoryCount()]).toEqual([{}, 1]);
});

test.each([
  ['1h', {}, 3_600],
  ['1m', { [applied]: '{"metadata":{"annotations":{"berth.dev/standby-interval":"1m"}}}' }, 60],
])("a claim's own interval of %s wins, and outlasts the protection", (interval, more, seconds) => {
  const cluster = new StackCluster();
  cluster.run(4);
  cluster.change({
    annotations: { ...cluster.claim.metadata.annotations, ...more, 'berth.dev/standby-interval': interval },
  });
  expect(cluster.interval()).toBe(seconds);
  cluster.endProtection();
  expect(cluster.interval()).toBe(seconds);
});

test("the removal of a claim's own interval keeps its copy", () => {
  const cluster = new StackCluster();
  cluster.annotate({ 'standby-interval': '1h' });
  cluster.run(10);
  const copiedMs = standbyTimeMs(cluster.claim);
  cluster.annotate({ 'standby-interval': undefined });
  expect([cluster.interval(), standbyTimeMs(cluster.claim)]).toEqual([60, copiedMs ?? 'a copy']);
});

test('a claim without the label is protected only while the stack mounts it', () => {
  const cluster = new StackCluster();
  cluster.change({ labels: {} });
  expect(cluster.interval()).toBeUndefined();
  cluster.edit('pods', 'default/db', ({ metadata }) => ({
    metadata: { ...metadata, labels: { 'berth.dev/stack': 'shop' } },
  }));
  expect(cluster.interval()).toBe(60);
});

test('a pin, a claim that is left out, and a claim in a sealed namespace get no copy', () => {
  const [pin, cache, sealed] = [new StackCluster('db-node-4567'), new StackCluster(), new StackCluster()];
  pin.edit(claims.resource, 'default/db-node-4567', ({ spec }) => ({
    spec: { ...spec, resources: { requests: { storage: '1Mi' } } },
  }));
  cache.annotate({ protect: 'false' });
  sealed.create('namespaces', { metadata: { name: 'default', annotations: { [sealAnnotation]: 'true' } } });
  expect([pin, cache, sealed].map((each) => each.interval())).toEqual([undefined, undefined, undefined]);
});

test('the claim of an interrupted conversion gets no copy', () => {
  const cluster = new StackCluster();
  cluster.annotate({ 'converted-from': 'pending' });
  expect(cluster.interval()).toBeUndefined();
});

test('a claim without a local volume asks for no copy', () => {
  const cluster = new StackCluster();
  const metadata = { name: 'other', namespace: 'default', labels: { 'berth.dev/stack': 'shop' } };
  cluster.create(claims.resource, { metadata, spec: {} });
  cluster.run(4);
  expect(cluster.at(claims.resource, 'default/other').metadata.annotations).toBeUndefined();
});
