import 'reflect-metadata';
import { FieldErrorList, fieldErrorText, type Kind, resources } from '@berth/api';
import type { AdmissionRequest, AdmissionStep, ObjectDraft } from '@berth/registry';
import { BasicConstraintsExtension, Pkcs10CertificateRequestGenerator, X509CertificateGenerator } from '@peculiar/x509';
import { beforeEach, expect, test } from 'vitest';
import { podCertificates } from '../../src/admission/pod-certificates.ts';
import { trustBundles } from '../../src/admission/trust-bundles.ts';

const algorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' } as const;
const keys = await crypto.subtle.generateKey(algorithm, true, ['sign', 'verify']);
const nowMs = Date.parse('2026-05-02T10:00:00Z');
const hourMs = 3_600_000;
const world = { clock: { wallMs: () => nowMs } } as Parameters<typeof podCertificates>[0]['world'];
const signerName = 'example.com/mesh';

/** The signer permissions that the requester has. */
const allowed = new Set<string>();
beforeEach(() => allowed.clear());
const authorize = async (_who: unknown, { resource, verb }: { resource?: { name?: string }; verb: string }) => ({
  allowed: allowed.has(`${verb} ${resource?.name}`),
});

async function admitted(step: AdmissionStep, kind: unknown, draft: object, more: object): Promise<string> {
  const errors = new FieldErrorList();
  const context = { requester: { username: 'ann', groups: [] } };
  const request = { kind: kind as Kind, context, name: { name: 'web' }, ...more } as unknown as AdmissionRequest;
  if (step.appliesTo(request.kind, request.operation)) await step.admit?.(draft as ObjectDraft, request, errors);
  return errors.errors.map(fieldErrorText).join('\n');
}

async function certificate(
  lifeMs: number,
  { ca = false, fromMs = 0, publicKey = keys.publicKey } = {},
): Promise<string> {
  const made = await X509CertificateGenerator.create({
    subject: 'CN=web',
    issuer: 'CN=mesh',
    notBefore: new Date(nowMs + fromMs),
    notAfter: new Date(nowMs + lifeMs),
    signingAlgorithm: algorithm,
    publicKey,
    signingKey: keys.privateKey,
    extensions: [new BasicConstraintsExtension(ca, undefined, true)],
  });
  return `${made.toString('pem')}\n`;
}

const authorizeAs = authorize as unknown as Parameters<typeof trustBundles>[0];
const ofPods = podCertificates({ authorize: authorizeAs, world });
const request = await Pkcs10CertificateRequestGenerator.create({ keys, signingAlgorithm: algorithm });
const bytes = Buffer.from(request.rawData);
const spec = { signerName, maxExpirationSeconds: 7_200, stubPKCS10Request: bytes.toString('base64') };

