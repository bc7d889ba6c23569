import { expect, test } from 'vitest';
import { inspectImages } from '../src/planning/image-inspection.ts';

const [running, named] = ['a', 'b'].map((digit) => `sha256:${digit.repeat(64)}`);

/** The stack runs one image of `db:1`, and the node's tag names another. */
async function plannedImage(service: string, pull: string, isPassed: boolean) {
  const metadata = { annotations: { 'berth.dev/image-id': `db:1@${running}` } };
  const workload = { kind: 'Deployment', metadata: { name: 'db' }, spec: { template: { metadata } } };
  const inspectImage = async (_node: string, { name }: { name: string }) =>
    name === 'db:1'
      ? { id: named, digests: [named], volumes: ['/named'], isPassed }
      : { id: running, digests: [running], volumes: ['/running'] };
  const { digests, images } = await inspectImages(
    { inspectImage } as never,
    {
      services: [{ workload: { metadata: { name: service } }, images: [{ container: service, name: 'db:1', pull }] }],
      live: new Map([['db', { workload, allPods: [] }]]),
      ...{ nodes: [{ name: 'n1', ready: true }], references: new Map(), pullSecrets: [], pullTimeoutMs: 1 },
    } as never,
  );
  return [digests.get(service)?.get('db:1'), images.get('db:1')?.volumes];
}

test.each(['db', 'new'])("the service %s gets its stack's image if no user has moved the tag", async (service) => {
  expect(await plannedImage(service, 'missing', true)).toEqual([[running], ['/running']]);
});

test("a user's pull and `pull_policy: always` give a service the image of the tag", async () => {
  expect(await plannedImage('db', 'missing', false)).toEqual([[named], ['/named']]);
  expect(await plannedImage('db', 'always', true)).toEqual([[named], ['/named']]);
});
