import { expect, test } from 'vitest';
import type { ExtensionApi } from '../../src/aggregation/extension-apis.ts';
import { withExtensionDiscovery } from '../../src/aggregation/extension-discovery.ts';

test('metrics that an adapter lists as subresources without a parent get a parent with an empty kind', () => {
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
