import { describe, expect, test } from 'vitest';
import { EngineError } from '../../src/engine/engine-error.ts';
import { aPod, FakeNode } from '../support/fake-node.ts';

const second = 1000;

test('the processes of a container are killed when the engine comes back without it, or reports it as exited', async () => {
  await using node = new FakeNode();
  const names = ['kept', 'lost', 'removed', 'ended'];
  const pod = await node.run(aPod({ containers: names.map((name) => ({ name, image: 'web' })) }));
  const [kept = '', lost = '', removed = '', ended = ''] = names.map((name) => node.idOf(pod, name));
  await node.engine.remove(removed);
  node.table.forget(removed);
  node.engine.restartDuring('inspect', 5 * second);
  await node.engine.inspect(kept).catch(() => undefined);
  await node.world.advance(0);
  node.engine.vanish(lost);
  node.engine.end(ended, 255);
  await node.world.advance(10 * second);
  expect(new Set(node.lost)).toEqual(new Set([lost, removed, ended]));
});

test('the processes of a container that exited while no agent ran are killed', async () => {
  await using node = new FakeNode();
  const id = node.idOf(await node.run(aPod()), 'web');
  await node.kill();
  node.engine.end(id, 255);
  await node.boot();
  expect(node.lost).toEqual([id]);
});

test('nothing is killed for a pod that starts, crashes and is deleted normally', async () => {
  await using node = new FakeNode();
  const pod = await node.run(aPod());
  node.engine.end(node.idOf(pod, 'web'), 1);
  await node.world.advance(120 * second);
  node.podManager.unassign('u1');
  await node.world.advance(120 * second);
  expect(node.gone).toEqual(['u1']);
  expect(node.lost).toEqual([]);
});

describe('the processes of a container are killed if the engine crashed while starting it and reports it as never started', () => {
  const ends: Readonly<Record<string, (node: FakeNode, id: string) => void>> = {
    'when the next start fails': (node) => node.engine.addImage('web', { startError: 'task already exists' }),
    'when its sandbox is gone': (node) => node.engine.vanish(node.idOf(aPod(), 'sandbox')),
    'when its pod is gone': (node) => node.podManager.unassign('u1'),
    'when it is removed externally': (node, id) => node.engine.vanish(id),
  };

  test.each(Object.entries(ends))('%s, and not before', async (_, end) => {
    await using node = new FakeNode();
    const pod = await node.run(aPod());
    node.engine.failNext('start', new EngineError('unreachable', 'socket hang up'));
    node.engine.end(node.idOf(pod, 'web'), 1);
    await node.world.advance(0);
    const id = node.idOf(pod, 'web');
    await node.table.relist();
    expect(node.lost).toEqual([]);
    end(node, id);
    await node.world.advance(2 * second);
    expect(node.lost).toEqual([id]);
  });
});
