import { PersistentMap } from '@berth/api';
import { networkEntries } from '@berth/wire';
import { expect, test } from 'vitest';
import { port, service } from '../../../../test/support/node-agent/network-table.ts';
import { TableFormat } from '../../src/migrations/table-format.ts';
import type { CheckpointKind, CheckpointStore, StoredEntry } from '../../src/session/checkpoint.ts';
import { SectionCheckpoint, savedSection } from '../../src/session/section-checkpoint.ts';

/** Saves two versions of a large section. */
function saveTwice(wholeKinds: readonly CheckpointKind[] = []) {
  const files = new Map<CheckpointKind, StoredEntry>();
  const store: Partial<CheckpointStore> = {
    put: (kind, key, bytes) => void files.set(kind, { kind, key, bytes }),
    delete: (kind) => void files.delete(kind),
  };
  const checkpoint = new SectionCheckpoint(store as CheckpointStore, wholeKinds);
  const first = new PersistentMap<string>().with(Array.from({ length: 100 }, (_, at) => [`k${at}`, 'x'.repeat(1_000)]));
  const entries = first.with(Object.entries({ k1: 'changed', k2: undefined }));
  checkpoint.save('policies', { version: 1, entries: first });
  checkpoint.save('policies', { version: 2, entries });
  const wholeFile = (): unknown => JSON.parse(String(files.get('sections')?.bytes));
  return { checkpoint, entries, files, wholeFile };
}

test('a change of a large section writes only its entries, and an agent that stops leaves the file of 0.2.0', () => {
  const { checkpoint, entries, files, wholeFile } = saveTwice();
  expect(files.get('changes')?.bytes.length).toBeLessThan(100);
  expect(savedSection('policies', [...files.values()])).toEqual({ version: 2, entries: new Map(entries) });
  checkpoint.compact();
  expect([files.size, wholeFile()]).toEqual([1, [2, [...entries]]]);
});

test('an agent that is killed leaves no outdated policies where 0.2.0 reads them, and later prefers those of 0.2.0', () => {
  const { files } = saveTwice();
  expect(files.has('sections')).toBe(false);
  files.set('sections', { kind: 'sections', key: 'policies', bytes: Buffer.from('[3,[]]') });
  expect(savedSection('policies', [...files.values()])).toEqual({ version: 3, entries: new Map() });
});

test('for an offline start, the file of a section is always current', () => {
  const { entries, wholeFile } = saveTwice(['sections']);
  expect(wholeFile()).toEqual([2, [...entries]]);
});

test('a saved load balancer lists the addresses of the current nodes, as 0.2.0 needs them', () => {
  const services = [service([port([], { onNodes: 'all' })])];
  const contentOf = (version: number) => {
    const routes = [{ nodeName: `n${version}`, nodeIp: `10.0.0.${version}`, podCidr: '10.244.0.0/24', zone: '' }];
    return { version, entries: networkEntries({ services, routes }) };
  };
  const format = new TableFormat();
  const whole = format.whole(contentOf(1));
  const { entries } = format.read(whole, [format.difference(contentOf(2), ['+route/n1', '+route/n2'])]);
  expect([...entries.values()]).toMatchObject([{ ports: [{ balancerIps: ['10.0.0.2'] }] }, { nodeName: 'n2' }]);
});
