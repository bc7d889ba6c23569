import { expect, test } from 'vitest';
import {
  databaseKindOfImage,
  databaseKinds,
  isDatabaseImage,
  isDatabasePort,
  storeAtHostPort,
} from '../src/databases/database-table.ts';

test.each([
  ['postgres:18', 'postgresql'],
  ['registry.test:5000/team/postgis@sha256:0', 'postgresql'],
  ['percona/percona-server:8', 'mysql'],
  ['percona/percona-server-mongodb', 'mongodb'],
  ['valkey/valkey', 'redis'],
  ['postgres-exporter', undefined],
])('the image %s suggests the kind %s', (image, name) => {
  expect(databaseKindOfImage(image)?.name).toBe(name);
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

test.each(databaseKinds)('$name has a name of its own', (kind) => {
  expect(kind.name).toMatch(/^[a-z][a-z0-9-]*$/);
  expect(databaseKinds.filter(({ name }) => name === kind.name)).toEqual([kind]);
});
