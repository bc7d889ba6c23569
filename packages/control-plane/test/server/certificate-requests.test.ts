import { poll } from '@berth/testing';
import 'reflect-metadata';
import { KeyObject } from 'node:crypto';
import { Pkcs10CertificateRequestGenerator } from '@peculiar/x509';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  type Answer,
  ApiClient,
  freePorts,
  inMemory,
  startTestServer,
  temporaryDirectory,
} from '../../../../test/support/control-plane/running-server.ts';
import { createCertificateRequest, generateKeyPair } from '../../src/pki/x509.ts';
import type { Server } from '../../src/server.ts';

let directory: Awaited<ReturnType<typeof temporaryDirectory>>;
let server: Server;
let admin: ApiClient;
const path = '/apis/certificates.k8s.io/v1/certificatesigningrequests';
const signerName = 'kubernetes.io/kube-apiserver-client';
const usages = ['client auth'];

beforeAll(async () => {
  directory = await temporaryDirectory();
  const ports = await freePorts(3);
  server = await startTestServer({ name: 's1', dataDir: directory.path, ports, openStore: inMemory().openStore });
  await server.ready();
  admin = await ApiClient.admin(server);
});
afterAll(async () => {
  await server[Symbol.asyncDispose]();
  await directory[Symbol.asyncDispose]();
});

/** A key and request as users create them with openssl: RSA, with the names in the subject. */
async function asked(name: string): Promise<{ readonly key: string; readonly request: string }> {
  const algorithm = { name: 'RSASSA-PKCS1-v1_5', hash: 'SHA-256' } as const;
  const size = { modulusLength: 2048, publicExponent: new Uint8Array([1, 0, 1]) };
  const keys = await crypto.subtle.generateKey({ ...algorithm, ...size }, true, ['sign', 'verify']);
  const made = await Pkcs10CertificateRequestGenerator.create({ name, keys, signingAlgorithm: algorithm });
  return {
    key: KeyObject.from(keys.privateKey).export({ type: 'pkcs8', format: 'pem' }).toString(),
    request: Buffer.from(made.toString('pem')).toString('base64'),
  };
}

function ask(name: string, spec: object): Promise<Answer> {
  return admin.send(path, { method: 'POST', body: { metadata: { name }, spec: { signerName, usages, ...spec } } });
}

async function decide(name: string, type: 'Approved' | 'Denied'): Promise<Answer> {
  const { body } = await admin.get(`${path}/${name}`);
  const condition = { type, status: 'True', reason: 'Test' };
  return await admin.send(`${path}/${name}/approval`, {
    method: 'PUT',
    body: { ...body, status: { conditions: [condition] } },
  });
}

const certificateIn = ({ body }: Answer): string =>
  Buffer.from((body.status as { readonly certificate?: string }).certificate ?? '', 'base64').toString();

/** A revocation closes open connections. Only a new connection gets the reason. */
async function rejectionOf(client: ApiClient): Promise<Answer> {
  const condition = ({ status }: Answer): boolean => status === 401;
  return await poll({
    what: 'the client is rejected',
    attempt: () => client.get('/api'),
    condition,
    retriesErrors: true,
  });
}

describe('a CertificateSigningRequest', () => {
  test('records its requester, is signed on approval, and gives access to the API', async () => {
    const { key, request } = await asked('CN=ann, O=shop');
    const made = await ask('ann', { request, username: 'somebody-else' });
    expect(made.body.spec).toMatchObject({ username: 'berth-admin@s1' });
    const certificate = certificateIn(await decide('ann', 'Approved'));
    const ann = new ApiClient(server.url, { certificate, privateKey: key });
    expect(await ann.get('/api/v1/pods')).toMatchObject({
      status: 403,
      body: {
        message: 'pods is forbidden: User "ann" cannot list resource "pods" in API group "" at the cluster scope',
      },
    });
    const { body } = await ann.send('/apis/authentication.k8s.io/v1/selfsubjectreviews', { method: 'POST', body: {} });
    expect(body.status).toMatchObject({ userInfo: { username: 'ann', groups: ['shop', 'system:authenticated'] } });
  });

  test('gives a certificate that can be revoked, and a new request restores access', async () => {
    const { key, request } = await asked('CN=bob');
    await ask('bob', { request });
    const bob = new ApiClient(server.url, {
      certificate: certificateIn(await decide('bob', 'Approved')),
      privateKey: key,
    });
    expect((await bob.get('/api')).status).toBe(200);
    expect((await admin.send('/berth/v1/users/bob', { method: 'DELETE' })).status).toBe(200);
    expect((await rejectionOf(bob)).body.message).toContain('the kubeconfig of bob was revoked');
    const again = await asked('CN=bob');
    await ask('bob-again', { request: again.request });
    const next = { certificate: certificateIn(await decide('bob-again', 'Approved')), privateKey: again.key };
    expect((await new ApiClient(server.url, next).get('/api')).status).toBe(200);
    await rejectionOf(bob);
  });

  test('cannot make a user an administrator', async () => {
    const rejection = await ask('climber', { request: (await asked('CN=eve, O=system:masters')).request });
    expect([rejection.status, rejection.body.message]).toEqual([
      403,
      expect.stringContaining('with the groups system:masters is not allowed'),
    ]);
  });

  test('is rejected if it is malformed, and fails if it has usages beyond those of a client', async () => {
    const rejection = await ask('nonsense', { request: Buffer.from('x').toString('base64') });
    expect([rejection.status, rejection.body.message]).toEqual([
      422,
      expect.stringContaining('must be PKCS #10 in PEM'),
    ]);
    await ask('greedy', { request: (await asked('CN=mail')).request, usages: ['client auth', 'server auth'] });
    expect((await decide('greedy', 'Approved')).body.status?.conditions).toMatchObject([
      { type: 'Approved' },
      { type: 'Failed', reason: 'SignerValidationFailure' },
    ]);
  });

  test('that was denied stays denied', async () => {
    await ask('denied', { request: (await asked('CN=dan')).request });
    expect(certificateIn(await decide('denied', 'Denied'))).toBe('');
    expect(await decide('denied', 'Approved')).toMatchObject({ status: 422 });
  });
});

test('an administrator can issue a user certificate directly, with groups that are not privileged', async () => {
  const keys = await generateKeyPair();
  const certificateRequest = await createCertificateRequest(keys, 'x');
  const add = (body: object) =>
    admin.send('/berth/v1/users', { method: 'POST', body: { certificateRequest, ...body } });
  const { body } = await add({ name: 'jane@example.org', groups: ['shop'] });
  const jane = new ApiClient(server.url, { certificate: String(body['certificate']), privateKey: keys.privateKey });
  const review = await jane.send('/apis/authentication.k8s.io/v1/selfsubjectreviews', { method: 'POST', body: {} });
  expect(review.body.status).toMatchObject({
    userInfo: { username: 'jane@example.org', groups: ['shop', 'system:authenticated'] },
  });
  expect((await add({ name: 'jane', groups: ['system:masters'] })).status).toBe(400);
  expect((await add({ name: 'system:admin' })).status).toBe(400);
});
