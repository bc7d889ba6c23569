import type { Pod, PodSpec } from '@berth/api';
import { expect, test } from 'vitest';
import { schedulingView } from '../src/index.ts';

test('pods that share their containers are placed by their own specs', () => {
  const containers = [{ name: 'web', image: 'web:1' }];
  const volumes = [{ name: 'data', ephemeral: {} }];
  const variants = [{}, { nodeName: 'n1' }, { priority: 1 }, { priority: 2 }, {}, { volumes }, { volumes }];
  for (const [at, fields] of variants.entries()) {
    const spec = Object.freeze({ containers, ...fields }) as PodSpec;
    const pod: Pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: `web-${at}` }, spec };
    expect(schedulingView(pod)).toEqual(schedulingView(structuredClone(pod)));
  }
});
