import { X509Certificate } from 'node:crypto';
import { EventEmitter } from 'node:events';
import type { TLSSocket } from 'node:tls';
import { realWorld } from '@berth/world';
import { describe, expect, test } from 'vitest';
import { createApiAuthenticator } from '../../src/authn/authentication.ts';
import { createCertificateAuthority } from '../../src/pki/certificate-authority.ts';
import { identityOf, requesterOf } from '../../src/pki/identity.ts';
import { generateKeyPair } from '../../src/pki/x509.ts';
import { noRecords, noTokens, trustAll } from './no-records.ts';

/** A connection whose client presented an administrator certificate. */
async function connection({ authorized = true, clock = realWorld.clock } = {}): Promise<TLSSocket> {
  const ca = await createCertificateAuthority({ ...realWorld, clock });
  const { publicKey } = await generateKeyPair();
  const { raw, ...servingCa } = new X509Certificate(
    await ca.issue({ kind: 'admin', name: 'berth-admin' }, publicKey),
  ).toLegacyObject();
  return Object.assign(new EventEmitter(), {
    authorized,
    getPeerCertificate: () => ({ ...servingCa, raw }),
  }) as unknown as TLSSocket;
}

describe('the requester', () => {
  const path = '/api/v1/pods';
  const { authenticate } = createApiAuthenticator({
    identityCache: noRecords,
    trust: trustAll,
    reviewToken: noTokens,
    clock: realWorld.clock,
  });

  test('is named by the client certificate', async () => {
    expect(await authenticate({ socket: await connection(), authorization: undefined, path })).toEqual({
      user: 'berth-admin',
      groups: ['system:masters', 'system:authenticated'],
    });
  });

  test('repeated organisations are groups', () => {
    const subject = { CN: 'jane', O: ['dev', 'ops'] };
    expect(requesterOf({ subject } as never)?.groups).toEqual(['dev', 'ops', 'system:authenticated']);
  });

  test('is unauthenticated without a connection, or when TLS did not accept the certificate', async () => {
    for (const socket of [undefined, await connection({ authorized: false })])
      expect(await authenticate({ socket, authorization: undefined, path })).toBeUndefined();
  });

  test('is unauthenticated once the certificate has expired, also on an open connection', async () => {
    const clock = { ...realWorld.clock, wallMs: () => Date.now() - 91 * 24 * 3_600_000 };
    const socket = await connection({ clock });
    expect(await authenticate({ socket, authorization: undefined, path })).toBeUndefined();
  });

  test('an invalid bearer token is rejected even with a valid certificate', async () => {
    const socket = await connection();
    expect(await authenticate({ socket, authorization: 'Bearer abc', path })).toBeUndefined();
  });
});

describe('the identity of a subject', () => {
  test.each([
    { user: 'system:node:n1', groups: ['system:nodes'], identity: { kind: 'node', name: 'n1' } },
    { user: 'system:server:s1', groups: ['system:servers'], identity: { kind: 'server', name: 's1' } },
    { user: 'berth-admin', groups: ['system:masters'], identity: { kind: 'admin', name: 'berth-admin' } },
    { user: 'system:node:n1', groups: ['system:servers'], identity: undefined },
    { user: 'n1', groups: ['system:nodes'], identity: undefined },
    { user: 'system:node:', groups: ['system:nodes'], identity: undefined },
  ])('$user in $groups', ({ user, groups, identity }) => {
    expect(identityOf({ user, groups })).toEqual(identity);
  });

  test('an empty subject has no identity', () => {
    expect(requesterOf({ subject: undefined } as never)).toBeUndefined();
  });
});
