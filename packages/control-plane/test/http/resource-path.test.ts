import { expect, test } from 'vitest';
import { requestTarget } from '../../src/http/request-target.ts';
import { parseResourcePath } from '../../src/http/resource-path.ts';

test.each([
  ['/api/v1/pods', { group: '', version: 'v1', plural: 'pods' }],
  ['/api/v1/nodes/n1', { group: '', version: 'v1', plural: 'nodes', name: 'n1' }],
  ['/api/v1/nodes/n1/status', { group: '', version: 'v1', plural: 'nodes', name: 'n1', subresource: 'status' }],
  ['/api/v1/namespaces', { group: '', version: 'v1', plural: 'namespaces' }],
  ['/api/v1/namespaces/default', { group: '', version: 'v1', plural: 'namespaces', name: 'default' }],
  [
    '/api/v1/namespaces/default/finalize',
    { group: '', version: 'v1', plural: 'namespaces', name: 'default', subresource: 'finalize' },
  ],
  ['/api/v1/namespaces/default/pods', { group: '', version: 'v1', plural: 'pods', namespace: 'default' }],
  ['/api/v1/namespaces/default/pods/', { group: '', version: 'v1', plural: 'pods', namespace: 'default' }],
  [
    '/api/v1/namespaces/default/pods/web/log',
    { group: '', version: 'v1', plural: 'pods', namespace: 'default', name: 'web', subresource: 'log' },
  ],
  [
    '/apis/apps/v1/namespaces/x/deployments/web',
    { group: 'apps', version: 'v1', plural: 'deployments', namespace: 'x', name: 'web' },
  ],
  ['/apis/apps/v1/deployments', { group: 'apps', version: 'v1', plural: 'deployments' }],
  [
    '/api/v1/namespaces/default/pods/a%2Fb',
    { group: '', version: 'v1', plural: 'pods', namespace: 'default', name: 'a/b' },
  ],
])('%s', (path, wanted) => {
  expect(parseResourcePath(path)).toEqual(wanted);
});

test.each([
  '/',
  '/api',
  '/api/v1',
  '/apis/apps/v1',
  '/metrics',
  '/api/v1//pods',
  '/api/v1/namespaces/a/pods/b/c/d',
  '/api/v1/pods/%zz',
])('%s names no resource', (path) => {
  expect(parseResourcePath(path)).toBeUndefined();
});

const keywords = ['proxy', 'watch', 'namespaces', 'status', 'finalize', 'exec', 'log', 'scale', 'api', 'apis', 'v1'];

test.each(keywords)('%s is a valid name of a namespace and of an object', (name) => {
  for (const [root, group] of [
    ['/api/v1', ''],
    ['/apis/apps/v1', 'apps'],
  ]) {
    const kind = { group, version: 'v1', plural: 'things' };
    for (const [scope, collection] of [
      ['things', kind],
      [`namespaces/${name}/things`, { ...kind, namespace: name }],
    ] as const) {
      const parsed = (rest: string) => parseResourcePath(`${root}/${rest}`);
      expect(parsed(scope)).toEqual(collection);
      expect(parsed(`${scope}/${name}`)).toEqual({ ...collection, name });
      expect(parsed(`${scope}/${name}/status`)).toEqual({ ...collection, name, subresource: 'status' });
      expect(parsed(`${scope}/${name}/proxy/a//%zz`)).toEqual({ ...collection, name, subresource: 'proxy' });
      expect(parsed(`${scope}/${name}/status/a`)).toBeUndefined();
      expect(parsed(`watch/${scope}`)).toEqual({ ...collection, watched: {} });
      expect(parsed(`watch/${scope}/${name}`)).toEqual({ ...collection, watched: { name } });
    }
  }
});

test('only an aggregated API has segments after any subresource', () => {
  const path = '/apis/a.test/v1/namespaces/proxy/things/one/files/a//b';
  expect(parseResourcePath(path)).toBeUndefined();
  expect(parseResourcePath(path, () => true)).toMatchObject({ namespace: 'proxy', name: 'one', subresource: 'files' });
});

test.each([
  ['GET', '/api/v1/pods', {}, 'list', 'readOnly'],
  ['GET', '/api/v1/pods', { watch: 'true' }, 'watch', 'longRunning'],
  ['GET', '/api/v1/pods', { watch: '0' }, 'list', 'readOnly'],
  ['GET', '/api/v1/namespaces/a/pods/b', { watch: 'true' }, 'get', 'readOnly'],
  ['GET', '/api/v1/namespaces/a/pods/b/log', {}, 'get', 'longRunning'],
  ['POST', '/api/v1/namespaces/a/pods', {}, 'create', 'mutating'],
  ['POST', '/api/v1/namespaces/a/pods/b/binding', {}, 'create', 'mutating'],
  ['PUT', '/api/v1/namespaces/a/pods/b', {}, 'update', 'mutating'],
  ['PATCH', '/api/v1/namespaces/a/pods/b/status', {}, 'patch', 'mutating'],
  ['DELETE', '/api/v1/namespaces/a/pods/b', {}, 'delete', 'mutating'],
  ['DELETE', '/api/v1/namespaces/a/pods', {}, 'deletecollection', 'mutating'],
  ['POST', '/berth/v1/tokens', {}, 'post', 'mutating'],
] as const)('%s %s %o is the verb %s', (method, path, query, verb, kind) => {
  const target = requestTarget(method, path, query, { isServed: () => true, isAggregated: () => false });
  expect([target.attributes.verb, target.kind]).toEqual([verb, kind]);
});
