import { describe, expect, test } from 'vitest';
import { digest, formsIn, imageForms, otherDigest } from '../../../test/support/image-forms.ts';
import { isSharedImage } from '../src/core/v1/namespace-images.ts';
import { deployedDigests } from '../src/entry/stack.ts';
import { imageOrigins, missingSharedImage } from '../src/images/image-availability.ts';
import {
  formatImage,
  imageNamespace,
  imageOrigin,
  imageTag,
  isImageReference,
  isNamespaceImage,
  isSameImage,
  type Node,
  namespaceImage,
  type Pod,
  parseImage,
  runningDigests,
  shortImageName,
  withPinnedImages,
} from '../src/index.ts';

const others = ['localhost', 'localhost:5000', '127.0.0.1:5000', '[::1]', '[fd00::]:443', 'Registry'];

describe.each([...imageForms, ...others.flatMap((registry) => formsIn(registry, 'a/b/web'))])('$image', (form) => {
  const { image, name, registry, repository, tag } = form;
  const isPinned = form.digest !== undefined;
  const pod = {
    metadata: {},
    spec: { containers: [{ name: 'web', image }] },
    status: { containerStatuses: [{ name: 'web', imageID: `${name}@${otherDigest}` }] },
  } as unknown as Pod;

  test('is split, joined and shortened as in Docker', () => {
    expect(parseImage(image)).toEqual({ registry, repository, tag, digest: form.digest });
    expect([formatImage(parseImage(image)), isImageReference(image)]).toEqual([image, true]);
    expect(imageTag(image)).toBe(tag ?? (isPinned ? undefined : 'latest'));
    expect(shortImageName(image)).toBe(isPinned ? `${name}@${digest}` : `${name}:${tag ?? 'latest'}`);
  });

  test('has a valid name in a namespace, and can be loaded only with a tag', () => {
    const loaded = namespaceImage('shop', image);
    expect([isNamespaceImage('shop', loaded), imageNamespace(loaded)]).toEqual([true, 'shop']);
    expect(loaded.endsWith(`/${repository}:${tag ?? 'latest'}`)).toBe(true);
    expect(namespaceImage('copy', loaded)).toBe(loaded.replace('shop', 'copy'));
    expect(isSharedImage(image)).toBe(tag !== undefined && !isPinned);
  });

  test('is pinned to the digest that runs, unless it has one', () => {
    const [container] = withPinnedImages(pod.spec, runningDigests(pod)).containers;
    expect(container?.image).toBe(isPinned ? image : `${image}@${otherDigest}`);
    const annotations = { 'berth.dev/image-id': `${name}:9@${digest},${image}@${otherDigest},${digest}` };
    expect(deployedDigests({ annotations }, image)).toEqual(isPinned ? [] : [otherDigest]);
  });

  test('is missing on a node only if no registry is known for it', () => {
    const missing = (...names: string[]) => {
      const origins = imageOrigins([{ status: { images: [{ names }] } } as unknown as Node]);
      return missingSharedImage(pod, {}, { origins, records: [] });
    };
    const node = { status: { images: [{ names: [isPinned ? image : shortImageName(image)] }] } } as unknown as Node;
    const neverPulled = { ...pod, spec: { containers: [{ name: 'web', image, imagePullPolicy: 'Never' }] } };
    expect(missingSharedImage(neverPulled, node, { origins: imageOrigins([node]), records: [] })).toBeUndefined();
    const tagged = `${name}:${tag ?? 'latest'}`;
    expect([missing(tagged, `${name}@${digest}`), missing(tagged)]).toEqual([undefined, isPinned ? undefined : image]);
  });
});

test.each(['', ':', '@', 'web:', 'web@', '/web', 'a:1/', 'a@b@c', 'a:1:2', '$(IMAGE)'])(
  'the invalid name %j is not changed by splitting and joining',
  (text) => expect(formatImage(parseImage(text))).toBe(text),
);

test.each([
  ['web', 'docker.io/library/web:latest', true],
  ['library/web:1', 'index.docker.io/web:1', true],
  [`web:1@${digest}`, `docker.io/library/web@${digest}`, true],
  [`web:1@${digest}`, 'web:1', false],
  ['docker.io/library/team/web', 'team/web', false],
  ['registry.example/library/web', 'registry.example/web', false],
  ['localhost:5000', 'localhost:5000/latest', false],
])('%s and %s name the same image: %s', (one, other, isSame) => {
  expect(isSameImage(one, other)).toBe(isSame);
});

test.each([
  ['built in the older store', ['team/web:1'], 'local'],
  ['pulled into the older store', ['team/web:1', `team/web@${otherDigest}`], 'registry'],
  ['pulled under another name', ['team/web:1', `base@${otherDigest}`], 'local'],
  ['in the containerd store', ['team/web:1', `team/web@${digest}`], 'unknown'],
])('the origin of an image that is %s', (_, names, origin) => {
  expect(imageOrigin({ id: digest, names }, 'docker.io/team/web:1')).toBe(origin);
});
