import { describe, expect, test } from 'vitest';
import { pod } from '../../../test/support/controllers/fixtures.ts';
import {
  copy,
  idOf,
  image,
  key,
  nodeOf,
  recordOn,
  spec,
  template,
  words,
} from '../../../test/support/controllers/image-fixtures.ts';
import {
  awaitedCopy,
  ImageReports,
  imagePlacement,
  imageUses,
  isOnlyCopy,
  type LoadedImage,
  withImage,
} from '../src/entry/images.ts';

const backup = { target: 't', backupUid: 'b', namespace: 'default', snapshot: 's' };

test.each([
  ['a1', { held: 'a1' }, 'Stored', 'a1', ''],
  ['a1 a2 a3', { held: 'a3' }, 'Degraded', 'a1 a3', 'a1'],
  ['a1 a2 b1', { held: 'a1 a2' }, 'Copying', 'a1 a2 b1', 'b1'],
  ['a1 a2 b1 b2', { held: 'a1 a2 b2' }, 'Stored', 'a1 b2', ''],
  ['a1 b1:lost b2:cordoned b4:arm', { held: 'a1 b1' }, 'Stored', 'a1 b1', ''],
  ['a1 b1 b2 b3:cordoned', { held: 'a1', pods: 'b2 b3' }, 'Degraded', 'a1 b2', 'b2 b3'],
  ['a1 b1 b2', { held: 'a1', failed: 'b1' }, 'Degraded', 'a1 b2', 'b2'],
  ['a1 b1 b2', { held: 'a1', failed: 'b1', pods: 'b1' }, 'Degraded', 'a1 b2', 'b1 b2'],
  ['a1 a2 b1 b2', { held: 'a1', failed: 'b2 b1' }, 'Degraded', 'a1 a2 b2', 'a2 b2'],
  ['a1 a2 b1', { held: 'a1 a2', failed: 'b1' }, 'Degraded', 'a1 a2 b1', 'b1'],
  ['a1 a2 b1 b2', { held: 'a1 a2', failed: 'b1' }, 'Copying', 'a1 a2 b2', 'b2'],
  ['a1:lost a2', { held: 'a1' }, 'Unavailable', 'a1 a2', ''],
  ['a1', { held: '', backup }, 'Degraded', 'a1', 'a1'],
  ['a1:arm a2:lost', { held: '', backup }, 'Unavailable', '', ''],
  ['a1:lost', { held: '', backup }, 'Copying', '', ''],
  ['a1:lost', { held: '' }, 'Unavailable', '', ''],
] as [string, { held: string; failed?: string; pods?: string; backup?: typeof backup }, string, string, string][])(
  'on the nodes %s with %j, an image is %s, kept on "%s" and copied to "%s"',
  (nodes, { failed, held, pods, ...more }, ...expected) => {
    const use = { usedBy: 'Workload', podNodes: new Set(words(pods)) } as const;
    const {
      keptOn = [],
      pendingNodes = [],
      state,
    } = imagePlacement(recordOn(held, failed, more), words(nodes).map(nodeOf), use);
    expect([state, keptOn.join(' '), pendingNodes.join(' ')]).toEqual(expected);
  },
);

test.each([
  ['a1', 'a1', '', false, true],
  ['a1 a2', 'a1', 'a2', true, true],
  ['a1:lost a2 a3', 'a1 a2', '', false, false],
  ['a1 a2:lost', 'a1 a2', '', false, true],
  ['a1 a2 a3', 'a1 a2', '', true, false],
  ['a1 a2 a3', 'a1 a2', 'a3', false, false],
  ['a1 a2:lost', 'a2', '', false, false],
])(
  'of %s, "%s" have the image and "%s" failed: the drain of a1 waits (%s), its removal loses it (%s)',
  (names, held, failed, ...expected) => {
    const verdicts = (record: LoadedImage) =>
      [awaitedCopy, isOnlyCopy].map((ask) => Boolean(ask(record, words(names).map(nodeOf), 'a1')));
    expect(verdicts(recordOn(held, failed))).toEqual(expected);
    expect(verdicts({ ...recordOn(held, failed), placement: { state: 'Unused' } })).toEqual([false, false]);
  },
);

test('the copies of different images begin on different nodes', () => {
  const record = { ...recordOn('', '', { backup }), spec: { ...spec, contentId: '000002' } };
  expect(imagePlacement(record, words('a1 a2 a3').map(nodeOf), { usedBy: 'Workload' }).keptOn).toEqual(['a1', 'a3']);
});

