import { blocksOf } from './markdown.ts';
import { readSource, sourceFiles } from './source-tree.ts';

/**
 * A fenced `sh` block with the tag `runnable`, which tests execute. Blocks that also have the tag `cluster` form one
 * script per page, which starts a local cluster and removes it again.
 */
export interface RunnableBlock {
  readonly page: string;
  readonly line: number;
  readonly commands: string;
  readonly needsCluster: boolean;
}

export const runnableBlocks: readonly RunnableBlock[] = sourceFiles()
  .filter((file) => file.endsWith('.md'))
  .flatMap((page) =>
    blocksOf(readSource(page))
      .filter(({ language, words }) => language === 'sh' && words.includes('runnable'))
      .map(({ line, text, words }) => ({ page, line, commands: text, needsCluster: words.includes('cluster') })),
  );

/** The blocks that need a cluster, by page. */
export const clusterBlocks: ReadonlyMap<string, readonly RunnableBlock[]> = Map.groupBy(
  runnableBlocks.filter(({ needsCluster }) => needsCluster),
  ({ page }) => page,
);

/**
 * Pages that run on one cluster, in this order, to save its startup time. `npm run up` leaves a running cluster as it
 * is. The tutorial comes first, because it checks that the cluster is healthy.
 */
const pagesSharingACluster: readonly string[] = ['docs/start/tutorial.md', 'docs/operations/time-travel.md'];

export interface ClusterScript {
  readonly pages: string;
  readonly script: string;
}

export const clusterScripts: readonly ClusterScript[] = [
  pagesSharingACluster,
  ...[...clusterBlocks.keys()].filter((page) => !pagesSharingACluster.includes(page)).map((page) => [page]),
].map((pages) => ({
  pages: pages.join(' and '),
  // Only the last page removes the cluster.
  script: pages
    .map((page) => (page === pages.at(-1) ? scriptOf(page) : scriptOf(page).replace(/\nnpm run down$/, '')))
    .join('\n'),
}));

function scriptOf(page: string): string {
  const blocks = clusterBlocks.get(page);
  if (blocks === undefined) throw new Error(`${page} has no block tagged "runnable cluster"`);
  return blocks.map(({ commands, line }) => `: '${page}:${line}'\n${commands}`).join('\n');
}
