import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePort, temporaryDirectory } from '@berth/testing';
import { expect, test } from 'vitest';
import { root } from '../system/support/command.ts';
import { loadedFiles } from './loaded-files.ts';

test('in a checkout, berth get loads neither the kinds nor a server, an agent or their libraries', async () => {
  await using directory = await temporaryDirectory('command');
  const kubeconfig = join(directory.path, 'kubeconfig');
  const settings = {
    'current-context': 'a',
    contexts: [{ name: 'a', context: { cluster: 'a', user: 'a' } }],
    clusters: [{ name: 'a', cluster: { server: `https://127.0.0.1:${await freePort()}` } }],
    users: [{ name: 'a', user: { token: 'a' } }],
  };
  writeFileSync(kubeconfig, JSON.stringify(settings));
  // With `--`, the command runs its sources, whether or not the checkout has a current bundle.
  const files = await loadedFiles(`${root}berth`, ['--kubeconfig', kubeconfig, '--', 'get', 'nodes']);
  expect(files).toContain(`${root}packages/cli/src/commands/get.ts`);
  const unneeded = /\/api\/src\/index\.ts|\/packages\/(?:control-plane|node-agent)\/|\/node_modules\/(?!commander\/)/;
  expect(files.filter((file) => unneeded.test(file.slice(root.length - 1)))).toEqual([]);
});
