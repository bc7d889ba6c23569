import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { type ApiClient, ApiFailure } from '../../src/client/api-client.ts';
import { NamespaceImages } from '../../src/image/node-images.ts';

/** The images of `shop` on a server that gives these statuses to requests for the namespace and for the cluster. */
function imagesWith(codes: { readonly namespace: number; readonly cluster: number }) {
  const paths: string[] = [];
  const respond = async ({ path }: { path: string }) => {
    const scope = path.includes('/namespaces/') ? 'namespace' : 'cluster';
    if (codes[scope] !== 200) throw new ApiFailure(codes[scope], '', `${scope} ${codes[scope]}`);
    paths.push(path);
    return { items: [] };
  };
  return { paths, images: new NamespaceImages({ json: respond, text: respond } as unknown as ApiClient, 'shop') };
}

test.each([404, 403])('after a %i of 0647f38, an administrator loads images through the node', async (namespace) => {
  const { images, paths } = imagesWith({ namespace, cluster: 200 });
  expect(await images.nodes()).toEqual([]);
  expect(await images.list('a')).toBeUndefined();
  await images.load('a', 'web', Readable.from([]), 'image');
  expect(paths).toEqual(['/api/v1/nodes', '/api/v1/nodes/a/proxy/images', '/api/v1/nodes/a/proxy/images']);
});

test.each([
  [500, 200, 'namespace 500', 'namespace 500'],
  [403, 403, 'namespace 403', 'namespace 403'],
  [403, 500, 'cluster 500', 'cluster 500'],
  [404, 403, 'cluster 403', 'the agent of a or the server is too old'],
])(
  'with %i for the namespace and %i for the cluster, the error is the cause',
  async (namespace, cluster, nodes, list) => {
    const { images } = imagesWith({ namespace, cluster });
    await expect(images.nodes()).rejects.toThrow(nodes);
    await expect(images.list('a')).rejects.toThrow(list);
  },
);
