import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { FakeWorld } from '@berth/testing';
import { expect, onTestFinished, test } from 'vitest';
import { digest, imageForms } from '../../../../test/support/image-forms.ts';
import type { PullWatcher, RegistryCredentials } from '../../src/engine/engine.ts';
import { EngineError } from '../../src/engine/engine-error.ts';
import { FakeEngine } from '../../src/engine/fake-engine.ts';
import { EngineImageProvider, type EngineImageProviderOptions } from '../../src/image/image-provider.ts';
import { PrivateImages } from '../../src/image/private-images.ts';
import { silentLog } from '../../src/logging/log.ts';
import { ConfigStore } from '../../src/pod-spec/config-store.ts';
import { aPod, FakeNode } from '../support/fake-node.ts';

/** Its registry accepts only the listed users, or all clients if none is listed. */
class GuardedEngine extends FakeEngine {
  readonly pulledAs: string[] = [];
  readonly requested: string[] = [];
  users: readonly string[] = [];
  /** Pulls of images whose name begins with `stalled`, which never end. */
  readonly stalled: PullWatcher[] = [];
  /** A pull returns only after this, although its image is there. */
  answer: Promise<void> = Promise.resolve();

  override async pullImage(
    reference: string,
    credentials: RegistryCredentials | undefined,
    watcher?: PullWatcher,
  ): Promise<void> {
    if (reference.startsWith('stalled') && watcher !== undefined) await new Promise(() => this.stalled.push(watcher));
    const user = credentials?.username ?? 'nobody';
    this.pulledAs.push(user);
    this.requested.push(reference);
    if (this.users.length > 0 && !this.users.includes(user)) throw new EngineError('registry', `${user} is denied`);
    await super.pullImage(reference, credentials);
    await this.answer;
  }
}

const published = Object.fromEntries(imageForms.map(({ image }) => [image, {}]));

/** The image `here` is on the machine and in the registry, `there` in the registry alone. A pull secret has the name of its user. */
function openNode() {
  const world = new FakeWorld();
  const engine = new GuardedEngine({
    world,
    images: { here: {} },
    registry: { here: {}, there: {}, [`here@${digest}`]: {}, ...published },
  });
  const config = new ConfigStore();
  for (const name of ['ann', 'bob']) {
    const data = { '.dockercfg': btoa(JSON.stringify({ 'images.example': { username: name, password: 'p' } })) };
    config.put('Secret', { apiVersion: 'v1', kind: 'Secret', metadata: { name, namespace: 'default' }, data });
  }
  const recorded: string[] = [];
  const events = { emit: (_pod: unknown, { reason }: { readonly reason: string }) => void recorded.push(reason) };
  const options = { engine, defaultRegistry: 'images.example', config, events, world };
  let images = new EngineImageProvider(options);
  const restart = (more: Partial<EngineImageProviderOptions>) => {
    images = new EngineImageProvider({ ...options, ...more });
  };
  const inspect = (name: string, pull: 'missing' | 'never' | 'resolve', ...secrets: readonly string[]) => {
    const pullSecrets = secrets.map((secret) => config.get('Secret', 'default', secret)?.data ?? {});
    return images.provide(
      { name, pull, pullSecrets },
      { namespace: 'default', uid: 'u1' },
      new AbortController().signal,
    );
  };
  const ensure = (image: string, imagePullPolicy: string, ...secrets: readonly string[]): Promise<string> => {
    const pod = aPod({ imagePullSecrets: secrets.map((name) => ({ name })) });
    return images
      .ensure(pod, { spec: { name: 'web', image, imagePullPolicy }, role: 'container', sidecar: false })
      .then(
        () => 'ready',
        (error: { readonly reason?: string; readonly message: string }) => error.reason ?? error.message,
      );
  };
  return { engine, inspect, ensure, images, restart, recorded, world };
}

test('after a start without a server, an image of the node is not pulled again, whatever the policy', async () => {
  const { ensure, recorded, restart } = openNode();
  restart({ previous: { isOffline: true, imageOf: () => undefined } });
  expect(await ensure('here', 'Always')).toBe('ready');
  expect(recorded).toEqual(['Pulled']);
});

test.each([
  ['IfNotPresent', 'here', 'ready', ['Pulled']],
  ['IfNotPresent', 'there', 'ready', ['Pulling', 'Pulled']],
  ['IfNotPresent', 'nowhere', 'ErrImagePull', ['Pulling', 'Failed', 'Failed']],
  ['Always', 'here', 'ready', ['Pulling', 'Pulled']],
  ['Never', 'here', 'ready', ['Pulled']],
  ['Never', 'there', 'ErrImageNeverPull', ['ErrImageNeverPull']],
])('with the policy %s an image that is %s is %s', async (policy, image, outcome, events) => {
  const { engine, ensure, recorded } = openNode();
  expect(await ensure(image, policy)).toBe(outcome);
  expect(recorded).toEqual(events);
  expect(engine.pulledAs).toHaveLength(events.includes('Pulling') ? 1 : 0);
});

