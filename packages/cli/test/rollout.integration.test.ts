import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { actOnRollout, type JsonClient, type JsonRequest, readRollout } from '@berth/client';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ApiClient } from '../src/client/api-client.ts';
import { loadKubeconfig } from '../src/client/kubeconfig.ts';
import { type Outcome, type SimulatedCluster, startSimulatedCluster } from './simulated-cluster.ts';

const web = { namespace: 'blog', name: 'web' };
let cluster: SimulatedCluster;
let client: ApiClient;

beforeAll(async () => {
  cluster = await startSimulatedCluster();
  client = new ApiClient(loadKubeconfig(cluster.kubeconfig));
});
afterAll(async () => {
  client[Symbol.dispose]();
  await cluster[Symbol.asyncDispose]();
});

const advance = (time: string) =>
  client.json({ method: 'POST', path: '/berth/v1/simulation', body: { advance: time } });
const rollout = (verb: string, ...flags: string[]) =>
  cluster.berth('rollout', verb, 'deployment/web', '-n', 'blog', ...flags);

/** Lets simulated time pass until the command has exited. */
async function hurried(command: Promise<Outcome>): Promise<Outcome> {
  await expect
    .poll(() => Promise.race([command, advance('3s').then(() => undefined)]), { interval: 100, timeout: 60_000 })
    .toBeDefined();
  return command;
}

function deploy(version: number, more: object = {}): Promise<Outcome> {
  const file = join(cluster.directory, 'compose.yaml');
  const canary = { 'x-berth-canary': '5%:manual, 50%:manual', 'x-berth-canary-preview': 'x-preview=1', ...more };
  const services = {
    web: { image: `web:${version}`, restart: 'always', ...canary },
    front: { image: `front:${version}`, restart: 'always', depends_on: ['web'] },
    edge: {
      image: `edge:${version}`,
      restart: 'always',
      depends_on: ['web'],
      deploy: { update_config: { order: 'start-first' } },
    },
  };
  writeFileSync(file, JSON.stringify({ services }));
  return hurried(cluster.berth('stack', 'deploy', '-c', file, 'blog'));
}

test('a Compose service waits at manual steps, and the commands promote and abort it', async () => {
  expect(await deploy(1)).toMatchObject({ code: 0 });
  expect(await deploy(2)).toMatchObject({ code: 5, stderr: expect.stringContaining('berth rollout promote') });
  await advance('20m');
  expect(await cluster.berth('status')).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('in step 1 of 2 with 5% of the traffic'),
  });
  expect(await rollout('promote', '--revision', '1')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('is at revision 2'),
  });
  expect(await cluster.berth('rollout', 'abort', 'deployment/front', '-n', 'blog')).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/no new revision yet \(it waits for .*deployment\/web.*apply the previous template/),
  });
  const first = await readRollout(client, web);
  expect((await rollout('promote')).stdout).toBe('deployment/web: revision 2 promoted past step 1\n');
  const { code, stdout } = await hurried(rollout('status'));
  expect([code, stdout]).toEqual([5, expect.stringMatching(/\[50% until promoted\]\n.*\n2 \(new\) +1\/1 +50% /)]);
  await expect(actOnRollout(client, web, 'promote', first)).rejects.toThrow('step 1 is over');
  expect((await rollout('abort')).code).toBe(0);
  expect(await rollout('status', '-o', 'json')).toMatchObject({
    code: 3,
    stdout: expect.stringContaining('a user aborted revision 2'),
  });
});

test('an action that races with a later revision changes nothing', async () => {
  expect((await deploy(3)).code).toBe(5);
  const overtaken: JsonClient = {
    async json<T>(request: JsonRequest) {
      if (request.method === 'PATCH') await deploy(4);
      return client.json<T>(request);
    },
  };
  await expect(actOnRollout(overtaken, web, 'promoteAll', await readRollout(client, web))).rejects.toThrow(
    /has replaced revision/,
  );
  expect((await readRollout(client, web)).phase).toBe('manual');
  await rollout('promote', '--all');
  expect((await hurried(rollout('status'))).code).toBe(0);
  expect((await rollout('abort')).stderr).toContain('is already rolled out');
});

test('stack deploy exits with 3 after an abort, also when it is repeated', async () => {
  const deploying = deploy(5, { 'x-berth-canary': '5%:1d' });
  await expect.poll(async () => (await readRollout(client, web)).canary?.state.weight, { timeout: 60_000 }).toBe(5);
  await rollout('abort');
  expect((await deploying).code).toBe(3);
  expect((await deploy(5, { 'x-berth-canary': '5%:1d' })).code).toBe(3);
});

test('Compose keys that contradict a canary are reported', async () => {
  const { code, stderr } = await deploy(6, { deploy: { mode: 'global' }, 'x-berth-canary-preview': 'on' });
  expect([code, stderr]).toEqual([
    1,
    expect.stringMatching(/x-berth-canary: .*DaemonSet.*x-berth-canary-preview: must be HEADER=VALUE/s),
  ]);
});
