import type { PersistentVolumeClaim } from '@berth/api';
import { expect, test } from 'vitest';
import { type Converted, convert, deployed } from '../../../test/support/compose/converted.ts';

const file = (other = '') => ({
  'compose.yaml': `services:
  db: { image: db, restart: always, volumes: ["./data:/data"] }
  ${other && `other: { image: other, restart: always, ${other} }`}`,
  'data/rows': 'precious',
});
const convertiblePaths = new Map([['/srv/shop/data', 8 * 2 ** 30]]);
const hasDirectory = ({ stack }: Converted) => JSON.stringify(stack.services[0]?.workload).includes('hostPath');

function converting(other = ''): Converted {
  const first = convert(file(other), { cluster: {}, profiles: ['tools'] });
  return convert(file(other), { cluster: { ...deployed(first), convertiblePaths } });
}

function claimOf(converted: Converted): PersistentVolumeClaim {
  return converted.find('PersistentVolumeClaim', converted.stack.conversions?.[0]?.claimName ?? '');
}

test('the claim has room for the data, and gets no copy of the checkout', () => {
  const converted = converting();
  expect([hasDirectory(converted), converted.stack.copies]).toEqual([false, []]);
  expect(claimOf(converted).spec?.resources?.requests).toEqual({ storage: '16Gi' });
});

test.each([
  ['volumes: ["./data/sub:/a"]', true],
  ['volumes: ["/srv/shop:/a:ro"]', true],
  ['volumes: ["/srv/other:/a"]', true],
  ['profiles: [tools], volumes: ["/srv/other:/a"]', true],
  ['volumes: ["/srv/shop:/a"]', false],
  ['volumes: ["/srv/shop/data/sub:/a:ro"]', false],
  ['profiles: [tools], volumes: ["./data:/a"]', false],
])('beside a service with %s, the directory is converted: %s', (other, isConverted) => {
  expect(hasDirectory(converting(other))).toBe(!isConverted);
});

test.each([
  ['pending', true],
  ['/srv/shop/data', false],
])('without workloads, a claim that is marked %s leaves the data in the directory: %s', (mark, isKept) => {
  const { metadata, spec, ...rest } = claimOf(converting());
  const annotations = { ...metadata.annotations, 'berth.dev/converted-from': mark };
  const claim = { ...rest, metadata: { ...metadata, annotations }, spec: { ...spec, volumeName: 'pv' } };
  const claims = new Map([...(deployed(convert(file(), { cluster: {} })).claims ?? []), [metadata.name ?? '', claim]]);
  for (const hasLocalNodes of [true, false])
    expect(hasDirectory(convert(file(), { hasLocalNodes, cluster: { claims } }))).toBe(isKept);
});

test('a service of another profile that is not deployed prevents no conversion', () => {
  const files = file('profiles: [tools], volumes: ["./data:/a"]');
  const cluster = { ...deployed(convert(files, { cluster: {} })), convertiblePaths };
  expect(hasDirectory(convert(files, { cluster }))).toBe(false);
});
