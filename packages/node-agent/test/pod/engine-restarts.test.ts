import { describe, expect, test } from 'vitest';
import { EngineError } from '../../src/engine/engine-error.ts';
import { aPod, FakeNode } from '../support/fake-node.ts';
import { container } from '../support/pod-status-helpers.ts';

const second = 1000;
const hour = 3600 * second;

// The engine may be back before the agent reconnects to its events, or much later.
const cases = (['create', 'inspect', 'start'] as const).flatMap((call) =>
  [100, 900, 2900, 20_000].map((awayMs) => ({ call, awayMs })),
);

describe.each(cases)('the engine is restarted during a call to $call, and away for $awayMs ms', ({ call, awayMs }) => {
  test('a new pod uses the containers that were already created, without a warning', async () => {
    await using node = new FakeNode();
    await node.boot();
    node.engine.restartDuring(call, awayMs);
    node.podManager.assign(aPod());
    await node.world.advance(awayMs + 3 * second);
    expect(await node.engine.contents()).toEqual(['sandbox/0 running', 'web/0 running']);
    expect(node.events.filter(({ type }) => type === 'Warning')).toEqual([]);
  });

  test('an exited container is replaced once, which counts as one restart', async () => {
    await using node = new FakeNode();
    const pod = await node.run(aPod());
    // Ensure that the following calls concern the new container, not the inspect of the exited one.
    node.engine.failNext('create', new EngineError('unreachable', 'not yet'));
    node.engine.end(node.idOf(pod, 'web'), 1);
    await node.world.advance(0);
    node.engine.restartDuring(call, awayMs);
    await node.world.advance(hour);
    expect(await node.engine.contents()).toEqual(['sandbox/0 running', 'web/0 exited', 'web/1 running']);
    expect(container(node)).toMatchObject({ ready: true, restartCount: 1 });
  });
});

describe('a container that the engine created late, after the next attempt replaced it', () => {
  async function withLateContainer(node: FakeNode): Promise<void> {
    await node.boot();
    const create = node.engine.create.bind(node.engine);
    node.engine.create = async (spec) => {
      if (!spec.name.startsWith('berth_web_') || !spec.name.endsWith('_0')) return create(spec);
      // Docker reserves the name when the call begins, but lists the container only when it completes.
      node.world.timers.after(5 * second, () => void create(spec));
      throw new EngineError('conflict', 'the name is taken');
    };
  }

  test('is removed while the pod runs', async () => {
    await using node = new FakeNode();
    await withLateContainer(node);
    node.podManager.assign(aPod());
    await node.world.advance(hour);
    expect(await node.engine.contents()).toEqual(['sandbox/0 running', 'web/1 running']);
  });

  test('is removed after the pod has finished', async () => {
    await using node = new FakeNode({ images: { sandbox: {}, web: { endsAfterMs: second } } });
    await withLateContainer(node);
    node.podManager.assign(aPod({ restartPolicy: 'Never' }));
    await node.world.advance(hour);
    expect(await node.engine.contents()).toEqual(['web/1 exited']);
    expect(node.status('web-1').phase).toBe('Succeeded');
  });
});
