import { FakeWorld } from '@berth/testing';
import { expect, test } from 'vitest';
import { chosenRuntime } from '../../src/container/runtime-choice.ts';
import { FakeEngine } from '../../src/engine/fake-engine.ts';
import { ConfigStore } from '../../src/pod-spec/config-store.ts';
import { factsOf } from '../support/fake-facts.ts';
import { aPod } from '../support/fake-node.ts';

const engine = await factsOf(new FakeEngine({ world: new FakeWorld() }));
const config = new ConfigStore();
for (const handler of ['fake', 'runsc'])
  config.put('RuntimeClass', {
    apiVersion: 'node.k8s.io/v1',
    kind: 'RuntimeClass',
    metadata: { name: `class-${handler}` },
    handler,
  });

test('the RuntimeClass of a pod selects the engine runtime', async () => {
  expect(await chosenRuntime(aPod({ runtimeClassName: 'class-fake' }), config, engine)).toBe('fake');
  expect(await chosenRuntime(aPod(), config, engine)).toBe('');
});

test.each([
  {
    what: 'the engine does not have',
    name: 'class-runsc',
    why: 'no runtime for "runsc" is configured: the container engine has fake',
  },
  { what: 'no RuntimeClass defines', name: 'gone', why: 'RuntimeClass "gone" not found' },
])('a pod gets no sandbox for a runtime that $what', async ({ name, why }) => {
  await expect(chosenRuntime(aPod({ runtimeClassName: name }), config, engine)).rejects.toThrow(why);
});
