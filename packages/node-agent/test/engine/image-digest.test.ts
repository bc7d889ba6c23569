import { expect, test } from 'vitest';
import { digest, imageForms } from '../../../../test/support/image-forms.ts';
import type { ContainerRecord } from '../../src/engine/container-record.ts';
import { registryDigest } from '../../src/engine/image-digest.ts';
import { aPod, FakeNode } from '../support/fake-node.ts';

const [one, two] = ['1', '2'].map((digit) => `sha256:${digit.repeat(64)}`);

test.each([
  [
    'registry.example:5000/web:1',
    [`mirror.example/web@${one}`, `registry.example:5000/web@${two}`],
    `registry.example:5000/web@${two}`,
  ],
  ['registry.example/library/web', [`other@${one}`, `web@${two}`], `web@${two}`],
  [`web:1@${two}`, [`web@${one}`, `web@${two}`], `web@${two}`],
  ['renamed:1', ['renamed:1', `web@${one}`], `web@${one}`],
  ['built-here:1', ['built-here:1'], undefined],
])('the registry digest of %s among %j', (reference, names, wanted) => {
  expect(registryDigest(reference, names)).toBe(wanted);
});

test('imageID is the registry digest, and pinning a digest restarts a container only if it differs', async () => {
  await using node = new FakeNode({ images: { sandbox: {}, web: {}, [`web@${two}`]: {} } });
  const inspect = node.engine.inspect.bind(node.engine);
  node.engine.inspect = async (id): Promise<ContainerRecord> => ({ ...(await inspect(id)), imageDigest: `web@${one}` });
  const pod = await node.run(aPod());
  const status = async (image: string) => {
    node.podManager.assign(aPod({ containers: [{ name: 'web', image }] }));
    await node.world.advance(10);
    return node.status(pod.metadata.name ?? '').containerStatuses?.[0];
  };
  expect(await status('web')).toMatchObject({ imageID: `web@${one}`, restartCount: 0 });
  expect(await status(`web@${one}`)).toMatchObject({ restartCount: 0, state: { running: {} } });
  expect(await status(`web@${two}`)).toMatchObject({ restartCount: 1 });
});

test('in the containerd store, pinning the ID that a container runs does not restart it', async () => {
  await using node = new FakeNode();
  await node.run(aPod());
  const [{ imageID } = {}] = node.status('web-1').containerStatuses ?? [];
  node.podManager.assign(aPod({ containers: [{ name: 'web', image: `web@${imageID}` }] }));
  await node.world.advance(10);
  expect(node.status('web-1').containerStatuses).toMatchObject([{ restartCount: 0, state: { running: {} } }]);
});

test.each(imageForms)('a container of $image reports the digest of its own repository', ({ image, name }) => {
  expect(registryDigest(image, [`mirror.example/web@${digest}`, `${name}@${digest}`])).toBe(`${name}@${digest}`);
});
