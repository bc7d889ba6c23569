import { expect, test } from 'vitest';
import { type Converted, convert, deployed } from '../../../test/support/compose/converted.ts';

const standby = 'labels: { berth.dev/standby-interval: 5m }';
const file = (mount: string, volumes = `rows: { ${standby} }`) => ({
  'compose.yaml': `
services:
  db: { image: db, restart: always, volumes: ["rows:/rows"] }
  cache: { image: cache, restart: always, volumes: ["${mount}"] }
volumes: { ${volumes} }`,
  'init/a.sql': 'select 1',
});
const gapsOf = ({ warnings }: Converted) => warnings.filter((text) => text.includes('cannot fail over'));
const remote = { hasLocalNodes: false, cluster: {} };

test.each(['/data', './init:/data'])('the remedy for %s gives the same claim a standby copy', (mount) => {
  const first = convert(file(mount), remote);
  expect(gapsOf(first)).toEqual([expect.stringContaining('cache cannot fail over, because its data at /data')]);
  const claim = /`name: (\S+)`/.exec(gapsOf(first).join())?.[1] ?? '';
  const volumes = `rows: { ${standby} }, kept: { name: ${claim}, ${standby} }`;
  const second = convert(file('kept:/data', volumes), { ...remote, cluster: deployed(first) });
  expect([second.errors, gapsOf(second)]).toEqual([[], []]);
  expect(second.find('PersistentVolumeClaim', claim)).toMatchObject({
    metadata: { annotations: { 'berth.dev/standby-interval': '5m' } },
  });
});

test('a directory of the node has to be imported', () => {
  expect(gapsOf(convert(file('/mnt/a:/data'), remote))).toEqual([expect.stringMatching(/berth volume import.*:ro/)]);
});

test.each([
  ['a read-only directory', file('./init:/data:ro')],
  ['a named volume', file('own:/data', `rows: { ${standby} }, own: {}`)],
  ['a stack without standby copies', file('/data', 'rows: {}')],
])('%s gets no warning', (_title, files) => {
  const converted = convert(files, remote);
  expect([converted.errors, gapsOf(converted)]).toEqual([[], []]);
});
