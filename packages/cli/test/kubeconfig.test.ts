import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { loadKubeconfig } from '../src/client/kubeconfig.ts';

let directory: string;
beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'kubeconfig-'));
  writeFileSync(join(directory, 'beside.pem'), 'in a file');
});
afterAll(() => rmSync(directory, { recursive: true }));

/** Of two contexts the second is the current one; its cluster and its user both get these fields. */
function load(fields: object, context?: string) {
  const config = {
    'current-context': 'b',
    contexts: [
      { name: 'a', context: { cluster: 'a', user: 'a', namespace: 'shop' } },
      { name: 'b', context: { cluster: 'b', user: 'b' } },
    ],
    clusters: [
      { name: 'a', cluster: { server: 'https://a.example/' } },
      { name: 'b', cluster: { server: 'https://b.example', ...fields } },
    ],
    users: [
      { name: 'a', user: { token: 'of a' } },
      { name: 'b', user: fields },
    ],
  };
  writeFileSync(join(directory, 'config'), JSON.stringify(config));
  return loadKubeconfig(join(directory, 'config'), context);
}

test('the current context is used unless another is given', () => {
  expect(load({})).toEqual({ server: 'https://b.example', namespace: 'default' });
  expect(load({}, 'a')).toEqual({ server: 'https://a.example', namespace: 'shop', token: 'of a' });
  expect(() => load({}, 'c')).toThrow('context "c" not found');
});

test.each([
  ['certificate-authority', 'ca'],
  ['client-certificate', 'clientCertificate'],
  ['client-key', 'clientKey'],
] as const)('%s is read inline, or from a file relative to the kubeconfig', (name, field) => {
  expect(load({ [name]: 'beside.pem' })[field]).toBe('in a file');
  expect(load({ [name]: join(directory, 'beside.pem') })[field]).toBe('in a file');
  expect(load({ [name]: 'beside.pem', [`${name}-data`]: btoa('inline') })[field]).toBe('inline');
});

test.each(['exec', 'auth-provider'])(
  'a user that requires %s causes an error instead of an anonymous request',
  (plugin) => {
    expect(() => load({ [plugin]: {} })).toThrow('requires an authentication plugin');
  },
);
