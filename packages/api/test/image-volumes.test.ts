import { resources } from '@berth/api';
import { expect, test } from 'vitest';
import { madeObject } from './made-object.ts';

test.each([
  [{ reference: 'models:1' }, 'IfNotPresent'],
  [{ reference: 'models' }, 'Always'],
  [{ reference: 'models', pullPolicy: 'Never' }, 'Never'],
])('the image volume %j has the pull policy %s', (image, pullPolicy) => {
  const spec = { containers: [{ name: 'c', image: 'c:1' }], volumes: [{ name: 'v', image }] };
  const pod = madeObject(resources.pods, { metadata: { name: 'p' }, spec });
  expect(pod.spec.volumes).toEqual([{ name: 'v', image: { ...image, pullPolicy } }]);
});
