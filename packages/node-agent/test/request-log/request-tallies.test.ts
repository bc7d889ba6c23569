import { requestsOf } from '@berth/api/requests';
import { expect, test } from 'vitest';
import { ClientTally } from '../../src/request-log/client-tally.ts';
import { RequestTally } from '../../src/request-log/request-tally.ts';

test('each address has its own counts', () => {
  const clients = ['1.2.3.4', '1.2.34.0', '12.3.4.0', '255.255.255.255', '0.0.0.0', '::1', '::ffff:1.2.3.4', '-'];
  const tally = new ClientTally(100);
  for (const client of clients) for (const status of [200, 200, 503]) tally.count({ client, status, bytes: 2 ** 32 });
  const totals = { statuses: [0, 2, 0, 0, 1], latencies: {}, bytes: 3 * 2 ** 32 };
  expect(tally.rows(100)).toEqual(clients.map((client) => [client, totals]));
});

test('among more clients than the tally holds, a frequent one is counted exactly, and no request is lost', () => {
  const tally = new ClientTally(4);
  for (let at = 0; at < 100; at++)
    for (const client of [`10.0.0.${at}`, '192.0.2.1']) tally.count({ client, status: 200, bytes: 1 });
  expect(tally.rows(1).map(([client, totals]) => [client, requestsOf(totals), totals.bytes])).toEqual([
    ['192.0.2.1', 100, 100],
    ['', 100, 100],
  ]);
});

test('one path is counted by method and host', () => {
  const tally = new RequestTally(100);
  for (const text of ['GET a.test', 'POST a.test', 'GET a.test', 'GET b.test']) {
    const [method = '', host = ''] = text.split(' ');
    tally.count({ method, host, path: '/items/7', status: 200, bytes: 1, latencyMs: 1 }, undefined);
  }
  expect(tally.tables().paths.map(([key, totals]) => `${key} ${requestsOf(totals)}`)).toEqual([
    'GET a.test /items/* 2',
    'POST a.test /items/* 1',
    'GET b.test /items/* 1',
  ]);
});
