import { expect, test } from 'vitest';
import type { ExtensionApi } from '../../src/aggregation/extension-apis.ts';
import { withExtensionDiscovery } from '../../src/aggregation/extension-discovery.ts';

test('metrics, which an adapter lists as sub-resources of nothing, stand below a resource without a kind', () => {
  const resources = ['pods/requests', 'pods/errors'].map((name) => ({
    name,
    namespaced: true,
    kind: 'MetricValueList',
    verbs: ['get'],
  }));
  const api = { group: 'custom.metrics.k8s.io', version: 'v1beta2', resources } as unknown as ExtensionApi;
  expect(withExtensionDiscovery([], [api])[0]?.versions).toMatchObject([
    {
      resources: [
        {
          resource: 'pods',
          scope: 'Namespaced',
          responseKind: { group: '', version: '', kind: '' },
          subresources: [{ subresource: 'requests' }, { subresource: 'errors' }],
        },
      ],
    },
  ]);
});