test('concurrent requests share a pull, and a later request pulls again', async () => {
  const { engine, ensure } = openNode();
  await Promise.all([ensure('there', 'Always'), ensure('there', 'Always')]);
  expect(engine.pulledAs).toHaveLength(1);
  await ensure('there', 'Always');
  expect(engine.pulledAs).toHaveLength(2);
});

test('a failed pull does not affect the next one', async () => {
  const { engine, ensure } = openNode();
  engine.failNext('pullImage', new EngineError('registry', 'too many requests'));
  expect([await ensure('there', 'IfNotPresent'), await ensure('there', 'IfNotPresent')]).toEqual([
    'ErrImagePull',
    'ready',
  ]);
});

test('a public image is found and pulled although the registry refuses an expired login', async () => {
  const { engine, ensure, inspect } = openNode();
  engine.users = ['nobody'];
  expect(await ensure('there', 'Always', 'ann')).toBe('ready');
  expect(engine.pulledAs).toEqual(['ann', 'nobody']);
  const resolveImage = async (_name: string, credentials: RegistryCredentials | undefined) => {
    if (credentials !== undefined) throw new EngineError('registry', 'the token has expired');
    return digest;
  };
  Object.assign(engine, { resolveImage });
  expect((await inspect('there', 'resolve', 'ann'))?.names).toEqual([`there@${digest}`]);
});

test('secrets are tried in order until the registry accepts one', async () => {
  const { engine, ensure } = openNode();
  engine.users = ['bob'];
  expect(await ensure('there', 'Always', 'ann', 'bob')).toBe('ready');
  expect(await ensure('there', 'Always', 'bob', 'ann')).toBe('ready');
  expect(engine.pulledAs).toEqual(['ann', 'bob', 'bob']);
});

test('a pull is not shared with a pod that has different secrets', async () => {
  const { engine, ensure } = openNode();
  engine.users = ['bob'];
  const pulls = [ensure('there', 'Always', 'bob'), ensure('there', 'Always', 'ann'), ensure('there', 'Always')];
  expect(await Promise.all(pulls)).toEqual(['ready', 'ErrImagePull', 'ErrImagePull']);
});

test('an engine error is not reported as a registry error', async () => {
  const { engine, ensure } = openNode();
  engine.failNext('pullImage', new EngineError('unreachable', 'the engine does not answer'));
  expect(await ensure('there', 'Always', 'ann', 'bob')).toBe('the engine does not answer');
});

test('a missing pull secret is reported, and the pull is tried without it', async () => {
  const { ensure, recorded } = openNode();
  expect(await ensure('there', 'Always', 'ann', 'nobody-has-this')).toBe('ready');
  expect(recorded).toEqual(['FailedToRetrieveImagePullSecret', 'Pulling', 'Pulled']);
});

test('pulls without progress fail after five minutes and free their slots, but a slow pull continues', async () => {
  const { engine, ensure, world } = openNode();
  const outcomes: string[] = [];
  for (const image of ['stalled-1', 'stalled-2', 'stalled-3', 'there'])
    void ensure(image, 'Always', 'ann', 'bob').then((outcome) => outcomes.push(`${image} ${outcome}`));
  await world.advance(299_000);
  expect(outcomes).toEqual([]);
  engine.stalled[0]?.onProgress();
  await world.advance(1000);
  expect(outcomes.toSorted()).toEqual(['stalled-2 ErrImagePull', 'stalled-3 ErrImagePull', 'there ready']);
  expect(engine.stalled.map(({ signal }) => signal.aborted)).toEqual([false, true, true]);
});

test('a pod that is deleted during a pull is removed at once, and the pull is cancelled with the last such pod', async () => {
  const { engine, images } = openNode();
  await using node = new FakeNode();
  await node.boot({ images });
  const pods = ['a', 'b'].map((uid) => aPod({ containers: [{ name: 'web', image: 'stalled' }] }, { uid, name: uid }));
  for (const pod of pods) node.podManager.assign(pod);
  await node.world.advance(10);
  const seen = [];
  for (const pod of pods) {
    node.podManager.assign({ ...pod, metadata: { ...pod.metadata, deletionTimestamp: '2026-01-01T00:00:00Z' } });
    await node.world.advance(10);
    seen.push([node.gone.join(), engine.stalled.map(({ signal }) => signal.aborted)]);
  }
  expect(seen).toEqual([
    ['a', [false]],
    ['a,b', [true]],
  ]);
});

