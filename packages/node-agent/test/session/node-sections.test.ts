import type { Section } from '@berth/api';
import { FakeWorld } from '@berth/testing';
import { agentV1 } from '@berth/wire';
import { expect, test } from 'vitest';
import { endpoint, port, service } from '../../../../test/support/node-agent/network-table.ts';
import { silentLog } from '../../src/logging/log.ts';
import { completeTable } from '../../src/migrations/table-differences.ts';
import { wholeUpdate } from '../../src/network/network-update.ts';
import { EndpointDrain } from '../../src/session/endpoint-drain.ts';
import { NodeSections } from '../../src/session/node-sections.ts';
import { ReportQueue } from '../../src/session/report-queue.ts';

const section: Section<number> = { name: 'test' };

function content(version: number, entries: Record<string, number>) {
  return { version, entries: new Map(Object.entries(entries)) };
}

function open() {
  const [world, reports] = [new FakeWorld(), new ReportQueue(() => undefined)];
  const sections = new NodeSections({ world, reports, log: silentLog });
  return { world, reports, sections };
}

test('a section is confirmed only after it was applied, and a failure is retried with the newest entries', async () => {
  const { reports, sections, world } = open();
  const seen: object[] = [];
  sections.subscribe(section, (entries) => {
    if (seen.push(Object.fromEntries(entries)) === 1) throw new Error('nft was killed');
  });
  sections.set(section.name, content(5, { a: 1, b: 2 }));
  sections.set(section.name, content(6, { b: 2, c: 3 }));
  await world.advance(0);
  expect(reports.next()).toBeUndefined();
  await world.advance(1000);
  expect(seen).toEqual([
    { a: 1, b: 2 },
    { b: 2, c: 3 },
  ]);
  expect(reports.next()).toEqual({ $case: 'sectionApplied', value: { name: 'test', version: 6 } });
});

test('a pending effect delays the confirmation of its version and of later ones, but no change', async () => {
  const { reports, sections, world } = open();
  const seen: number[] = [];
  const effects = [world.timers.sleep(1000)];
  sections.subscribe(
    section,
    (_entries, version) => void seen.push(version),
    () => effects.pop(),
  );
  for (const version of [5, 6]) {
    sections.set(section.name, content(version, { a: version }));
    await world.advance(100);
  }
  expect([seen, reports.next()]).toEqual([[5, 6], undefined]);
  await world.advance(1000);
  expect(reports.next()).toEqual({ $case: 'sectionApplied', value: { name: 'test', version: 6 } });
});

test('a restarted agent restores a section, and keeps it beside a server that does not send it', async () => {
  const { sections, world } = open();
  const seen: object[] = [];
  sections.subscribe(section, (entries, version) => void seen.push([version, ...entries]));
  sections.set(section.name, { version: 5, entries: new Map([['a', 1]]) });
  sections.synced();
  await world.advance(0);
  expect(seen).toEqual([[5, ['a', 1]]]);
});

test('a difference adds, replaces and removes Services, and keeps the routes', () => {
  const [a, b, c] = ['a', 'b', 'c'].map((name) => ({ ...service([]), namespace: 'n', name })) as [
    agentV1.ServiceEntry,
    agentV1.ServiceEntry,
    agentV1.ServiceEntry,
  ];
  const routes = [{ nodeName: 'n1', nodeIp: '10.0.0.1', podCidr: '10.244.0.0/24', zone: '' }];
  const changed = { ...c, clusterIp: '10.96.0.9' };
  const difference = { removedServices: ['n/b'], keepsRoutes: true };
  expect(
    completeTable(
      { version: 1, services: [b, c], routes },
      { version: 2, services: [changed, a], routes: [], difference },
    ),
  ).toEqual({ version: 2, services: [a, changed], routes });
});

test.each([
  { server: 'confirms barriers', confirmsBarriers: true },
  { server: 'is of an earlier release', confirmsBarriers: undefined },
])('a pod counts as served until all nodes have dropped it, if the server $server', ({ confirmsBarriers }) => {
  const { reports, world } = open();
  const drain = new EndpointDrain({ nodeName: 'n1', reports, world });
  drain.welcomed({ ...agentV1.Welcome.decode(new Uint8Array()), confirmsBarriers });
  const ip = '10.244.0.2';
  const apply = (version: number, terminating: boolean): void =>
    drain.applied(
      wholeUpdate({
        version,
        routes: [],
        services: [service([port([{ ...endpoint(ip), nodeName: 'n1', terminating }])])],
      }),
    );
  apply(7, false);
  expect([drain.isServed(ip), reports.next()]).toEqual([true, undefined]);
  apply(9, true);
  drain.confirmed({ revision: 8 });
  const request = { $case: 'barrier', value: { revision: 9 } };
  expect([drain.isServed(ip), reports.next()]).toEqual(confirmsBarriers ? [true, request] : [false, undefined]);
  drain.confirmed({ revision: 9 });
  expect(drain.isServed(ip)).toBe(false);
});

test('a pod no longer counts as ready once all nodes know that, even if its Service lists unready pods', () => {
  const { reports, world } = open();
  const drain = new EndpointDrain({ nodeName: 'n1', reports, world });
  drain.welcomed({ ...agentV1.Welcome.decode(new Uint8Array()), confirmsBarriers: true });
  const ip = '10.244.0.2';
  for (const [version, serving] of [true, false].entries()) {
    const services = [service([port([{ ...endpoint(ip), nodeName: 'n1', ready: true, serving }])])];
    drain.applied(wholeUpdate({ version: version + 1, routes: [], services }));
    expect(drain.isServedAsReady(ip)).toBe(true);
  }
  drain.confirmed({ revision: 2 });
  expect([drain.isServedAsReady(ip), drain.isServed(ip)]).toEqual([false, true]);
});
