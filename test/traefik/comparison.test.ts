// Requires: haproxy
import { readFileSync } from 'node:fs';
import type { Ingress, Service } from '@berth/api';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { routeTable } from '../../packages/controllers/src/index.ts';
import { RouteCluster } from '../../packages/controllers/test/routes/route-cluster.ts';
import { convert } from '../support/compose/converted.ts';
import { type Entries, endpoints, ProxyLab } from '../support/node-agent/proxy-lab.ts';
import { cases, containerPorts, labelsOf } from './cases.ts';
import { answersFile, answersOf, containerServer } from './exchange.ts';

const recorded = readFileSync(answersFile, 'utf8')
  .trim()
  .split('\n')
  .map((line) => JSON.parse(line));
const containers = Object.entries(containerPorts);
const services = Object.fromEntries(containers.map(([name]) => [name, { image: name, labels: labelsOf(name) }]));
const images = new Map(containers.map(([name, port]) => [name, { volumes: [], ports: [port] }]));
const { errors, stack, warnings } = convert(
  JSON.stringify({ services }).replaceAll('$', () => '$$'),
  { cluster: { images } },
);

let lab: ProxyLab;
afterAll(() => lab[Symbol.asyncDispose]());
beforeAll(async () => {
  lab = await ProxyLab.open();
  const certificate = await lab.certificate('*.example.test');
  const cluster = new RouteCluster();
  const data = { 'tls.crt': btoa(certificate.chainPem), 'tls.key': btoa(certificate.keyPem) };
  const secrets = stack.shared
    .flatMap((object) => (object as Ingress).spec?.tls ?? [])
    .map(({ secretName }) => secretName);
  for (const name of new Set(secrets)) cluster.add('Secret', `shop/${name}`, { data });
  // With the label of their stack, the routes would refuse the passwords that Traefik was sent over plain HTTP.
  for (const object of stack.shared)
    cluster.add(object.kind, `shop/${object.metadata.name}`, {
      ...object,
      metadata: { ...object.metadata, labels: {} },
    });
  const entries: Entries = {};
  for (const [key, entry] of Object.entries(routeTable(cluster))) {
    entries[key] = entry;
    if (entry.kind === 'frontend')
      entries[`bind ${key}`] = {
        kind: 'binding',
        frontend: key,
        port: entry.protocol === 'tls' ? lab.tlsPort : lab.httpPort,
      };
  }
  for (const [container, port] of containers) {
    const pods = endpoints(container, [await lab.listen(containerServer(container, certificate))]);
    for (const {
      metadata: { name = '' },
      spec,
    } of stack.shared.filter(({ kind }) => kind === 'Service') as Service[])
      if (spec.selector?.['berth.dev/service'] === container)
        entries[`endpoints ${name}`] = { ...pods, service: { namespace: 'shop', name, port } };
  }
  await lab.proxy.apply(entries);
});

test('the labels are converted and loaded without a problem', () => {
  expect([errors, warnings, lab.warnings]).toEqual([[], [], []]);
});

test.each(Object.keys(cases))('%s: Berth answers as Traefik does', async (name) => {
  expect(await answersOf(lab, name)).toEqual(recorded.filter((answer) => answer.case === name));
});
