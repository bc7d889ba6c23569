import { expect, test } from 'vitest';
import { imageForms } from '../../../../test/support/image-forms.ts';
import { credentialsIn } from '../../src/image/registry-credentials.ts';

const secret = (config: object) => ({ '.dockerconfigjson': btoa(JSON.stringify(config)) });
const login = (address: string, username = address) => secret({ auths: { [address]: { username, password: 'p' } } });
const users = (image: string, ...secrets: Record<string, string>[]) =>
  credentialsIn(secrets, image, 'index.docker.io').map(({ username }) => username);

test.each([
  ['images.*', 'images.test/web', true],
  ['images.*', 'images.test:5000/web', false],
  ['*.test:5000', 'images.test:5000/web', true],
  ['images.test/team', 'images.test/team-b/web', true],
  ['images.test/team/', 'images.test/team-b/web', false],
  ['https://images.test/v2/team/', 'images.test/team/web', true],
  ['docker.io/library', 'nginx:1', true],
  ['docker.io/library', 'team/web', false],
  ['docker.io/nginx', 'nginx:1', true],
  ['images.test/web:1', 'images.test/web:1', true],
  ['images.test/web:1', 'images.test/web:2', false],
  ['https://images.test//', 'images.test/web', true],
  ['images.test//team', 'images.test/team/web', true],
  ['docker.io', 'Images/web', false],
])('the address %s applies to the image %s: %s', (address, image, applies) => {
  expect(users(image, login(address))).toEqual(applies ? [address] : []);
});

test('the most specific address of all secrets comes first, and equal ones keep their order', () => {
  const secrets = [login('*.test/team'), login('a.test', 'first'), login('a.test', 'second'), login('a.test/team')];
  expect(users('a.test/team/web', ...secrets)).toEqual(['a.test/team', 'first', 'second', '*.test/team']);
});

test.each([
  [{ auth: btoa('new:p'), username: 'old', password: 'p' }, ['new', 'old']],
  [{ auth: btoa('new:p'), username: '', password: '' }, ['new']],
  [{ Username: 'ada', Password: 'p' }, ['ada']],
  [{ password: 'token' }, ['']],
  [{ auth: 1 }, []],
  [null, []],
])('the entry %j has the users %j', (entry, expected) => {
  expect(users('a.test/web', secret({ Auths: { 'a.test': entry } }))).toEqual(expected);
});

test.each(imageForms)('$image gets the logins of its registry and its repository', (form) => {
  const { image, registry = 'docker.io', repository } = form;
  const own = [`${registry}/${form.registry ? '' : 'library/'}${repository}/`, registry];
  const addresses = [...own, 'registry.example', `${registry}/other`];
  expect(users(image, ...addresses.map((address) => login(address)))).toEqual(own);
});
