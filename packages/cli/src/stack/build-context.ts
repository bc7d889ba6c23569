import { existsSync, globSync, readFileSync } from 'node:fs';
import { join, matchesGlob, normalize } from 'node:path';
import type { BuildPlan } from '@berth/compose';

/** Deeper directories are not searched, because each deploy would then read the whole context twice. */
const replacedData = ['', '*/', '*/*/'].map((parents) => `${parents}*.before-restore-*`);

/** A restore keeps the previous `./data` beside it, under a name that the user's `.dockerignore` does not expect. */
export function replacedDataObstacles({
  args,
  context,
  origin,
}: Pick<BuildPlan, 'args' | 'context' | 'origin'>): readonly string[] {
  const found = globSync(replacedData, { cwd: context, exclude: ['node_modules'] });
  if (found.length === 0) return [];
  const dockerfile = args.find((arg) => arg.startsWith('--file='))?.slice('--file='.length);
  const own = `${dockerfile ?? join(context, 'Dockerfile')}.dockerignore`;
  const file = existsSync(own) ? own : join(context, '.dockerignore');
  const rules = existsSync(file) ? readFileSync(file, 'utf8').split('\n') : [];
  return found
    .filter((path) => !isIgnored(path, rules))
    .map(
      (path) =>
        `${origin}: the build would include ${join(context, path)}, which has the data from before a restore. Add the line "**/*.before-restore-*" to ${file} and to .gitignore, or move the directory away`,
    );
}

/** As in Docker, the last rule that matches the path or one of its parents decides. */
function isIgnored(path: string, rules: readonly string[]): boolean {
  const paths = path.split('/').map((_, at, parts) => parts.slice(0, at + 1).join('/'));
  const rule = rules
    .map((line) => line.trim())
    .findLast((line) => paths.some((each) => matchesGlob(each, normalize(line.replace(/^!?\/?|\/$/g, '')))));
  return rule?.startsWith('!') === false;
}
