import { expect, test } from 'vitest';
import { withoutRejectedImages } from '../src/planning/rejected-images.ts';

const [running, rejected, pulled] = ['a', 'b', 'c'].map((digit) => `sha256:${digit.repeat(64)}`);

test.each([
  ['the rejected image under another digest', 'bad', running],
  ['another image', 'good', pulled],
])('a deploy that pulls %s', async (_title, contentId, expected) => {
  const reference = `db:1@${rejected}`;
  const status = { rejected: [reference], contents: [{ reference, ids: ['bad'] }] };
  const context = {
    client: { json: async () => ({ status }) },
    terminal: { error() {} },
    namespace: 'shop',
    stack: 'shop',
  };
  const metadata = { annotations: { 'berth.dev/image-id': `db:1@${running}` } };
  const live = new Map([['db', { workload: { kind: 'Deployment', spec: { template: { metadata } } } }]]);
  const found = { digests: new Map([['db', new Map([['db:1', [pulled]]])]]), contents: new Map([[pulled, contentId]]) };
  const { inspections } = await withoutRejectedImages(context as never, found as never, live as never);
  expect(inspections.digests.get('db')?.get('db:1')).toEqual([expected]);
});
