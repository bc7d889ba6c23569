// Requires: kubectl, curl

import { execFile } from 'node:child_process';
import { readFile, symlink } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import { temporaryDirectory } from '@berth/testing';
import { expect, test } from 'vitest';
import { kubectlPath, presentReleases } from '../../packages/control-plane/test/http/kubectl.ts';
import { blocksOf } from '../repository/markdown.ts';
import { readSource } from '../repository/source-tree.ts';
import { realCluster } from './served-clusters.ts';

const separator = '--- next block ---';

test('the commands of docs/applications/api-with-curl.md print what the page shows', async () => {
  await using cluster = await realCluster();
  await using home = await temporaryDirectory('curl');
  await symlink(kubectlPath(presentReleases().at(-1) ?? '') ?? 'no supported kubectl', join(home.path, 'kubectl'));
  const blocks = blocksOf(readSource('docs/applications/api-with-curl.md'));
  const script = blocks.map(({ language, text }) => `${language === 'sh' ? text : ''}\necho '${separator}'`).join('\n');
  const env = {
    PATH: home.path + delimiter + process.env['PATH'],
    HOME: home.path,
    KUBECONFIG: cluster.kubeconfigPath,
  };
  const { stdout } = await promisify(execFile)('sh', ['-euc', script], { cwd: home.path, env });

  // A `text` block shows how the output of the block before it begins, with `…` for what it leaves out.
  const outputs = stdout.split(`${separator}\n`);
  const shown = [...blocks.entries()].filter(([, { language }]) => language === 'text');
  expect(shown).toHaveLength(4);
  for (const [index, { text }] of shown) {
    const pattern = text.split('…').map(RegExp.escape).join('.*');
    expect(outputs[index - 1]).toMatch(new RegExp(`^${pattern}`, 's'));
  }
  expect(JSON.parse(await readFile(join(home.path, 'berth-openapi.json'), 'utf8'))).toMatchObject({ openapi: '3.1.0' });
  expect((await cluster.send({ path: '/api/v1/namespaces/trial' })).status).toBe(404);
});
