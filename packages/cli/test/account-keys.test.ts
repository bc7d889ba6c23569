import { expect, test } from 'vitest';
import { accountOf, authorizedKey, keysToCopy } from '../src/remote/account-keys.ts';

const line = (user: string, key: string, forward = '127.0.0.1:6443'): string =>
  `${accountOf(user)} ${authorizedKey(forward, `ssh-ed25519 ${key}`)}`;
const valid = (name: string) => ({ name, state: 'valid' });

test('a user gets the keys of the own account on all servers, each once', () => {
  const lines = [line('ci', 'A'), line('jane', 'B'), line('ci', 'A', '10.0.0.2:6443'), line('ci', 'C')];
  expect(keysToCopy(lines, ['ci', 'jane', 'without-account'].map(valid))).toEqual([
    { user: 'ci', keys: ['ssh-ed25519 A', 'ssh-ed25519 C'] },
    { user: 'jane', keys: ['ssh-ed25519 B'] },
  ]);
});

test('no key of a revoked, expired or unknown user is copied', () => {
  const users = ['revoked', 'expired'].map((name) => ({ name, state: name }));
  expect(keysToCopy([line('revoked', 'A'), line('expired', 'B'), line('unknown', 'C')], users)).toEqual([]);
});

test('a line that Berth has not written is not copied', () => {
  const lines = [`${accountOf('ci')} ssh-ed25519 A`, `${line('ci', 'B')} comment`, `# ${line('ci', 'C')}`, ''];
  expect(keysToCopy(lines, [valid('ci')])).toEqual([]);
});