test('the requester of a pod certificate must own its key', async () => {
  const ask = (stub: Buffer): Promise<string> => {
    const draft = { metadata: {}, spec: { ...spec, stubPKCS10Request: stub.toString('base64') } };
    return admitted(ofPods, resources.podCertificateRequests, draft, { operation: 'create' });
  };
  expect(await ask(bytes)).toBe('');
  expect(await ask(Buffer.from('x'))).toMatch(/^spec\.stubPKCS10Request: .*must be PKCS #10 in DER/);
  const forged = Buffer.from(bytes);
  forged.writeUInt8(forged.readUInt8(forged.length - 1) ^ 1, forged.length - 1);
  expect(await ask(forged)).toMatch(/invalid signature/);
});

const at = (ms: number): string => new Date(nowMs + ms).toISOString().replace('.000', '');

function answer(certificateChain: string, lifeMs: number, changes: object = {}): Promise<string> {
  const conditions = [{ type: 'Issued', status: 'True', reason: 'Test', message: '' }];
  const reported = { notBefore: at(0), notAfter: at(lifeMs), beginRefreshAt: at(lifeMs / 2), ...changes };
  const draft = { metadata: {}, spec, status: { conditions, certificateChain, ...reported } };
  return admitted(ofPods, resources.podCertificateRequests, draft, { operation: 'status' });
}

test('a signer must issue a certificate for the requested key, with the times in the status', async () => {
  const good = await certificate(hourMs);
  await expect(answer(good, hourMs)).rejects.toThrow(
    /not permitted to sign requests with signerName "example.com\/mesh"/,
  );
  allowed.add('sign example.com/*');
  expect(await answer(good, hourMs)).toBe('');
  expect(await answer(good, 2 * hourMs)).toMatch(/^status\.notAfter: .*encoded in the leaf certificate$/m);
  expect(await answer(good, hourMs, { beginRefreshAt: undefined })).toMatch(/^status\.beginRefreshAt: Required value/);
  expect(await answer(await certificate(3 * hourMs), 3 * hourMs)).toMatch(/lifetime must be <= .* \(7200\)/);
  const { publicKey } = await crypto.subtle.generateKey(algorithm, true, ['sign', 'verify']);
  expect(await answer(await certificate(hourMs, { publicKey }), hourMs)).toMatch(
    /not issued to the requested public key/,
  );
  expect(await answer('', hourMs)).toMatch(/must contain at least one certificate/);
});

test.each<[string, number, number, object, RegExp]>([
  ['the longest lifetime', 0, 2 * hourMs, {}, /^$/],
  ['a lifetime below one hour', 0, hourMs - 2_000, {}, /lifetime must be >= 1 hour/],
  ['a start five minutes ago', -300_000, hourMs, { notBefore: at(-300_000) }, /within 5 minutes/],
  ['another start than in the status', -1_000, hourMs, {}, /NotBefore time encoded/],
  ['the earliest refresh', 0, hourMs, { beginRefreshAt: at(600_000) }, /^$/],
  ['an earlier refresh', 0, hourMs, { beginRefreshAt: at(599_000) }, /at least 10 minutes/],
  ['the latest refresh', 0, hourMs, { beginRefreshAt: at(3_000_000) }, /^$/],
  ['a later refresh', 0, hourMs, { beginRefreshAt: at(3_001_000) }, /at least 10 minutes/],
])('the answer to a pod certificate with %s', async (_what, fromMs, toMs, times, expected) => {
  allowed.add(`sign ${signerName}`);
  expect(await answer(await certificate(toMs, { fromMs }), toMs, times)).toMatch(expected);
});

test('an issued chain contains only certificates, and a denial needs none', async () => {
  allowed.add(`sign ${signerName}`);
  const good = await certificate(hourMs);
  expect(await answer(good + good.replaceAll('CERTIFICATE', 'PRIVATE KEY'), hourMs)).toContain('entry 1 is not');
  expect(await answer('', hourMs, { conditions: [{ type: 'Denied', status: 'True' }] })).toBe('');
});

test('a request with an invalid key cannot be answered, but can be deleted', async () => {
  const draft = { metadata: {}, spec: { ...spec, stubPKCS10Request: '' } };
  expect(await admitted(ofPods, resources.podCertificateRequests, draft, { operation: 'status' })).toContain(
    'PKCS #10',
  );
  expect(await admitted(ofPods, resources.podCertificateRequests, draft, { operation: 'delete' })).toBe('');
  expect(await admitted(ofPods, resources.pods, draft, { operation: 'create' })).toBe('');
});

test('a bundle must contain CA certificates, and its creator needs the attest permission for the signer', async () => {
  const bundle = async (trustBundle: string, more: object = {}): Promise<string> => {
    const draft = { metadata: {}, spec: { trustBundle, ...more } };
    return await admitted(trustBundles(authorizeAs), resources.clusterTrustBundles, draft, { operation: 'create' });
  };
  const good = await certificate(hourMs, { ca: true });
  expect(await bundle(good)).toBe('');
  expect(await bundle(good + (await certificate(hourMs)))).toMatch(/entry 1 does not have the CA bit set/);
  expect(await bundle('-----BEGIN CERTIFICATE-----\neA==\n-----END CERTIFICATE-----')).toMatch(
    /entry 0 does not parse/,
  );
  await expect(bundle(good, { signerName })).rejects.toThrow(/not permitted to attest for signerName/);
  allowed.add(`attest ${signerName}`);
  expect(await bundle(good, { signerName })).toBe('');
});
