import { delimiter, join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { afterAll, expect, test } from 'vitest';
import { suiteWithCluster } from '../system/support/cluster-suite.ts';
import { root, run } from '../system/support/command.ts';

const directory = await temporaryDirectory('git-install');
afterAll(() => directory[Symbol.asyncDispose]());

/** The user's own Node.js and programs, without those of the checkout. */
const PATH = (process.env['PATH'] ?? '')
  .split(delimiter)
  .filter((each) => !each.includes('node_modules'))
  .join(delimiter);
const outside = { cwd: directory.path, env: { PATH }, timeoutMs: 600_000 };

// npm downloads the dependencies, and builds the last commit of this repository.
const cluster = suiteWithCluster(() =>
  run('npm', ['install', '--global', '--prefix', directory.path, `git+file://${root}`], outside),
);

test('installed from a Git URL, berth starts a cluster with a working demo', async () => {
  const berth = (...args: readonly string[]) =>
    run(join(directory.path, 'bin/berth'), args, { ...outside, env: { PATH, ...cluster.environment } });
  const printed = await berth('dev', 'up', '--demo', '--dcs', '1', '--nodes', '1', '--servers', '1', '--port', '0');
  const [url = ''] = /http:\S+/.exec(printed) ?? [];
  expect(await (await fetch(`${url}whoami`)).json()).toMatchObject({ node: 'node-1' });
  expect(await berth('dev', 'down')).toContain('The local cluster was removed.');
});
