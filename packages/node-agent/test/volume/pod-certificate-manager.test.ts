import { createPrivateKey, createPublicKey, verify } from 'node:crypto';
import { formatTime, type Pod, type PodCertificateRequest, type Volume } from '@berth/api';
import { FakeWorld } from '@berth/testing';
import { beforeEach, describe, expect, test } from 'vitest';
import { newPodKey, podKeyProof } from '../../src/identity/pod-key.ts';
import { ConfigStore } from '../../src/pod-spec/config-store.ts';
import type { IssuedCertificate } from '../../src/volume/certificate-plan.ts';
import { PodCertificateManager } from '../../src/volume/pod-certificate-manager.ts';

const metadata = { name: 'web', namespace: 'shop', uid: 'u1' };
const pod: Pod = { apiVersion: 'v1', kind: 'Pod', metadata, spec: { containers: [] } };
const wanted = { signerName: 'example.com/mesh', keyType: 'ECDSAP256', credentialBundlePath: 'tls.pem' };
const volume: Volume = { name: 'tls', projected: { sources: [{ podCertificate: wanted }] } };
const pem = (body: string): string => `-----BEGIN CERTIFICATE-----\n${body}\n-----END CERTIFICATE-----\n`;
const hourMs = 3_600_000;

let world: FakeWorld;
let config: ConfigStore;
let manager: PodCertificateManager;
let asked: number;
let due: string[];
let outage: string | undefined;
beforeEach(() => {
  world = new FakeWorld();
  config = new ConfigStore();
  asked = 0;
  due = [];
  outage = undefined;
  manager = new PodCertificateManager({
    ask: async () => {
      if (outage !== undefined) throw new Error(outage);
      asked += 1;
      return `req-${asked}`;
    },
    config,
    world,
    onDue: (uid) => due.push(uid),
  });
});

const issued = async (): Promise<IssuedCertificate | undefined> => (await manager.forVolume(pod, volume)).get(wanted);

/** Simulates the signer's decision on the latest request. */
function answer(type: string, status: Partial<PodCertificateRequest['status']> = {}): void {
  const conditions = [{ type, status: 'True', reason: 'Because', message: 'so it is' }];
  const metadata = { name: `req-${asked}`, namespace: 'shop' };
  const request = { metadata, spec: wanted, status: { conditions, ...status } };
  config.put('PodCertificateRequest', request as unknown as PodCertificateRequest);
}
const issue = (body: string): void =>
  answer('Issued', {
    certificateChain: `# from the mesh\n${pem(body)}`,
    beginRefreshAt: formatTime(world.clock.wallMs() + hourMs),
  });

describe('a pod certificate', () => {
  test('is requested once, and available when the signer has issued it', async () => {
    await expect(issued()).rejects.toThrow('example.com/mesh has not issued it yet');
    await expect(issued()).rejects.toThrow('example.com/mesh has not issued it yet');
    issue('eA==');
    const { chain = '', privateKey = '' } = (await issued()) ?? {};
    expect([asked, chain]).toEqual([1, pem('eA==')]);
    expect(createPrivateKey(privateKey).asymmetricKeyDetails).toEqual({ namedCurve: 'prime256v1' });
  });

  test('is renewed with a new key, and the old one is used until then', async () => {
    await issued().catch(() => undefined);
    issue('eA==');
    const first = await issued();
    await world.advance(hourMs + 5 * 60_000);
    expect(due).toEqual(['u1']);
    outage = 'no server can be reached';
    expect(await issued()).toEqual(first);
    await world.advance(60_000);
    expect(due).toEqual(['u1', 'u1']);
    outage = undefined;
    expect([await issued(), asked]).toEqual([first, 2]);
    issue('eQ==');
    const second = await issued();
    expect(second?.chain).toBe(pem('eQ=='));
    expect(second?.privateKey).not.toBe(first?.privateKey);
  });

  test('is requested again if the pending request was deleted', async () => {
    await issued().catch(() => undefined);
    await world.advance(59_000);
    await issued().catch(() => undefined);
    expect(asked).toBe(1);
    await world.advance(1_000);
    await issued().catch(() => undefined);
    expect(asked).toBe(2);
  });

  test('is not requested again after a denial', async () => {
    await issued().catch(() => undefined);
    answer('Denied');
    for (const _again of [1, 2])
      await expect(issued()).rejects.toThrow('signer example.com/mesh: Denied: Because: so it is');
    expect(asked).toBe(1);
  });

  test('is forgotten with its pod', async () => {
    await issued().catch(() => undefined);
    issue('eA==');
    await issued();
    manager.forget('u1');
    await world.advance(24 * hourMs);
    expect(due).toEqual([]);
  });
});

test.each([
  ['RSA3072', 'sha256'],
  ['ECDSAP256', 'sha256'],
  ['ECDSAP384', 'sha384'],
  ['ECDSAP521', 'sha512'],
  ['ED25519', null],
])('a key of type %s signs its proof of possession', async (type, hash) => {
  const key = await newPodKey(type);
  const request = podKeyProof(key);
  // The signed part begins after the request's header, and has its own length.
  const signed = partAt(request, partAt(request, 0).from);
  const algorithm = partAt(request, signed.to);
  const signature = partAt(request, algorithm.to);
  const bytes = request.subarray(signature.from + 1, signature.to);
  expect(verify(hash, request.subarray(signed.start, signed.to), createPublicKey(key), bytes)).toBe(true);
});

/** The offsets of a DER element's content. */
function partAt(der: Buffer, start: number): { readonly start: number; readonly from: number; readonly to: number } {
  const first = der.readUInt8(start + 1);
  const lengthBytes = first < 0x80 ? 0 : first - 0x80;
  const length = lengthBytes === 0 ? first : der.readUIntBE(start + 2, lengthBytes);
  const from = start + 2 + lengthBytes;
  return { start, from, to: from + length };
}
