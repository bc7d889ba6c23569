import { describe, expect, test } from 'vitest';
import { type ClusterTrustBundle, mayAffectPod, type Pod, selectsBundle, trustAnchors } from '../src/index.ts';

function bundle(name: string, trustBundle: string, more: object = {}, labels = {}): ClusterTrustBundle {
  return { metadata: { name, labels }, spec: { trustBundle, ...more } } as ClusterTrustBundle;
}
const pem = (body: string): string => `-----BEGIN CERTIFICATE-----\n${body}\n-----END CERTIFICATE-----\n`;

test('a file contains each certificate once, without the text between them', () => {
  const bundles = [bundle('a', `ours\n${pem('eA==')}`), bundle('b', pem('eA==') + pem('eQ=='))];
  expect(trustAnchors(bundles)).toBe(pem('eA==') + pem('eQ=='));
  expect(trustAnchors([])).toBe('');
});

describe('a volume takes', () => {
  const signerName = 'example.com/mesh';
  const live = bundle('example.com:mesh:1', '', { signerName }, { live: 'true' });
  const path = 'ca.crt';
  test.each([
    ['selects a bundle by name', { name: 'example.com:mesh:1' }, true],
    ['does not select a bundle with another name', { name: 'mesh' }, false],
    [
      'selects the bundles of a signer with matching labels',
      { signerName, labelSelector: { matchLabels: { live: 'true' } } },
      true,
    ],
    [
      'does not select bundles with other labels',
      { signerName, labelSelector: { matchLabels: { live: 'false' } } },
      false,
    ],
    ['selects all bundles of a signer with an empty selector', { signerName, labelSelector: {} }, true],
    ['selects no bundle without a selector', { signerName }, false],
    ['does not select bundles of other signers', { signerName: 'example.com/web', labelSelector: {} }, false],
  ])('%s', (_what, projection, isSelected) => {
    expect(selectsBundle({ ...projection, path }, live)).toBe(isSelected);
  });
});

test('a pod may have selected a bundle that it does not name, and a request for it in its namespace', () => {
  const pod = (source: object): Pod =>
    ({
      metadata: { namespace: 'shop' },
      spec: { containers: [], volumes: [{ projected: { sources: [source] } }] },
    }) as unknown as Pod;
  const bundleNamed = (name: string) => ({ kind: 'ClusterTrustBundle', namespace: '', name }) as const;
  expect(mayAffectPod(pod({ clusterTrustBundle: { name: 'a' } }), bundleNamed('a'))).toBe(true);
  expect(mayAffectPod(pod({ clusterTrustBundle: { name: 'a' } }), bundleNamed('b'))).toBe(false);
  expect(mayAffectPod(pod({ clusterTrustBundle: { signerName: 'a.b/c' } }), bundleNamed('b'))).toBe(true);
  const request = { kind: 'PodCertificateRequest', name: 'req-1' } as const;
  expect(mayAffectPod(pod({ podCertificate: {} }), { ...request, namespace: 'shop' })).toBe(true);
  expect(mayAffectPod(pod({ podCertificate: {} }), { ...request, namespace: 'bank' })).toBe(false);
});
