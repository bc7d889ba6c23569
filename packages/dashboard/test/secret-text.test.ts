import { type ManifestObject, parseManifests } from '@berth/client';
import { expect, test } from 'vitest';
import { editorText, withHiddenValues } from '../src/page/model/editable-object.ts';
import { comparedYaml } from '../src/page/model/object-yaml.ts';

const data = { key: '//79', password: btoa('old') };
const secret: ManifestObject = { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'login' }, data };

function edited(showSecrets: boolean, old: string | RegExp, typed: string): ReturnType<typeof withHiddenValues> {
  const [manifest] = parseManifests('', editorText(secret, secret, { showSecrets }).replace(old, typed));
  return withHiddenValues(manifest?.object ?? expect.unreachable(), secret);
}

test.each(['Summer2027ab', '9f86d081884c7d659a2feaa0c55ad015', 'new-pass!'])('%s is stored as it is typed', (value) => {
  for (const showSecrets of [false, true])
    for (const key of ['key', 'password']) {
      const { errors, object } = edited(showSecrets, new RegExp(` ${key}: .*`), ` ${key}: ${value}`);
      expect([errors, object['data']]).toEqual([[], { ...data, [key]: btoa(value) }]);
      expect(comparedYaml(secret, object, { showSecrets: true }).after).toContain(`${key}: ${value}`);
    }
});

test.each([
  ['stringData:', 'data:', 'write the values as plain text below stringData'],
  ['password: (hidden)', 'password: 1234', 'put it in quotes'],
  ['password:', 'renamed:', 'the key renamed has no stored value'],
])('replacing "%s" with "%s" is an error', (old, typed, message) => {
  expect(edited(false, old, typed).errors).toMatchObject([{ message: expect.stringContaining(message) }]);
});