async function verifyingNode() {
  const directory = mkdtempDisposableSync(join(tmpdir(), 'berth-private-images-'));
  onTestFinished(() => directory.remove());
  const node = openNode();
  const path = join(directory.path, 'private-images.json');
  const restart = async (verifiesCredentials = true) =>
    node.restart({ privateImages: await PrivateImages.open(path, node.engine, silentLog), verifiesCredentials });
  await restart();
  return { ...node, path, restart };
}

test('a private image on the node is only for pods with credentials that the registry has accepted', async () => {
  const { engine, ensure, restart } = await verifyingNode();
  engine.users = ['bob'];
  await ensure('there', 'IfNotPresent', 'bob');
  await restart();
  expect(await ensure('there', 'IfNotPresent')).toBe('ErrImagePull');
  expect(await ensure('there', 'IfNotPresent', 'ann')).toBe('ErrImagePull');
  expect(await ensure('there', 'Never', 'ann')).toBe('ErrImageNeverPull');
  engine.users = ['ann'];
  expect(await ensure('there', 'IfNotPresent', 'ann')).toBe('ready');
  engine.users = ['only somebody else'];
  for (const secret of ['ann', 'bob']) expect(await ensure('there', 'Never', secret)).toBe('ready');
});

test('an image that a deploy pulls with credentials is private too, also to inspections', async () => {
  const { engine, ensure, inspect } = await verifyingNode();
  engine.users = ['bob'];
  expect(await inspect('there', 'missing', 'bob')).toBeDefined();
  expect(await inspect('there', 'never')).toBeUndefined();
  expect([await ensure('there', 'Never'), await ensure('there', 'Never', 'bob')]).toEqual([
    'ErrImageNeverPull',
    'ready',
  ]);
});

test('without the flag every pod may use it, but it is recorded for later', async () => {
  const { ensure, restart } = await verifyingNode();
  await restart(false);
  await ensure('there', 'IfNotPresent', 'bob');
  expect(await ensure('there', 'Never')).toBe('ready');
  await restart(true);
  expect(await ensure('there', 'Never')).toBe('ErrImageNeverPull');
});

test('an image that was already on the node, or that is public, can be used by all pods', async () => {
  const { ensure } = await verifyingNode();
  for (const image of ['here', 'there']) await ensure(image, 'Always', 'bob');
  await ensure('there', 'IfNotPresent');
  expect([await ensure('here', 'Never'), await ensure('there', 'Never')]).toEqual(['ready', 'ready']);
});

test('an image is private before its pull is recorded, also when the agent is killed then', async () => {
  const { engine, ensure, restart } = await verifyingNode();
  engine.answer = new Promise(() => undefined);
  void ensure('there', 'Always', 'bob');
  await expect.poll(() => engine.inspectImage('there')).toBeDefined();
  expect(await ensure('there', 'Never')).toBe('ErrImageNeverPull');
  await restart();
  expect(await ensure('there', 'Never')).toBe('ErrImageNeverPull');
});

test('with a damaged record, every image from a registry counts as private', async () => {
  const { engine, ensure, path, restart } = await verifyingNode();
  engine.addImage('old@sha256:1', {});
  writeFileSync(path, '');
  await restart();
  expect([await ensure('old@sha256:1', 'Never'), await ensure('here', 'Never')]).toEqual([
    'ErrImageNeverPull',
    'ready',
  ]);
});

function stackContainer(annotations: Readonly<Record<string, string>> = {}, image = 'here') {
  const spec = { name: 'web', image, imagePullPolicy: 'Always' };
  const pod = aPod({}, { annotations: { 'docker.berth.dev/behavior': 'true', ...annotations } });
  return [pod, { spec, role: 'container', sidecar: false }] as const;
}

test("a stack's pod with the policy Always starts without the registry", async () => {
  const { engine, images } = openNode();
  engine.users = ['ann'];
  await images.ensure(...stackContainer());
  expect(engine.pulledAs).toEqual([]);
});

test("a stack's pod gets the image that its deploy found, or else that of its tag", async () => {
  const { engine, images } = openNode();
  const [pod, container] = stackContainer({ 'berth.dev/image-id': `here@${digest}` });
  const started = () => images.ensure(pod, container).then(() => images.checkedImage(pod, container.spec));
  engine.users = ['ann'];
  expect(await started()).toBeUndefined();
  engine.users = [];
  expect(await started()).toBe(`here@${digest}`);
  engine.users = ['ann'];
  expect(await started()).toBe(`here@${digest}`);
  expect(engine.pulledAs).toHaveLength(2);
});

test.each(imageForms)("a stack's pod with $image pulls one digest of its repository", async (form) => {
  const { engine, images } = openNode();
  // 0.5.0 has also recorded the digests of pinned images.
  const [pod, container] = stackContainer({ 'berth.dev/image-id': `${form.image}@${digest}` }, form.image);
  await images.ensure(pod, container);
  expect(engine.requested).toEqual([form.digest ? form.image : `${form.name}@${digest}`]);
});
