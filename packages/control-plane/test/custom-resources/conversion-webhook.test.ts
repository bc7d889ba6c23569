import type { ApiObject } from '@berth/api';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { draftOf } from '../../../../test/support/api/definitions.ts';
import { conversionWebhook } from '../../src/custom-resources/conversion-webhook.ts';
import { NodeStreams } from '../../src/streams/node-streams.ts';
import { networkOutbound } from '../../src/webhooks/network-outbound.ts';
import type { WebhookDependencies } from '../../src/webhooks/webhook-client.ts';
import { WebhookServer } from '../admission/webhook-server.ts';

const thing = (version: string, name: string, metadata: object = {}): ApiObject => ({
  apiVersion: `example.com/${version}`,
  kind: 'Thing',
  metadata: { name, ...metadata },
});

/** Converts the things `a` and `b` to v2 with a webhook that gives this response. */
async function converted(convertedObjects: readonly object[], result: object = { status: 'Success' }) {
  await using server = await WebhookServer.open(() => ({ convertedObjects, result }));
  const webhook = { clientConfig: server.client, conversionReviewVersions: ['v1'] };
  const definition = draftOf({
    metadata: { name: 'things.example.com' },
    spec: {
      group: 'example.com',
      scope: 'Cluster',
      names: { plural: 'things', kind: 'Thing' },
      versions: [{ name: 'v1', served: true, storage: true }],
      conversion: { strategy: 'Webhook', webhook },
    },
  });
  const ask = conversionWebhook(
    { world: realWorld, outbound: networkOutbound(new NodeStreams().open) } as WebhookDependencies,
    definition,
  );
  return await ask?.([thing('v1', 'a', { uid: '1' }), thing('v1', 'b', { uid: '2' })], 'example.com/v2');
}

test('a webhook can change fields, labels and annotations, but not the identity of an object', async () => {
  const labels = { converted: 'yes' };
  expect(await converted([thing('v2', 'a', { labels }), { ...thing('v2', 'b', { uid: '9' }), size: 2 }])).toEqual([
    thing('v2', 'a', { uid: '1', labels }),
    { ...thing('v2', 'b', { uid: '2' }), size: 2 },
  ]);
});

test.each([
  ['expected 2 converted objects, got 1', [thing('v2', 'a')], undefined],
  ['expected an object of example.com/v2, got example.com/v1 Thing', [thing('v2', 'a'), thing('v1', 'b')], undefined],
  ['no such size', [], { status: 'Failure', message: 'no such size' }],
])('a conversion fails with: %s', async (why, objects, result) => {
  await expect(converted(objects, result)).rejects.toThrow(`conversion webhook for things.example.com failed: ${why}`);
});
