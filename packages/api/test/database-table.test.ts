import { existsSync } from 'node:fs';
import { expect, test } from 'vitest';
import {
  databaseKindOfImage,
  databaseKinds,
  isCountedImage,
  isDatabaseImage,
  isDatabasePort,
  storeAtHostPort,
} from '../src/databases/database-table.ts';
import { databaseScriptBase } from '../src/databases/script-directory.ts';

test.each([
  ['postgres:18', 'postgresql', true],
  ['registry.test:5000/team/postgis@sha256:0', 'postgresql', true],
  ['percona/percona-server:8', 'mysql', true],
  ['percona/percona-server-mongodb', 'mongodb', false],
  ['valkey/valkey', 'redis', false],
  ['postgres-exporter', undefined, false],
])('the image %s suggests the kind %s', (image, name, isCounted) => {
  expect([databaseKindOfImage(image)?.name, isCountedImage(image)]).toEqual([name, isCounted]);
});

test.each([
  [5432, 'primary', true],
  [6432, 'primary', true],
  [6543, 'primary', false],
  [6379, 'secondary', true],
  [5672, 'queue', false],
  [443, undefined, false],
])('port %i of another host reaches a store with the role %s', (port, role, isOfDatabaseContainer) => {
  expect([storeAtHostPort(port)?.role, isDatabasePort(port)]).toEqual([role, isOfDatabaseContainer]);
});

test('the image of every store but a queue is that of a database', () => {
  const images = ['percona:8', 'opensearchproject/opensearch', 'rabbitmq', 'nginx'];
  expect(images.filter(isDatabaseImage)).toEqual(images.slice(0, 2));
});

test.each(databaseKinds)('$name has a name of its own, and a script if its rows are counted', (kind) => {
  expect(kind.name).toMatch(/^[a-z][a-z0-9-]*$/);
  expect(databaseKinds.filter(({ name }) => name === kind.name)).toEqual([kind]);
  expect(existsSync(new URL(`${kind.name}/count.sh`, databaseScriptBase))).toBe(kind.countsRows);
});
