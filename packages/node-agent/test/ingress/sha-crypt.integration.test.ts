import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { shaCrypt } from '@berth/world';
import { encrypt } from 'unixcrypt';
import { expect, test } from 'vitest';

/** From `openssl passwd -5 -salt 'rounds=1000$pepper' PASSWORD`, and `-6`, for passwords that repeat `a`. */
const known: readonly (readonly [number, string])[] = [
  [1, '$5$rounds=1000$pepper$0mqfRj0VJ.aQOKauOitHT.afd7KtuKslngyh5OJd0r9'],
  [32, '$5$rounds=1000$pepper$iyQksASkMzkCN6A9XC.RVgg3Q2FKxobjfSL7adANpI7'],
  [33, '$5$rounds=1000$pepper$CzGNoj9hbKq.4GTkd25hh4L3XmB7Ek88YXV9TqCz.GD'],
  [64, '$5$rounds=1000$pepper$Egvp6gUpbbpZEfJc1lT98OVvcjNrkXlBEQ03fhJaK47'],
  [63, '$6$rounds=1000$pepper$ssJ7YfN0v.DEcit6BOVZJNbohilwMMTX.fcSfjc1CsTS4LtO6RQu9DMVih75D0xIRTyUJpqXthd.0EkX3eJ/X.'],
  [64, '$6$rounds=1000$pepper$6YkOK.WkUoboz7cTBpgj1VYy0vMk7koSWTt8BYj8H8V5Nqt85Na2HO/6vVqtUOsXFvlhsgolRsdeWTJ/jrTn60'],
  [128, '$6$rounds=1000$pepper$2yAZ1rHwalbq.6RVyqDhE5mKUfOFv69zcJIxHGrXeMHZN9QhEwvD7427EgHhoanmEHg2Ano086aKsRKbBgKON1'],
  [255, '$6$rounds=1000$pepper$O2MsAr3W.RkpL3TepwrNv/XL5sPOpmYB17FWnJ54G6gRL36S3p14uf.eQFIYAOYxcFS0uG.ZKl7Ga4qm9iabD1'],
];

/** From `unixcrypt` 3.0.4, with which Berth 0.5.0 has deployed. */
const deployed: typeof known = [
  [64, '$6$pepper$tw8xmX1ruW/8ihWUht2x37R0MK1NUDoJqMQiVtNc00o5kDU3ZQnIMuRQqegDAIrQpu9wV9T7.e/5hSctK.Fd7/'],
  [128, '$6$pepper$eR4/L96YJd4l8gXB5NNiFvscr2vuFeVPDo9dy7V5SERiXPmfqq6R6tUL6Aysw3nv6L8vhn2Ut3oK8EfXmKm.T1'],
];

test('the agent accepts the hashes of OpenSSL, and those that earlier deploys have stored', async () => {
  await using worker = new Worker(new URL('../../src/ingress/password-worker.ts', import.meta.url));
  const accepts = async (hash: string, password: string): Promise<boolean> => {
    worker.postMessage({ hash, passwordHex: Buffer.from(password).toString('hex') });
    return (await once(worker, 'message'))[0];
  };
  for (const [length, hash] of [...known, ...deployed]) {
    const [right, wrong] = ['a'.repeat(length), `${'a'.repeat(length - 1)}b`];
    expect([await accepts(hash, right), await accepts(hash, wrong)], hash).toEqual([true, false]);
  }
});

test('the library gives the same hashes, so a stack that 0.6.0 has deployed stays unchanged', () => {
  for (const password of ['ä', 'x'.repeat(31), 'x'.repeat(64), 'ö'.repeat(50), 'ö'.repeat(64)])
    for (const settings of ['$5$s', '$6$0123456789abcdef'])
      expect(shaCrypt(Buffer.from(password), settings)).toBe(encrypt(password, settings));
});
