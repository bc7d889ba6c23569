import type { Node, Stored } from '@berth/api';
import { nodeProblems, type ServerHealth } from '@berth/api/health';
import { expect, test } from 'vitest';
import { type Box, mapLayout } from '../src/page/model/map-layout.ts';
import { reachEnd } from '../src/page/model/reach.ts';
import { certificateCondition } from '../src/page/model/routes.ts';
import { chosenSite, siteRoute, sitesOf, uncheckedSitesOf } from '../src/page/model/sites.ts';

function node(name: string, zone: string, ready = 'True'): Stored<Node> {
  const labels = zone === '' ? {} : { 'topology.kubernetes.io/zone': zone };
  const metadata = { name, labels, uid: name, resourceVersion: '1', creationTimestamp: '' };
  return {
    apiVersion: 'v1',
    kind: 'Node',
    metadata,
    spec: {},
    status: { conditions: [{ type: 'Ready', status: ready }] },
  };
}

function server(name: string, zone: string, ready = true): ServerHealth {
  return { name, zone, ready, role: 'voter', state: 'Healthy', apiAddress: '', version: '' };
}

const summary = (nodes: readonly Stored<Node>[], servers: readonly ServerHealth[]) =>
  sitesOf(nodes, servers, nodeProblems(nodes)).map(({ kind, label, title }) => `${kind} ${title}: ${label}`);

test('health rolls up to each zone, and a zone with only a server is a site', () => {
  const nodes = [
    node('a', 'dc-10'),
    node('b', 'dc-2'),
    node('c', 'dc-2', 'False'),
    node('d', 'dc-3', 'Unknown'),
    node('e', ''),
  ];
  expect(summary(nodes, [server('s', 'witness', false)])).toEqual([
    'zone No zone: Healthy',
    'zone dc-2: Warning',
    'zone dc-3: Down',
    'zone dc-10: Healthy',
    'zone witness: Down',
  ]);
});

test('without zones, each node is a site, and every site can be selected', () => {
  const [nodes, servers] = [
    [node('a', ''), node('b', '')],
    [server('a', ''), server('s', '')],
  ];
  expect(summary(nodes, servers)).toEqual(['zone Servers: Healthy', 'node a: Healthy', 'node b: Healthy']);
  const sites = sitesOf(nodes, servers, []);
  expect(sites.map((site) => chosenSite(sites, siteRoute(site)))).toEqual(sites);
});

test('sites and regions stay inside the map and never overlap', () => {
  const overlap = (a: Box, b: Box) =>
    a.x < b.x + b.width && b.x < a.x + a.width && a.y < b.y + b.height && b.y < a.y + a.height;
  const faults: string[] = [];
  for (const width of [300, 332, 560, 700, 800, 1_000])
    for (const perRegion of [1, 2, 6, 100])
      for (let count = 1; count <= 40; count++) {
        const names = Array.from({ length: count }, (_, index) => `region-${Math.floor(index / perRegion)}`);
        const { height, places, regions } = mapLayout(names, width);
        const isFaulty = (box: Box, index: number, all: readonly Box[]) =>
          box.x < 0 ||
          box.y < 0 ||
          box.x + box.width > width ||
          box.y + box.height > height ||
          all.slice(0, index).some((other) => overlap(box, other));
        if (places.length !== count || places.some(isFaulty) || regions.some(isFaulty))
          faults.push(`${count} sites, ${perRegion} in each region, ${width} px`);
      }
  expect(faults).toEqual([]);
});

test('without the health check, no site is healthy', () => {
  expect(uncheckedSitesOf([node('a', 'dc-1'), node('b', 'dc-2', 'False')]).map(({ label }) => label)).toEqual([
    'Unknown',
    'Down',
  ]);
});

test.each([
  ['web-1', 'web-1', 'shop'],
  ['bank/db', 'db', 'bank'],
  ['jobs/db', 'db', 'jobs'],
  ['deployment/web', 'deployment/web', 'shop'],
  ['pod/bank/db-0', 'pod/db-0', 'bank'],
  [' 192.0.2.1 ', '192.0.2.1', 'shop'],
])('the end "%s" of a connection is %s in %s', (text, name, namespace) => {
  expect(reachEnd(text, 'shop', ['shop', 'jobs'])).toEqual({ name, namespace });
});

test('a certificate needs attention 14 days before it expires', () => {
  const healthAt = (day: string) =>
    certificateCondition(
      { namespace: '', secret: '', issuer: '', notAfter: '2026-03-20T00:00:00Z' },
      Date.parse(`2026-03-${day}`),
    );
  expect(['01', '10', '19'].map((day) => healthAt(day).health)).toEqual(['good', 'waiting', 'bad']);
  expect(healthAt('22').label).toBe('Expired 2d ago');
});
