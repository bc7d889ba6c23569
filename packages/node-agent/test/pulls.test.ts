import { expect, test } from 'vitest';
import { ConfigStore } from '../src/container/config-store.ts';
import type { RegistryCredentials } from '../src/engine/engine.ts';
import { EngineError } from '../src/engine/engine-error.ts';
import { FakeEngine } from '../src/engine/fake-engine.ts';
import { EngineImageProvider } from '../src/image/image-provider.ts';
import { aPod } from './support/fake-node.ts';
import { FakeWorld } from './support/fake-world.ts';

/** Its registry lets in those who are named, and everybody while nobody is. */
class GuardedEngine extends FakeEngine {
  readonly pulledAs: string[] = [];
  users: readonly string[] = [];

  override async pullImage(reference: string, credentials: RegistryCredentials | undefined): Promise<void> {
    const user = credentials?.username ?? 'nobody';
    this.pulledAs.push(user);
    if (this.users.length > 0 && !this.users.includes(user)) throw new EngineError('registry', `${user} is denied`);
    await super.pullImage(reference, credentials);
  }
}

/** The image `here` is on the machine and in the registry, `there` in the registry alone. A pull secret has the name of its user. */
function openNode() {
  const world = new FakeWorld();
  const engine = new GuardedEngine({ world, images: { here: {} }, registry: { here: {}, there: {} } });
  const config = new ConfigStore();
  for (const name of ['ann', 'bob']) {
    const data = { '.dockercfg': btoa(JSON.stringify({ 'images.example': { username: name, password: 'p' } })) };
    config.put('Secret', { apiVersion: 'v1', kind: 'Secret', metadata: { name, namespace: 'default' }, data });
  }
  const told: string[] = [];
  const events = { tell: (_pod: unknown, { reason }: { readonly reason: string }) => void told.push(reason) };
  const images = new EngineImageProvider({ engine, defaultRegistry: 'images.example', config, events, world });
  const ensure = (image: string, imagePullPolicy: string, ...secrets: readonly string[]): Promise<string> => {
    const pod = aPod({ imagePullSecrets: secrets.map((name) => ({ name })) });
    return images
      .ensure(pod, { spec: { name: 'web', image, imagePullPolicy }, role: 'container', sidecar: false })
      .then(
        () => 'ready',
        (error: { readonly reason?: string; readonly message: string }) => error.reason ?? error.message,
      );
  };
  return { engine, ensure, told };
}

test.each([
  ['IfNotPresent', 'here', 'ready', ['Pulled']],
  ['IfNotPresent', 'there', 'ready', ['Pulling', 'Pulled']],
  ['IfNotPresent', 'nowhere', 'ErrImagePull', ['Pulling', 'Failed', 'Failed']],
  ['Always', 'here', 'ready', ['Pulling', 'Pulled']],
  ['Never', 'here', 'ready', ['Pulled']],
  ['Never', 'there', 'ErrImageNeverPull', ['ErrImageNeverPull']],
])('with the policy %s an image that is %s is %s', async (policy, image, outcome, events) => {
  const { engine, ensure, told } = openNode();
  expect(await ensure(image, policy)).toBe(outcome);
  expect(told).toEqual(events);
  expect(engine.pulledAs).toHaveLength(events.includes('Pulling') ? 1 : 0);
});

test('who wants an image while it is pulled waits for that pull; who comes later asks the registry again', async () => {
  const { engine, ensure } = openNode();
  await Promise.all([ensure('there', 'Always'), ensure('there', 'Always')]);
  expect(engine.pulledAs).toHaveLength(1);
  await ensure('there', 'Always');
  expect(engine.pulledAs).toHaveLength(2);
});

test('a pull that has failed is not held against the next one', async () => {
  const { engine, ensure } = openNode();
  engine.failNext('pullImage', new EngineError('registry', 'too many requests'));
  expect([await ensure('there', 'IfNotPresent'), await ensure('there', 'IfNotPresent')]).toEqual([
    'ErrImagePull',
    'ready',
  ]);
});

test('secrets are tried in their order until one opens the registry', async () => {
  const { engine, ensure } = openNode();
  engine.users = ['bob'];
  expect(await ensure('there', 'Always', 'ann', 'bob')).toBe('ready');
  expect(await ensure('there', 'Always', 'bob', 'ann')).toBe('ready');
  expect(engine.pulledAs).toEqual(['ann', 'bob', 'bob']);
});

test('nobody gets an image by the pull of somebody with other secrets', async () => {
  const { engine, ensure } = openNode();
  engine.users = ['bob'];
  const pulls = [ensure('there', 'Always', 'bob'), ensure('there', 'Always', 'ann'), ensure('there', 'Always')];
  expect(await Promise.all(pulls)).toEqual(['ready', 'ErrImagePull', 'ErrImagePull']);
});

test('a fault of the engine is not blamed on the registry', async () => {
  const { engine, ensure } = openNode();
  engine.failNext('pullImage', new EngineError('unreachable', 'the engine does not answer'));
  expect(await ensure('there', 'Always', 'ann', 'bob')).toBe('the engine does not answer');
});
