import { agentV1 } from '@berth/wire';
import { SeededRandom } from '@berth/world';
import { expect, test } from 'vitest';
import { endpoint, port, service } from '../../../../test/support/node-agent/network-table.ts';
import { completeTable } from '../../../node-agent/src/earlier-releases/earlier-servers.ts';
import { tableDifference } from '../../src/earlier-releases/table-difference.ts';

const { NetworkTable } = agentV1;
const encoded = (table: agentV1.NetworkTable): Uint8Array => NetworkTable.encode(table).finish();
const route = (at: number, zone = '') => ({ nodeName: `n${at}`, nodeIp: `10.0.0.${at}`, podCidr: '', zone });

/** A table that shares some entries with the one before. Some lists have an item twice. */
function randomTable(random: SeededRandom, before: agentV1.NetworkTable): agentV1.NetworkTable {
  const isRare = (): boolean => random.between(0, 9) === 0;
  const some = (): number[] => [1, 2, 3, 4].flatMap((at) => (isRare() ? [at, at] : random.between(0, 2) ? [at] : []));
  const endpoints = () => some().map((at) => endpoint(`10.244.0.${at}`, { ready: !isRare() }));
  const services = [...new Set(some())].map((at) => {
    const known = before.services.find(({ name }) => name === `s${at}`);
    if (known !== undefined && random.between(0, 2) === 0) return known;
    return service([port(endpoints()), port(endpoints(), { port: isRare() ? 82 : 81 })], { name: `s${at}` });
  });
  const routes = isRare() ? before.routes : some().map((at) => route(at, isRare() ? 'other' : ''));
  return { version: before.version + 1, services, routes };
}

test.each(['services', 'items'] as const)(
  'an agent that gets differences of %s has the table of its server',
  (detail) => {
    const random = new SeededRandom(1, 'tables');
    let sent: agentV1.NetworkTable = { version: 0, services: [], routes: [] };
    let known = sent;
    for (let step = 0; step < 2_000; step++) {
      const next = randomTable(random, sent);
      known = completeTable(known, NetworkTable.decode(encoded(tableDifference(sent, next, detail))));
      sent = next;
      expect(Buffer.compare(encoded(known), encoded(sent)), `step ${step}`).toBe(0);
    }
  },
);

test('one more endpoint and one more node cost the same few bytes in a table of any size', () => {
  const tableOf = (count: number): agentV1.NetworkTable => {
    const numbers = Array.from({ length: count }, (_, at) => 100 + at);
    const endpoints = numbers.map((at) => endpoint(`10.244.0.${at}`));
    return { version: 1, services: [service([port(endpoints)])], routes: numbers.map((at) => route(at)) };
  };
  const bytesAt = (count: number) => encoded(tableDifference(tableOf(count), tableOf(count + 1), 'items')).length;
  expect(bytesAt(150)).toBe(bytesAt(1));
  expect(bytesAt(150)).toBeLessThan(100);
});
