import { resources } from '@berth/api';
import { expect, test } from 'vitest';
import { lostFeatures, type View } from '../src/index.ts';

test.each<[object, string, boolean]>([
  [{ importedClaim: 'data' }, '0.6.0', true],
  [{ importedClaim: 'data' }, '0.7.0', false],
  [{ importedClaim: 'data', phase: 'Succeeded' }, '0.6.0', false],
  [{}, '0.6.0', false],
])('a release with the status %j stops with the version %s: %s', (status, version, isNamed) => {
  const release = { metadata: { namespace: 'shop', name: 'import' }, spec: {}, status };
  const view = {
    of: (resource: unknown) => ({ list: () => (resource === resources.stackReleases.resource ? [release] : []) }),
  } as unknown as View;
  expect(lostFeatures(view, version)).toEqual(isNamed ? [['importReleases', ['StackRelease shop/import']]] : []);
});

test('a pod whose health check has a private value stops with 0.6.0', () => {
  const podWith = (name: string, word: string) => ({
    metadata: { name },
    spec: { containers: [{ envFrom: [], args: ['$(BERTH_VALUE_1)'], readinessProbe: { exec: { command: [word] } } }] },
  });
  const pods = [podWith('private', '$(BERTH_VALUE_1)'), podWith('open', 'true')];
  const view = { of: (resource: unknown) => ({ list: () => (resource === resources.pods.resource ? pods : []) }) };
  expect(lostFeatures(view as never, '0.6.0')).toEqual([['privateValues', ['Pod private']]]);
});
