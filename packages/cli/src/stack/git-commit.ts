import { existsSync, realpathSync } from 'node:fs';
import { basename, dirname, relative, resolve } from 'node:path';
import type { GitCommit, GitFacts } from '@berth/stack';
import { type ProcessError, runProcess } from '@berth/world';

/** After this time, Git counts as unable to answer. */
const timeoutMs = 10_000;
/** Beyond this distance, a shallow clone compares the times of the commits. */
const ancestorsMax = 50;

const runGit = (directory: string, ...args: readonly string[]): Promise<string> =>
  runProcess('git', ['-C', directory, '--no-optional-locks', '--literal-pathspecs', ...args], { timeoutMs });
const git: (...args: Parameters<typeof runGit>) => Promise<string | undefined> = (...args) =>
  runGit(...args).catch(() => undefined);

/** `commit` has the suffix `-dirty` after uncommitted changes. `refusal` is why Git has not answered. */
export async function gitHead(
  directory: string,
): Promise<{ readonly commit?: string; readonly head?: GitCommit; readonly refusal?: string }> {
  const [status, head, isUnpushed] = await Promise.all([
    runGit(directory, 'status', '--porcelain=v2', '--branch').catch((error: ProcessError) => error),
    describeCommit(directory, 'HEAD'),
    isHeadUnpushed(directory),
  ]);
  if (typeof status !== 'string') return { refusal: status.detail.replaceAll(/\s+/g, ' ') };
  const [id, branch] = [/^# branch\.oid ([\da-f]+)$/m, /^# branch\.head (?!\(detached\))(.+)$/m].map(
    (form) => form.exec(status)?.[1],
  );
  if (!id || !head) return {};
  const commit = /^[^#\n]/m.test(status) ? `${id}-dirty` : id;
  return { commit, head: { ...head, branch, ...(isUnpushed && { isUnpushed }) } };
}

async function isHeadUnpushed(directory: string): Promise<boolean> {
  // A pipeline has its commit from the remote, whichever references it has fetched.
  if (process.env['CI']) return false;
  const [remotes, unpushed] = await Promise.all([
    git(directory, 'remote'),
    git(directory, 'rev-list', '--max-count=1', 'HEAD', '--not', '--remotes'),
  ]);
  return Boolean(remotes && unpushed);
}

/** Only the text of a commit names the parents that a shallow clone lacks. */
async function describeCommit(directory: string, revision: string): Promise<GitCommit | undefined> {
  const [text = '', history = ''] = await Promise.all([
    git(directory, 'cat-file', 'commit', revision),
    git(directory, 'rev-list', '--date-order', `--max-count=${ancestorsMax + 1}`, revision, '--'),
  ]);
  const [header = ''] = text.split('\n\n');
  const [id, ...earlier] = history.match(/^\w{12}/gm) ?? [];
  const [tree, ...parents] = header.match(/(?<=^(?:tree|parent) )\w{12}/gm) ?? [];
  const time = Number(/^committer .* (\d+) [-+]\d+$/m.exec(header)?.[1]);
  return id && tree ? { id, tree, time, ancestors: [...new Set([...parents, ...earlier])] } : undefined;
}

/** How HEAD relates to the deployed commit `id`, as far as this clone can tell. */
export async function gitFacts(directory: string, head: GitCommit, id: string | undefined): Promise<GitFacts> {
  if (id === undefined || id === head.id || head.ancestors.includes(id))
    return { head, isShallow: false, relation: 'contained' };
  const own = (...args: readonly string[]) => git(directory, ...args);
  const [shallow, deployed, isAhead, isBehind] = await Promise.all([
    own('rev-parse', '--is-shallow-repository'),
    describeCommit(directory, id),
    own('merge-base', '--is-ancestor', id, 'HEAD'),
    own('merge-base', '--is-ancestor', 'HEAD', id),
  ]);
  // After a squash merge or a rebase, a merge of the deployed commit changes nothing.
  const isContained =
    isAhead !== undefined ||
    (isBehind === undefined && (await own('merge-tree', '--write-tree', 'HEAD', id))?.startsWith(head.tree));
  const relation = isContained ? 'contained' : isBehind === undefined ? undefined : 'behind';
  return { head, deployed, isShallow: shallow?.trim() !== 'false', relation };
}

/** Without Git, that is all files. Each directory is asked, because it may be in a submodule. */
export async function untrackedFiles(paths: readonly string[]): Promise<ReadonlySet<string>> {
  const lists = [...Map.groupBy(new Set(paths), (path) => dirname(path))].map(async ([directory, own]) => {
    const tracked = (await git(directory, 'ls-files', '-z', '--', ...own.map((path) => basename(path))))?.split('\0');
    return own.filter((path) => !tracked?.includes(basename(path)));
  });
  return new Set((await Promise.all(lists)).flat());
}

/** The name that a file has in every clone. A file outside `root` gets its absolute path. */
export function pathInCheckout(path: string, root: string): string {
  const whole = resolve(realDirectory(path), basename(path));
  const below = relative(existsSync(root) ? realpathSync(root) : root, whole);
  return below === '..' || below.startsWith('../') ? whole : below;
}

function realDirectory(path: string): string {
  const directory = dirname(path);
  return existsSync(directory) ? realpathSync(directory) : resolve(directory);
}
