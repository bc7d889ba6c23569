import { expect, test } from 'vitest';
import { createdObject, createErrors, updated } from '../../../test/support/api/created-object.ts';
import { metadata } from '../../../test/support/api/sample-specs.ts';
import { resources } from '../src/index.ts';

const times = <T>(length: number, make: (at: number) => T): T[] => Array.from({ length }, (_, at) => make(at));
const ports = (count: number) => times(count, (at) => ({ name: `p${at}`, port: at + 1 }));
const ips = (count: number, suffix = '') => times(count, (at) => `192.0.2.${at + 1}${suffix}`);

test.each<readonly [string, number, (size: number) => object]>([
  ['ports', 11_000, ports],
  ['externalIPs', 25, ips],
  ['loadBalancerSourceRanges', 250, (size) => ips(size, '/32')],
  ['selector', 4_000, (size) => Object.fromEntries(times(size, (at) => [`l${at}`, '']))],
])('spec.%s of a Service is limited, but a larger stored one can be changed', (field, max, make) => {
  const body = (size: number) => ({
    metadata,
    spec: { type: 'LoadBalancer', ports: ports(1_000), [field]: make(size) },
  });
  const { services } = resources;
  expect(createErrors(services, body(max))).toEqual([]);
  expect(createErrors(services, body(max + 1))).toEqual([expect.stringContaining(`spec.${field}: Too many`)]);
  expect(updated(services, createdObject(services, body(max + 2)), body(max + 1)).errors).toEqual([]);
});
