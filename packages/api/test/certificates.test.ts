import { fieldErrorText, resources, validateStatusUpdate } from '@berth/api';
import { describe, expect, test } from 'vitest';
import { createdObject, createErrors, updated } from '../../../test/support/api/created-object.ts';
import { sampleBody } from '../../../test/support/api/sample-objects.ts';

const { clusterTrustBundles, podCertificateRequests } = resources;
const pem = (body: string, label = 'CERTIFICATE'): string =>
  `-----BEGIN ${label}-----\n${body}\n-----END ${label}-----\n`;

describe('a ClusterTrustBundle', () => {
  const errors = (name: string, spec: object): string =>
    createErrors(clusterTrustBundles, { metadata: { name }, spec: { trustBundle: pem('eA=='), ...spec } }).join('\n');

  test.each([
    ['mesh', {}, /^$/],
    ['example.com:mesh:v1', { signerName: 'example.com/mesh' }, /^$/],
    ['mesh', { signerName: 'example.com/mesh' }, /^metadata\.name: .*must be named with prefix example\.com:mesh:/],
    ['example.com:mesh:v1', {}, /^metadata\.name: .*without signer name must not have ":"/],
    ['mesh', { signerName: 'mesh' }, /spec\.signerName: .*fully qualified domain and path/],
    ['mesh', { trustBundle: 'hello' }, /^spec\.trustBundle: .*at least one trust anchor/],
    ['mesh', { trustBundle: pem('eA==', 'PRIVATE KEY') }, /entry 0 has bad block type: PRIVATE KEY/],
    ['mesh', { trustBundle: pem('Proc-Type: 4\n\neA==') }, /entry 0 has PEM block headers/],
    ['mesh', { trustBundle: `${pem('eA==')}# again\n${pem('eA==')}` }, /duplicate trust anchor \(indices \[0 1\]\)/],
  ])('%s with %j', (name, spec, fault) => {
    expect(errors(name, spec)).toMatch(fault);
  });

  test('cannot change its signer', () => {
    const body = { metadata: { name: 'a.b:c:d' }, spec: { signerName: 'a.b/c', trustBundle: pem('eA==') } };
    const next = { ...body, spec: { signerName: 'a.b/d', trustBundle: pem('eQ==') } };
    expect(updated(clusterTrustBundles, createdObject(clusterTrustBundles, body), next).errors).toEqual([
      expect.stringMatching(/^spec\.signerName: .*immutable/),
    ]);
  });
});

describe('a PodCertificateRequest', () => {
  const { spec } = sampleBody(podCertificateRequests) as { readonly spec: object };
  const metadata = { name: 'web', namespace: 'default' };
  const request = createdObject(podCertificateRequests, { metadata, spec });
  const condition = { type: 'Issued', status: 'True', reason: 'Test', message: '' };

  test('expires after one day by default', () => {
    expect(request.spec.maxExpirationSeconds).toBe(86_400);
  });

  test.each([
    [{ maxExpirationSeconds: 3_599 }, /^spec\.maxExpirationSeconds: .*must be in the range \[3600, 7862400\]/],
    [{ signerName: 'kubernetes.io/a', maxExpirationSeconds: 86_401 }, /must be in the range \[3600, 86400\]/],
    [{ unverifiedUserAnnotations: { path: '/' } }, /^spec\.unverifiedUserAnnotations: .*must be a domain-prefixed key/],
    [{ podUID: '' }, /^spec\.podUID: Required value/],
  ])('with %j is rejected', (more, fault) => {
    expect(createErrors(podCertificateRequests, { metadata, spec: { ...spec, ...more } }).join('\n')).toMatch(fault);
  });

  test.each([
    [{}, { conditions: [condition], certificateChain: 'a' }, /^$/],
    [{}, { certificateChain: 'a' }, /^status: .*immutable unless transitioning/],
    [
      {},
      { conditions: [{ ...condition, type: 'Ready' }] },
      /^status\.conditions\[0\]\.type: Unsupported value: "Ready"/,
    ],
    [{}, { conditions: [condition, { ...condition, type: 'Failed' }] }, /at most one condition with type/],
    [{}, { conditions: [{ ...condition, type: 'Denied' }], certificateChain: 'a' }, /must be empty when denying/],
    [{ conditions: [condition] }, {}, /^status: .*immutable after PodCertificateRequest is issued/],
  ])('with the status %j, updated to %j', (old, next, fault) => {
    const errors = validateStatusUpdate(
      podCertificateRequests,
      { ...request, status: next },
      { ...request, status: old },
    );
    expect(errors.map(fieldErrorText).join('\n')).toMatch(fault);
  });
});
