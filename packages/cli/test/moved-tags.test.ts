import type { BackupContents } from '@berth/api/backup';
import { expect, test } from 'vitest';
import { digest, imageForms, otherDigest } from '../../../test/support/image-forms.ts';
import { movedTags, withImages } from '../src/backup/moved-tags.ts';
import type { ApiClient } from '../src/client/api-client.ts';

test.each(imageForms)('a restore gives $image the saved digest if its tag has moved', async (form) => {
  const specOf = (image: string) => ({ containers: [{ name: 'web', image }] });
  const pod = (image: string, own: string) => ({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { uid: 'pod' },
    spec: specOf(image),
    status: { containerStatuses: [{ name: 'web', imageID: `${form.name}@${own}` }] },
  });
  const spec = { template: { spec: specOf(form.image) } };
  const deployment = { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { uid: 'web' }, spec };
  const contents = { objects: [deployment, pod(form.image, digest)] } as unknown as BackupContents;
  const restored = async (present: object) => {
    const json = async ({ path }: { readonly path: string }) => ({ items: path.endsWith('/pods') ? [present] : [] });
    return withImages(contents, await movedTags({ json } as unknown as ApiClient, 'shop', contents)).objects[0];
  };
  const pinned = { spec: { template: { spec: specOf(`${form.unpinned}@${digest}`) } } };
  expect(await restored(pod(form.image, digest))).toEqual(deployment);
  expect(await restored(pod(form.unpinned, otherDigest))).toMatchObject(pinned);
  expect(await restored(pod(`${form.unpinned}@${otherDigest}`, otherDigest))).toMatchObject(pinned);
});
