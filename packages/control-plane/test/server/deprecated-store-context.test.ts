import { expect, test } from 'vitest';
import {
  freePorts,
  inMemory,
  startTestServer,
  temporaryDirectory,
} from '../../../../test/support/control-plane/running-server.ts';
import type { OpenServerStore } from '../../src/index.ts';

test('a store that uses the deprecated member names of its context opens', async () => {
  await using directory = await temporaryDirectory();
  const seen: unknown[] = [];
  const openStore: OpenServerStore = async (context) => {
    const { home, trust } = context;
    seen.push(home.dataDir, trust.vouchesFor(trust.shown.certificate));
    await home.noteStore();
    return await inMemory().openStore(context);
  };
  const ports = await freePorts(3);
  await using server = await startTestServer({ name: 's1', dataDir: directory.path, ports, openStore });
  await server.ready();
  expect(seen).toEqual([directory.path, true]);
});
