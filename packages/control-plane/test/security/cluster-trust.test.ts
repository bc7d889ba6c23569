import { cp, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { realWorld } from '@berth/world';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { type CertificateAuthority, createCertificateAuthority } from '../../src/pki/certificate-authority.ts';
import { ClusterTrust } from '../../src/pki/cluster-trust.ts';

let directory: string;
let former: CertificateAuthority;
let next: CertificateAuthority;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'berth-trust-'));
  [former, next] = await Promise.all([createCertificateAuthority(realWorld), createCertificateAuthority(realWorld)]);
  await writeFile(join(directory, 'ca.crt'), former.certificate);
  await writeFile(join(directory, 'ca.key'), former.privateKey);
});
afterEach(() => rm(directory, { recursive: true }));

const open = (): Promise<ClusterTrust> => ClusterTrust.open(realWorld, directory, former);
const namesOf = (trust: ClusterTrust) => {
  const name = ({ hash }: CertificateAuthority): string => (hash === former.hash ? 'former' : 'next');
  const trusted = [former, next].filter(({ certificate }) => trust.trusts(certificate)).map(name);
  return { signs: name(trust.issuer), servingCa: name(trust.servingCa), trusted };
};

test('the signing CA, the serving CA and the trusted CAs in each phase, also after a restart', async () => {
  const both = ['former', 'next'];
  expect(namesOf(await open())).toEqual({ signs: 'former', servingCa: 'former', trusted: ['former'] });
  await (await open()).learn(next);
  expect(namesOf(await open())).toEqual({ signs: 'former', servingCa: 'former', trusted: ['former'] });
  for (const [phase, signs, servingCa, trusted] of [
    ['spreading', 'former', 'former', both],
    ['overlapping', 'next', 'former', both],
    ['ending', 'next', 'next', both],
    ['ended', 'next', 'next', ['next']],
  ] as const) {
    const trust = await open();
    await trust.enter(phase);
    expect(namesOf(trust), phase).toEqual({ signs, servingCa, trusted });
    if (phase !== 'ended')
      expect(namesOf(await open()), `${phase}, started again`).toEqual({ signs, servingCa, trusted });
  }
  expect((await readdir(directory)).sort()).toEqual(['ca.crt', 'ca.key']);
});

test('a crash while the old CA is being retired leaves the new one', async () => {
  const trust = await open();
  await trust.learn(next);
  await trust.enter('ending');
  // The power failed after the first file was replaced.
  await writeFile(join(directory, 'rotation'), 'ended');
  await cp(join(directory, 'next-ca.key'), join(directory, 'ca.key'));
  expect(namesOf(await open())).toEqual({ signs: 'next', servingCa: 'next', trusted: ['next'] });
  expect((await readdir(directory)).sort()).toEqual(['ca.crt', 'ca.key']);
});