test('a load keeps the copies of the same image, and makes those of another outdated', () => {
  const before = recordOn('a1', '', { outdatedNodes: ['a2'] });
  expect(withImage(before, spec).copies).toEqual(before.copies);
  expect(withImage(before, { ...spec, contentId: idOf(2) }).copies).toEqual({ outdatedNodes: ['a1', 'a2'] });
});

const seeded = (seed: object) => ({
  annotations: { 'engine.berth.dev/web': JSON.stringify({ seeds: { v: { image, path: '/files', ...seed } } }) },
});

test.each([
  ['deployments.apps', { spec: { replicas: 0, template } }, 'Workload'],
  ['cronjobs.batch', { spec: { jobTemplate: { spec: { template } } } }, 'Workload'],
  ['jobs.batch', { spec: { template } }, 'Workload'],
  ['jobs.batch', { spec: { template }, status: { conditions: [{ type: 'Failed', status: 'True' }] } }, 'Revision'],
  ['replicasets.apps', { spec: { replicas: 0, template } }, 'Revision'],
  ['controllerrevisions.apps', { data: { spec: { template } } }, 'Revision'],
  [
    'controllerrevisions.apps',
    { data: { spec: { template: { spec: { containers: [null, { image: 1 }] } } } } },
    undefined,
  ],
  ['pods', { spec: { volumes: [{ image: { reference: image } }] } }, 'Workload'],
  ['pods', pod('p', { metadata: seeded({}) }), 'Workload'],
  ['pods', pod('p', { metadata: seeded({ fromPod: 'old' }) }), undefined],
  ['pods', { ...template, status: { phase: 'Succeeded' } }, undefined],
  ['pods', { spec: { containers: [{ image: 'berth.local/other/web' }] } }, undefined],
])('%s with %j use the image as %s', (resource, object, usedBy) => {
  const uses = imageUses('default', (kind) => (kind.resource === resource ? [object as never] : []));
  expect(uses.get(image)?.usedBy).toBe(usedBy);
});

describe('the reports of nodes', () => {
  /** Version 1 was loaded after one second, and got its record after five. */
  const known = (held: string): LoadedImage => ({
    ...recordOn(held),
    metadata: { creationTimestamp: '1970-01-01T00:00:05Z' },
  });
  const nodes = words('a1 a2 a3').map(nodeOf);

  test.each([
    ['give the last load of 0.2.0 a record', undefined, { a1: copy(1, 1), a2: copy(2, 2) }, '2 on a2'],
    ['give a tag in a shared engine a record', undefined, { a1: copy(1, 1, []) }, '1 on a1'],
    ['give a later namespace nothing', undefined, { a1: copy(1, 1, ['earlier']) }, undefined],
    ['may be malformed', undefined, { a1: { images: [null, { image }] }, a2: { images: 1 } }, undefined],
    ['correct the record when a node is upgraded later', known('a1'), { a2: copy(2, 2_000) }, '2 on a2'],
    [
      'take the last of several loads before the record',
      known('a1'),
      { a1: copy(1, 3_000), a2: copy(2, 2_000) },
      '1 on a1',
    ],
    ['follow a load that has replaced every copy', known('a1'), { a1: copy(2, 9_000) }, '2 on a1'],
    ['never bring an older image back', known(''), { a2: copy(2, 1_000) }, '1 on '],
    ['do not trust the time of a returning node', known('removed'), { a2: copy(2, 9_000) }, '1 on '],
    ['do not replace the copy of another node', known('a1 a2'), { a1: copy(1, 1), a2: copy(2, 5_000) }, '1 on a1'],
    ['do not replace the copy of a lost node', known('a1 a2 a3 removed'), { a2: copy(2, 9_000) }, '1 on a1,a3'],
    ['do not follow "docker tag"', known('a1'), { a1: copy(2, 9_000, []) }, '1 on '],
    [
      'replace the record of an earlier namespace',
      { ...known('a1'), spec: { ...spec, namespaceUid: 'earlier' } },
      { a2: copy(1, 1) },
      '1 on a2',
    ],
  ])('%s', (_title, before, reports: Readonly<Record<string, unknown>>, expected) => {
    const after = new ImageReports(
      nodes,
      (name) => reports[name],
      () => 'now',
    ).applyTo(key, before);
    expect(after && `${Number(after.spec.contentId)} on ${after.copies?.nodes}`).toBe(expected);
  });
});
