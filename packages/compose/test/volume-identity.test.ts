import { type PersistentVolumeClaim, volumeLabelOf } from '@berth/api';
import { describe, expect, test } from 'vitest';
import { type Converted, convert, deployed } from '../../../test/support/compose/converted.ts';
import { templateOf, type Workload } from '../src/index.ts';

type Cluster = ReturnType<typeof deployed>;

/** A service that mounts each volume at `/KEY`, or all at `path`. */
function file(volumes: Readonly<Record<string, object>>, path?: string): string {
  const mounts = Object.keys(volumes).map((key) => `${key}:${path ?? `/${key}`}`);
  return JSON.stringify({ services: { db: { image: 'a', volumes: mounts } }, volumes });
}

function claimsOf({ errors, stack }: Converted): readonly (string | undefined)[] {
  expect(errors).toEqual([]);
  const { containers = [], volumes = [] } = templateOf(stack.services[0]?.workload as Workload).spec ?? {};
  return (containers[0]?.volumeMounts ?? []).map(
    ({ name }) => volumes.find((each) => each.name === name)?.persistentVolumeClaim?.claimName,
  );
}

function withClaims(cluster: Cluster, change: (claim: PersistentVolumeClaim) => object): Cluster {
  const claims = [...cluster.claims].map(
    ([name, claim]) => [name, { ...claim, metadata: { ...claim.metadata, ...change(claim) } }] as const,
  );
  return { ...cluster, claims: new Map(claims) };
}

const after = (text: string, cluster: Partial<Cluster> = {}): Cluster => {
  const next = deployed(convert(text, { cluster }));
  return { ...next, claims: new Map([...(cluster.claims ?? []), ...next.claims]) };
};
const asIn030 = (cluster: Cluster): Cluster => withClaims(cluster, () => ({ annotations: {} }));

describe.each([
  ['this release', (cluster: Cluster) => cluster],
  ['0.3.0', asIn030],
])('a claim of %s', (_, release) => {
  test.each([
    [{ pg_data: {} }, { rows: { name: 'shop_pg_data' } }],
    [{ rows: { name: 'shop_pg_data' } }, { pg_data: {} }],
    [{ pg_data: {} }, { pg_data: { name: 'shop_pg_data' } }],
    [{ pg_data: {} }, { rows: { external: true, name: 'shop_pg_data' } }],
    [{ pg_data: {} }, { shop_pg_data: { external: true } }],
    [{ pg_data: {} }, { pg_data: { external: true } }],
    [{ one: { name: 'rows' } }, { other: { name: 'rows' } }],
  ])('keeps its data when %j becomes %j, and back', (before, next) => {
    const wanted = claimsOf(convert(file(before)));
    let cluster = release(after(file(before, '/data')));
    for (const volumes of [next, next, before]) {
      const converted = convert(file(volumes, '/data'), { cluster });
      expect([claimsOf(converted), converted.warnings]).toEqual([wanted, []]);
      cluster = after(file(volumes, '/data'), cluster);
    }
  });

  test('follows its name when its key goes to a new volume', () => {
    const next = file({ data: { name: 'shop_new' }, old: { name: 'shop_data' } });
    expect(claimsOf(convert(next, { cluster: release(after(file({ data: {} }))) }))).toEqual(['shop-new', 'data']);
  });

  test('stays with its volume when a volume with its name is added', () => {
    const next = file({ data: {}, other: { name: 'data' } });
    const cluster = release(after(file({ data: {} })));
    const claims = claimsOf(convert(next, { cluster }));
    expect(claims).toEqual(['data', expect.stringMatching(/^data-\w+$/)]);
    expect(claimsOf(convert(next, { cluster: after(next, cluster) }))).toEqual(claims);
  });
});

test('a volume that 0.3.0 has already moved to a new claim stays there', () => {
  const next = file({ rows: { name: 'shop_data' } });
  const claims = new Map([file({ data: {} }), next].flatMap((each) => [...asIn030(after(each)).claims]));
  expect(claimsOf(convert(next, { cluster: { claims } }))).toEqual(['shop-data']);
});

test("another stack's claim is shared by its Docker name, or if it is already mounted", () => {
  const { claims } = withClaims(after(file({ data: {} })), () => ({
    labels: { 'berth.dev/stack': 'blog' },
    annotations: { 'berth.dev/volume-name': 'blog_data' },
  }));
  const claimFor = (name: string, more = {}) =>
    claimsOf(convert(file({ own: { name } }), { cluster: { ...more, claims } }));
  expect([claimFor('blog_data'), claimFor('data'), claimFor('data', after(file({ own: { name: 'data' } })))]).toEqual([
    ['data'],
    [expect.stringMatching(/^data-\w+$/)],
    ['data'],
  ]);
});

test('an external volume does not get the claim of another volume of the file', () => {
  const cluster = after(file({ data: {} }));
  expect(convert(file({ data: {}, other: { external: true, name: 'data' } }), { cluster }).errors).toEqual([
    expect.stringContaining('volumes.other.external: the claim data belongs to another volume'),
  ]);
});

test('each claim gives the name of its volume in the file', () => {
  const text = JSON.stringify({
    services: { db: { image: 'a', volumes: ['pg_data:/a', 'wal:/b', './data/chat/:/c', '../shared:/d', '/e'] } },
    volumes: { pg_data: {}, wal: { name: 'other' } },
  });
  const claims = [...deployed(convert(text, { hasLocalNodes: false })).claims.values()];
  expect(claims.map(volumeLabelOf)).toEqual(['pg_data', 'wal', './data/chat', '../shared', 'db:/e']);
  // The others are the same as in 0.4.0.
  const recorded = claims.flatMap(({ metadata }) => metadata.annotations?.['berth.dev/compose-volume'] ?? []);
  expect(recorded).toEqual(['wal', './data/chat', '../shared']);
});
