import type { ClusterTrustBundleProjection } from '@berth/api';
import { expect, test } from 'vitest';
import { ConfigStore } from '../../src/pod-spec/config-store.ts';
import { type PayloadSources, volumePayload } from '../../src/volume/projected-payload.ts';
import { aPod } from '../support/fake-node.ts';

const signerName = 'example.com/ca';
const config = new ConfigStore();
for (let index = 0; index < 150; index++) {
  const trustBundle = `-----BEGIN CERTIFICATE-----\n${btoa(String(index))}\n-----END CERTIFICATE-----\n`;
  const metadata = { name: `b${index}`, labels: { live: String(index < 2) } };
  config.put('ClusterTrustBundle', {
    apiVersion: 'certificates.k8s.io/v1',
    kind: 'ClusterTrustBundle',
    metadata,
    spec: { signerName, trustBundle },
  });
}

/** The number of certificates in the file of each projection. */
function counts(...wanted: readonly Omit<ClusterTrustBundleProjection, 'path'>[]): readonly number[] {
  const sources = wanted.map((each, index) => ({ clusterTrustBundle: { ...each, path: `${index}.crt` } }));
  const given: Partial<PayloadSources> = { config };
  const files = volumePayload(aPod(), { name: 'trust', projected: { sources } }, given as PayloadSources);
  return [...(files?.values() ?? [])].map(({ bytes }) => Buffer.from(bytes).toString().split('BEGIN').length - 1);
}

test('each file of a volume has the bundles that its projection selects', () => {
  const live = { signerName, labelSelector: { matchLabels: { live: 'true' } } };
  expect(counts({ name: 'b7' }, live, { signerName, labelSelector: {} })).toEqual([1, 2, 150]);
});

test.each([{ name: 'other' }, { signerName }, { signerName: 'example.com/other', labelSelector: {} }])(
  '%j selects nothing, which fails the mount unless it is optional',
  (wanted) => {
    expect(() => counts(wanted)).toThrow('not found');
    expect(counts({ ...wanted, optional: true })).toEqual([0]);
  },
);
