import type { ClusterTrustBundle, ClusterTrustBundleProjection } from '@berth/api';
import { expect, test } from 'vitest';
import { ConfigStore } from '../../src/pod-spec/config-store.ts';
import { volumePayload } from '../../src/volume/projected-payload.ts';
import { aPod } from '../support/fake-node.ts';

const signerName = 'example.com/mesh';
const pem = (name: string) => `-----BEGIN CERTIFICATE-----\n${btoa(name)}\n-----END CERTIFICATE-----\n`;
const names = Array.from({ length: 150 }, (_, at) => `bundle-${at}`);

function filesOf(...wanted: readonly Omit<ClusterTrustBundleProjection, 'path'>[]): readonly string[] {
  const config = new ConfigStore();
  for (const name of names) {
    const bundle: ClusterTrustBundle = {
      apiVersion: 'certificates.k8s.io/v1',
      kind: 'ClusterTrustBundle',
      metadata: { name, labels: { name } },
      spec: { signerName, trustBundle: pem(name) },
    };
    config.put('ClusterTrustBundle', bundle);
  }
  const sources = wanted.map((each, at) => ({ clusterTrustBundle: { ...each, path: `${at}.crt` } }));
  const facts = { nodeName: 'n1', hostIps: [], podIp: '', allocatable: {} };
  const files = volumePayload(
    aPod(),
    { name: 'v', projected: { sources } },
    { config, facts, tokens: new Map(), certificates: new Map() },
  );
  return [...(files?.values() ?? [])].map(({ bytes }) => String(bytes));
}

test('many trust bundles are projected by name, or into one file by signer and labels', () => {
  expect(filesOf(...names.map((name) => ({ name })))).toEqual(names.map(pem));
  expect(filesOf({ signerName, labelSelector: {} })[0]?.match(/BEGIN/g)).toHaveLength(names.length);
  expect(filesOf({ signerName, labelSelector: { matchLabels: { name: 'bundle-7' } } })).toEqual([pem('bundle-7')]);
});

test.each([{ name: 'none' }, { signerName }, { signerName: 'example.com/other', labelSelector: {} }])(
  '%j selects no bundle, which fails the mount unless it is optional',
  (wanted) => {
    expect(() => filesOf(wanted)).toThrow('not found');
    expect(filesOf({ ...wanted, optional: true })).toEqual(['']);
  },
);
