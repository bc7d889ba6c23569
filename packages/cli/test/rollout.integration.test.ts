// Virtual time. This is an integration test because `stack deploy` starts Git.

import type { JsonClient, JsonRequest } from '@berth/api';
import { actOnRollout, readRollout } from '@berth/client';
import { afterAll, expect, test } from 'vitest';
import { VirtualCluster } from '../../../test/support/commands/virtual-cluster.ts';
import { type ObjectCommands, objectCommands } from '../src/commands/object-commands.ts';
import { rolloutCommand } from '../src/commands/rollout-command.ts';
import { stackCommand } from '../src/commands/stack-command.ts';
import { emptyCommand } from './cluster-fixture.ts';

const cluster = await VirtualCluster.open({ modelledNodes: 2 });
afterAll(() => cluster[Symbol.asyncDispose]());
const { client } = cluster;
const web = { namespace: 'blog', name: 'web' };

/** Runs a command line. An error counts as exit code 1, as in `runCommandLine`. */
async function berth(...args: readonly string[]) {
  const { client, terminal, world } = cluster.contextOf();
  let code: number | undefined;
  const withClient: ObjectCommands['withClient'] = async (work) => {
    code = await work(client);
  };
  const [root, commands] = [emptyCommand('berth'), { terminal, world, withClient }];
  objectCommands(root, commands);
  rolloutCommand(root.command('rollout'), commands);
  stackCommand(root.command('stack'), commands);
  await root.parseAsync(args, { from: 'user' }).catch((error: Error) => {
    terminal.error(error.message);
    code = 1;
  });
  const { err, out } = terminal.take();
  return { code, stdout: out.join('\n'), stderr: err.join('\n') };
}

const rollout = (verb: string, ...flags: string[]) => berth('rollout', verb, 'deployment/web', '-n', 'blog', ...flags);

async function deploy(version: number, more: object = {}) {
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
  return await berth('stack', 'deploy', '-c', await cluster.file('compose.yaml', JSON.stringify({ services })), 'blog');
}

test('a Compose service waits at manual steps, and the commands promote and abort it', async () => {
  expect(await deploy(1)).toMatchObject({ code: 0 });
  expect(await deploy(2)).toMatchObject({ code: 5, stderr: expect.stringContaining('berth rollout promote') });
  await cluster.world.runFor(20 * 60_000);
  expect(await berth('status')).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('in step 1 of 2 with 5% of the traffic'),
  });
  expect(await rollout('promote', '--revision', '1')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('is at revision 2'),
  });
  expect(await berth('rollout', 'abort', 'deployment/front', '-n', 'blog')).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/no new revision yet \(it waits for .*deployment\/web.*apply the previous template/),
  });
  const first = await readRollout(client, web);
  expect((await rollout('promote')).stdout).toBe('deployment/web: revision 2 promoted past step 1');
  const { code, stdout } = await rollout('status');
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
  expect((await rollout('status')).code).toBe(0);
  expect((await rollout('abort')).stderr).toContain('is already rolled out');
});

test('stack deploy exits with 3 after an abort, also when it is repeated', async () => {
  const aborting = cluster.whileWaiting(30_000, async () => {
    expect((await readRollout(client, web)).canary?.state.weight).toBe(5);
    await rollout('abort');
  });
  const [{ code }] = await Promise.all([deploy(5, { 'x-berth-canary': '5%:1d' }), aborting]);
  expect(code).toBe(3);
  expect((await deploy(5, { 'x-berth-canary': '5%:1d' })).code).toBe(3);
});

test('Compose keys that contradict a canary are reported', async () => {
  const { code, stderr } = await deploy(6, { deploy: { mode: 'global' }, 'x-berth-canary-preview': 'on' });
  expect([code, stderr]).toEqual([
    1,
    expect.stringMatching(/x-berth-canary: .*DaemonSet.*x-berth-canary-preview: must be HEADER=VALUE/s),
  ]);
});
