import { once } from 'node:events';
import { workerOnDemand } from '@berth/world';
import { expect, test } from 'vitest';

test('a bundled thread names the source line of its error', async () => {
  const source = new URL('../packages/control-plane/src/scheduling/scheduler-worker.ts', import.meta.url);
  const [error] = (await once(workerOnDemand(source)({ workerData: null }), 'error')) as [Error];
  // Without a source map, the frames of a source file have its URL, and those of a bundle the bundle's URL.
  expect(error.stack).toMatch(/at serve \((?!file:).+\/scheduling\/scheduler-worker\.ts:\d+:\d+\)/);
});
