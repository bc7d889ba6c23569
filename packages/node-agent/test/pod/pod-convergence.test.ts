import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { EngineError } from '../../src/engine/engine-error.ts';
import { aPod, FakeNode } from '../support/fake-node.ts';
import { interruptibleCalls } from '../support/restartable-engine.ts';

const second = 1000;

const faults = [
  'kill web',
  'kill side',
  'kill sandbox',
  'remove web',
  'remove sandbox',
  'restart web by hand',
  'restart sandbox by hand',
  'start what had ended',
  'prune images',
  'restart engine',
  'restart agent',
  'engine fails',
  'wait',
  'new image',
  'unhealthy',
  ...interruptibleCalls,
] as const;
type Fault = (typeof faults)[number];

async function injectFault(node: FakeNode, fault: Fault, image: { tag: number }, awayMs: number): Promise<void> {
  const find = (name: string) =>
    node.table
      .ofPod('u1')
      .filter(
        (entry) =>
          (entry.identity.role === 'sandbox' ? 'sandbox' : entry.identity.container) === name && !entry.removed,
      )
      .sort((a, b) => b.identity.attempt - a.identity.attempt)[0]?.id ?? '';
  switch (fault) {
    case 'kill web':
    case 'kill side':
    case 'kill sandbox':
      node.engine.end(find(fault.slice('kill '.length)), 137);
      return;
    case 'remove web':
    case 'remove sandbox':
      node.engine.vanish(find(fault.slice('remove '.length)));
      return;
    case 'restart web by hand':
      node.engine.restart(find('web'), 300);
      return;
    case 'restart sandbox by hand':
      node.engine.startAgain(find('sandbox'));
      return;
    case 'start what had ended':
      for (const { id, state } of node.table.ofPod('u1')) if (state.kind === 'exited') node.engine.startAgain(id);
      return;
    case 'prune images':
      node.engine.pruneImage('sandbox');
      return;
    case 'restart engine':
      for (const { id } of node.table.ofPod('u1')) node.engine.end(id, 0);
      return;
    case 'restart agent': {
      const status = node.status('web-1');
      await node.kill();
      await node.boot();
      node.podManager.assign({ ...podWith(image.tag), status });
      return;
    }
    case 'engine fails':
      for (const method of ['create', 'start', 'inspect', 'remove'] as const)
        node.engine.failNext(method, new EngineError('unreachable', 'gone'));
      return;
    case 'new image':
      image.tag += 1;
      node.engine.addImage(`web:${image.tag}`, {});
      node.podManager.assign(podWith(image.tag));
      return;
    case 'unhealthy':
      node.podManager.probed('u1', find('web'), {
        unhealthy: 'Container web failed liveness probe, will be restarted',
      });
      return;
    case 'wait':
      await node.world.advance(30 * second);
      return;
    default:
      node.engine.restartDuring(fault, awayMs);
  }
}

function podWith(tag: number) {
  return aPod({
    containers: [
      { name: 'web', image: `web:${tag}` },
      { name: 'side', image: 'side' },
    ],
    terminationGracePeriodSeconds: 5,
  });
}

test('after any sequence of faults a pod converges to one sandbox and one instance of each container', async () => {
  await fc.assert(
    fc.property(fc.array(fc.tuple(fc.constantFrom(...faults), fc.nat(1500)), { maxLength: 12 }), async (story) => {
      await using node = new FakeNode({ images: { sandbox: {}, 'web:0': {}, side: {} }, latencyMs: 7 });
      const image = { tag: 0 };
      const booted = node.boot();
      await node.world.advance(50);
      await booted;
      node.podManager.assign(podWith(0));
      let byHand = false;
      for (const [fault, pauseMs] of story) {
        await node.world.advance(pauseMs);
        const made = injectFault(node, fault, image, 2 * pauseMs);
        // An agent that starts waits for the engine.
        await node.world.advance(fault === 'restart agent' && !node.engine.isResponding ? 6 * second : 50);
        await made;
        // A second one may be started externally. The final check shows that the agent starts none and stops it.
        if (fault.includes('by hand') || fault === 'start what had ended') byHand = true;
        if (byHand) continue;
        const running = node.table.ofPod('u1').filter(({ state }) => state.kind === 'running');
        const names = running.map(({ identity }) => (identity.role === 'sandbox' ? 'sandbox' : identity.container));
        expect(new Set(names).size, `running at once: ${names}`).toBe(names.length);
      }
      await node.world.advance(1500 * second);
      const contents = (await node.engine.contents()).map((line) => line.replace(/\/\d+/, ''));
      // The last exited run of each container is kept for its log.
      expect(contents.filter((line) => !['side exited', 'web exited'].includes(line))).toEqual([
        'sandbox running',
        'side running',
        'web running',
      ]);
      expect(contents).toEqual([...new Set(contents)]);
      const left = node.table.ofPod('u1').filter(({ removed }) => !removed);
      expect(node.status('web-1')).toMatchObject({ phase: 'Running' });
      expect(node.status('web-1').conditions?.find(({ type }) => type === 'Ready')?.status).toBe('True');
      const web = left.find(
        ({ identity, state }) =>
          identity.role === 'container' && identity.container === 'web' && state.kind === 'running',
      );
      expect(web?.image).toBe(`web:${image.tag}`);
    }),
    {
      numRuns: 60,
      examples: [
        [
          [
            ['kill web', 35],
            ['kill web', 0],
            ['inspect', 776],
          ],
        ],
        [
          [
            ['restart web by hand', 35],
            ['inspect', 176],
            ['inspect', 31],
          ],
        ],
      ],
    },
  );
});
