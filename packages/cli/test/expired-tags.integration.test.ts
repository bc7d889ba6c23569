import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { realWorld as world } from '@berth/world';
import { afterAll, afterEach, expect, test, vi } from 'vitest';
import { loadKubeconfig } from '../src/client/kubeconfig.ts';
import { removeExpiredTags } from '../src/stack/expired-tags.ts';
import { ClientWithImages } from './client-with-images.ts';
import { openCluster, recordingTerminal } from './cluster-fixture.ts';
import { StandInDocker } from './stand-in-docker.ts';

const [production, staging] = [await openCluster(), await openCluster()];
afterEach(() => void vi.unstubAllEnvs());
afterAll(async () => {
  for (const cluster of [production, staging]) await cluster[Symbol.asyncDispose]();
});

const secrets = '/api/v1/namespaces/default/secrets';
const tagOf = (digit: string, role = ''): string => `berth.local/default/web:${role}${digit.repeat(12)}`;

/** Ends a deploy after which the releases of the stack name these images. */
async function deployed(cluster: typeof production, stack: string, images: readonly string[]): Promise<void> {
  using client = new ClientWithImages(loadKubeconfig(cluster.kubeconfig));
  const metadata = { name: stack, labels: { 'berth.dev/release-of': stack } };
  await client.json({ method: 'DELETE', path: `${secrets}/${stack}` }).catch(() => undefined);
  const body = { metadata, type: 'berth.dev/release', stringData: { images: images.join('\n') } };
  await client.json({ method: 'POST', path: secrets, body });
  const terminal = recordingTerminal();
  await removeExpiredTags({ client, namespace: 'default', stack, terminal, world });
  expect(terminal.take().err).toEqual([]);
}

test('a build goes with its last release in any cluster or stack, and the images of the user stay', async () => {
  const docker = new StandInDocker();
  vi.stubEnv('XDG_CACHE_HOME', docker.context);
  const tags = () => readdirSync(join(docker.context, 'tags')).map((name) => name.replaceAll('%', '/'));
  for (const digit of '123456') docker.tag(tagOf(digit), digit);
  docker.tag('mine:1', '4');
  docker.tag(tagOf('7', 'sent-'), '7');
  await deployed(staging, 'shop', [tagOf('2')]);
  await deployed(production, 'blog', [tagOf('3')]);
  await deployed(production, 'shop', [...[...'12345'].map((digit) => tagOf(digit)), tagOf('7', 'sent-')]);
  const all = tags();
  await deployed(production, 'shop', [tagOf('5')]);
  expect(all.filter((tag) => !tags().includes(tag))).toEqual([tagOf('1')]);
  await deployed(staging, 'shop', []);
  await deployed(production, 'blog', []);
  expect(tags().sort()).toEqual([tagOf('4'), tagOf('5'), tagOf('6'), tagOf('7', 'sent-'), 'mine:1']);
});
