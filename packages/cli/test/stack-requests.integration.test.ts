import { type Deployment, resources } from '@berth/api';
import { objectsOf, withSharedReads } from '@berth/stack';
import { realWorld } from '@berth/world';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { ApiRequest } from '../src/client/api-client.ts';
import { loadKubeconfig } from '../src/client/kubeconfig.ts';
import { deploy } from '../src/stack/deploy.ts';
import type { StackContext } from '../src/stack/stack-context.ts';
import { readStack } from '../src/stack/stack-project.ts';
import { StackWatch } from '../src/stack/stack-watch.ts';
import { ClientWithImages } from './client-with-images.ts';
import { type ClusterFixture, openCluster, recordingTerminal } from './cluster-fixture.ts';

class CountingClient extends ClientWithImages {
  readonly paths: string[] = [];

  override text(request: ApiRequest): Promise<string> {
    this.paths.push(request.path);
    return super.text(request);
  }
}

let cluster: ClusterFixture;
let client: CountingClient;
let nowMs = Date.now();
const world = { ...realWorld, clock: { ...realWorld.clock, wallMs: () => nowMs, monotonicMs: () => nowMs } };
const terminal = recordingTerminal();
const contextOf = (stack: string): StackContext => ({ client, terminal, world, stack, namespace: stack });

beforeAll(async () => {
  cluster = await openCluster();
  client = new CountingClient(loadKubeconfig(cluster.kubeconfig));
});
afterAll(async () => {
  client[Symbol.dispose]();
  await cluster[Symbol.asyncDispose]();
});

async function requestsOfDeploy(stack: string, services: readonly string[]): Promise<readonly string[]> {
  const file = await cluster.file('compose.yaml', `services: {${services.map((name) => `${name}: {image: a}`)}}`);
  const read =
    (await readStack(stack, { composeFile: [file] }, terminal, { hasLocalNodes: true })) ?? expect.unreachable();
  client.paths.length = 0;
  expect(await deploy(contextOf(stack), read, { dryRun: false, push: false, wait: false, timeoutSeconds: 60 })).toBe(0);
  return client.paths;
}

test('a deploy without changes reads a kind once, and no single object', async () => {
  const services = ['a', 'b', 'c'];
  await requestsOfDeploy('same', services);
  const paths = await requestsOfDeploy('same', services);
  // The second list of the workloads finds the mounts that backups leave out.
  for (const [plural, count] of Object.entries({ deployments: 2, services: 1, networkpolicies: 1 }))
    expect(paths.filter((path) => path.includes(`/${plural}`))).toHaveLength(count);
  // One of them asks in advance whether the pod of a changed service could be tried.
  expect(paths.filter((path) => path.endsWith('accessreviews'))).toHaveLength(7);
});

test.each(['write', 'wait', 'while'])('a deploy sees the changes of others after a %s', async (event) => {
  const shared = withSharedReads(contextOf('default'));
  const path = '/api/v1/namespaces/default/configmaps';
  const creation = (name: string) => ({ method: 'POST', path, body: { metadata: { name } } }) as const;
  await objectsOf(shared, resources.configMaps);
  const created = await client.json(creation(event));
  await expect(shared.client.json({ path: `${path}/${event}` })).rejects.toMatchObject({ code: 404 });
  if (event === 'write') await shared.client.json(creation('own'));
  else if (event === 'wait') await shared.world.timers.sleep(0);
  else nowMs += 3_000;
  await objectsOf(shared, resources.configMaps);
  expect(await shared.client.json({ path: `${path}/${event}` })).toEqual(created);
});

test('a waiting command reads nothing until the stack changes, and then continues at once', async () => {
  const path = '/apis/apps/v1/namespaces/watched/deployments';
  const read = () => client.json<{ items: readonly Deployment[] }>({ path });
  using watch = new StackWatch(contextOf('watched'), [resources.deployments], read);
  const before = await watch.state();
  await watch.pause(250);
  expect(await watch.state()).toBe(before);
  await Promise.all([watch.pause(3_600_000), requestsOfDeploy('watched', ['a'])]);
  expect((await watch.state()).items).toHaveLength(1);
});
