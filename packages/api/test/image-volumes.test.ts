import { resources } from '@berth/api';
import { expect, test } from 'vitest';
import { createdObject, createErrors } from '../../../test/support/api/created-object.ts';

test.each([
  [{ reference: 'models:1' }, 'IfNotPresent'],
  [{ reference: 'models' }, 'Always'],
  [{ reference: 'models', pullPolicy: 'Never' }, 'Never'],
])('the image volume %j has the pull policy %s', (image, pullPolicy) => {
  const spec = { containers: [{ name: 'c', image: 'c:1' }], volumes: [{ name: 'v', image }] };
  const pod = createdObject(resources.pods, { metadata: { name: 'p' }, spec });
  expect(pod.spec.volumes).toEqual([{ name: 'v', image: { ...image, pullPolicy } }]);
});

test('a pod with an image volume that names no image is rejected', () => {
  const spec = { containers: [{ name: 'c', image: 'c:1' }], volumes: [{ name: 'v', image: {} }] };
  expect(createErrors(resources.pods, { metadata: { name: 'p', namespace: 'default' }, spec })).toEqual([
    'spec.volumes[0].image.reference: Required value',
  ]);
});
