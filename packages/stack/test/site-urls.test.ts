import type { Ingress, JsonClient } from '@berth/api';
import { expect, test } from 'vitest';
import { siteUrls } from '../src/cluster/site-urls.ts';

const host = 'shop.test';
const paths = [{ path: '/', pathType: 'Prefix', backend: {} }];
const withTls = { tls: [{ hosts: [host], secretName: 'shop-tls' }] };

test.each([
  ['never', [], withTls, { text: 'http://shop.test/', httpsFault: 'HTTPS is not set up in this cluster' }],
  ['onRequest', ['other-tls'], withTls, { text: 'http://shop.test/', httpsFault: 'it has no certificate yet' }],
  ['onRequest', ['shop-tls'], withTls, { text: 'https://shop.test/' }],
  ['always', [], withTls, { text: 'https://shop.test/' }],
  ['onRequest', [], {}, { text: 'http://shop.test/' }],
])('with the offer %s and the certificates %j, the route %j has the URL %j', async (https, secrets, more, url) => {
  const client = { json: async () => ({ https, items: secrets.map((secret) => ({ secret })) }) } as JsonClient;
  const ingress = { metadata: {}, spec: { rules: [{ host, http: { paths } }], ...more } } as unknown as Ingress;
  expect(await siteUrls({ client, namespace: 'shop' }, [ingress])).toEqual([{ ...url, isPattern: false }]);
});
