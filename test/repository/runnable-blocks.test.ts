import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { blocksOf } from './markdown.ts';
import { clusterBlocks, clusterScripts, runnableBlocks } from './runnable-blocks.ts';
import { readSource, root, sourceFiles } from './source-tree.ts';

const standaloneBlocks = runnableBlocks.filter(({ needsCluster }) => !needsCluster);

test.each(standaloneBlocks)('the commands at $page:$line run', async ({ commands }) => {
  await expect(promisify(execFile)('sh', ['-euc', commands], { cwd: root })).resolves.toBeDefined();
});

test.each([...clusterBlocks])('%s removes the cluster that it starts', (_page, blocks) => {
  expect(blocks.at(0)?.commands).toMatch(/\b(?:npm run up|dev up)\b/);
  expect(blocks.at(-1)?.commands).toMatch(/\b(?:npm run down|dev down)\b/);
});

test('pages that share a cluster remove it only once, at the end', () => {
  const script = clusterScripts.find(({ pages }) => pages.includes(' and '))?.script ?? '';
  expect(script.match(/^npm run down$/gm)).toHaveLength(1);
  expect(script).toMatch(/npm run down$/);
});

test('code fences use only known languages and tags', () => {
  const machines = ['machine-1', 'machine-2', 'machine-3'];
  // Run by test/long/disaster-recovery.test.ts.
  machines.push('old-server', 'new-server', 'new-node');
  // Run by test/system/local-cluster/team.ts.
  const users = ['as-administrator', 'as-team-member'];
  // Run by test/rest-api/curl-page.test.ts.
  users.push('as-api-client');
  const known = new Set([
    '',
    'text',
    'sh',
    'ts',
    'json',
    'yaml',
    'ini',
    'hcl',
    'dockerfile',
    'runnable',
    'cluster',
    'terminal',
    'fails',
    ...machines,
    ...users,
  ]);
  const unknown = sourceFiles()
    .filter((file) => file.endsWith('.md'))
    .flatMap((page) =>
      blocksOf(readSource(page)).flatMap(({ language, line, words }) =>
        [language, ...words].filter((word) => !known.has(word)).map((word) => `${page}:${line}: ${word}`),
      ),
    );
  expect(unknown).toEqual([]);
});

test('every npm script that a page names exists', () => {
  const { scripts } = JSON.parse(readSource('package.json')) as { readonly scripts: Readonly<Record<string, string>> };
  const missing = sourceFiles()
    .filter((file) => file.endsWith('.md'))
    .flatMap((page) =>
      [...readSource(page).matchAll(/\bnpm run ([a-z][a-z:-]*)/g)].map(([, name = '']) => ({ page, name })),
    )
    .filter(({ name }) => scripts[name] === undefined);
  expect(missing).toEqual([]);
});
