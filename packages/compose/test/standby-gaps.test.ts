import { protectionObject } from '@berth/api/stack';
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

test.each(['/data', './init:/data'])('the remedy for %s is the protection of the stack', (mount) => {
  const first = convert(file(mount), remote);
  expect(gapsOf(first)).toEqual([
    expect.stringMatching(/cache cannot fail over.* at \/data .*"berth stack protect shop"/),
  ]);
  const configMaps = new Map([['shop.protection', protectionObject('shop', {})]]);
  const second = convert(file(mount), { ...remote, cluster: { ...deployed(first), configMaps } });
  expect([second.errors, gapsOf(second)]).toEqual([[], []]);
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
