import type { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { ImageStore } from '../../../../test/support/node-agent/image-store.ts';
import { EngineError } from '../../src/engine/engine-error.ts';
import { ensureSandboxImage } from '../../src/sandbox/sandbox-image.ts';

const reference = 'berth.dev/sandbox:2832c34a7fc85d91';

/** An engine whose first loads fail. With `isTaken`, another agent has loaded the image meanwhile. */
function failingEngine({ failures, isTaken }: { failures: number; isTaken: boolean }): ImageStore {
  let loads = 0;
  return new (class extends ImageStore {
    override async loadImages(archive: Readable): Promise<void> {
      loads += 1;
      if (isTaken || loads > failures) await super.loadImages(archive);
      if (loads <= failures) throw new EngineError('failed', 'AlreadyExists');
    }
  })();
}

test('every agent builds the sandbox image with the same ID, at any time', async () => {
  const engine = new ImageStore();
  await ensureSandboxImage(engine, 'amd64');
  expect(engine.names.get(reference)).toBe('sha256:b7de03a78ecbff8267c2a5348a6885fd071b11f10669908853da9a34d139f1a7');
});

test('the image that release 0.2.0 has imported stays in use', async () => {
  const engine = new ImageStore();
  engine.names.set(reference, 'imported');
  expect(await ensureSandboxImage(engine, 'amd64')).toBe(reference);
  expect([...engine.names]).toEqual([[reference, 'imported']]);
});

test.each([
  ['another agent has loaded the image', { failures: Infinity, isTaken: true }],
  ['the tag is missing for a moment', { failures: 2, isTaken: false }],
])('a failed load is no error if %s', async (_, behaviour) => {
  const engine = failingEngine(behaviour);
  expect(engine.names.has(await ensureSandboxImage(engine, 'amd64'))).toBe(true);
});

test("a load that keeps failing ends with the engine's error", async () => {
  const engine = failingEngine({ failures: Infinity, isTaken: false });
  await expect(ensureSandboxImage(engine, 'amd64')).rejects.toThrow('AlreadyExists');
});
