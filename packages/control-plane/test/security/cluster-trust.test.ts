import { cp, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { realWorld } from '@berth/world';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { type CertificateAuthority, createCertificateAuthority } from '../../src/security/certificate-authority.ts';
import { ClusterTrust } from '../../src/security/cluster-trust.ts';

let folder: string;
let former: CertificateAuthority;
let next: CertificateAuthority;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'berth-trust-'));
  [former, next] = await Promise.all([createCertificateAuthority(realWorld), createCertificateAuthority(realWorld)]);
  await writeFile(join(folder, 'ca.crt'), former.certificate);
  await writeFile(join(folder, 'ca.key'), former.privateKey);
});
afterEach(() => rm(folder, { recursive: true }));

const open = (): Promise<ClusterTrust> => ClusterTrust.open(realWorld, folder, former);
const namesOf = (trust: ClusterTrust) => {
  const name = ({ hash }: CertificateAuthority): string => (hash === former.hash ? 'former' : 'next');
  const trusted = [former, next].filter(({ certificate }) => trust.vouchesFor(certificate)).map(name);
  return { signs: name(trust.issuer), shown: name(trust.shown), trusted };
};

test('the signing CA, the serving CA and the trusted CAs in each phase, also after a restart', async () => {
  const both = ['former', 'next'];
  expect(namesOf(await open())).toEqual({ signs: 'former', shown: 'former', trusted: ['former'] });
  await (await open()).learn(next);
  expect(namesOf(await open())).toEqual({ signs: 'former', shown: 'former', trusted: ['former'] });
  for (const [phase, signs, shown, trusted] of [
    ['spreading', 'former', 'former', both],
    ['overlapping', 'next', 'former', both],
    ['ending', 'next', 'next', both],
    ['ended', 'next', 'next', ['next']],
  ] as const) {
    const trust = await open();
    await trust.enter(phase);
    expect(namesOf(trust), phase).toEqual({ signs, shown, trusted });
    if (phase !== 'ended') expect(namesOf(await open()), `${phase}, started again`).toEqual({ signs, shown, trusted });
  }
  expect((await readdir(folder)).sort()).toEqual(['ca.crt', 'ca.key']);
});

test('a crash while the old CA is being retired leaves the new one', async () => {
  const trust = await open();
  await trust.learn(next);
  await trust.enter('ending');
  // The power failed after the first file was replaced.
  await writeFile(join(folder, 'rotation'), 'ended');
  await cp(join(folder, 'next-ca.key'), join(folder, 'ca.key'));
  expect(namesOf(await open())).toEqual({ signs: 'next', shown: 'next', trusted: ['next'] });
  expect((await readdir(folder)).sort()).toEqual(['ca.crt', 'ca.key']);
});
