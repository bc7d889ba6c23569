import { existsSync, globSync, readFileSync } from 'node:fs';
import { join, matchesGlob, normalize } from 'node:path';
import { imageBaseName } from '@berth/api';
import { type BuildPlan, isRemoteContext } from '@berth/compose';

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
  const own = `${dockerfilePath({ args, context })}.dockerignore`;
  const file = existsSync(own) ? own : join(context, '.dockerignore');
  const rules = existsSync(file) ? readFileSync(file, 'utf8').split('\n') : [];
  return found
    .filter((path) => !isIgnored(path, rules))
    .map(
      (path) =>
        `${origin}: the build would include ${join(context, path)}, which has the data from before a restore. Add the line "**/*.before-restore-*" to ${file} and to .gitignore, or move the directory away`,
    );
}

function dockerfilePath({ args, context }: Pick<BuildPlan, 'args' | 'context'>): string {
  const named = args.find((arg) => arg.startsWith('--file='))?.slice('--file='.length);
  const lowercase = join(context, 'dockerfile');
  return named ?? (existsSync(lowercase) ? lowercase : join(context, 'Dockerfile'));
}

/** The local context or Dockerfile that the build needs, and that does not exist. */
export function missingBuildFile(plan: BuildPlan): string | undefined {
  if (isRemoteContext(plan.context)) return undefined;
  return [plan.context, ...(plan.dockerfile === undefined ? [dockerfilePath(plan)] : [])].find(
    (path) => !existsSync(path),
  );
}

/** Empty if it is not on this machine. */
export function dockerfileOf(plan: BuildPlan): string {
  const path = dockerfilePath(plan);
  return plan.dockerfile ?? (existsSync(path) ? readFileSync(path, 'utf8') : '');
}

/** Whether the options or the Dockerfile of a build contain this name, so that the build may use that image. */
export function mentionsImage(plan: BuildPlan, image: string): boolean {
  const dockerfile = dockerfileOf(plan);
  const name = imageBaseName(image);
  const options = plan.args.filter((arg) => /^--build-(?:arg|context)=/.test(arg));
  return [...options, ...dockerfile.split('\n').filter((line) => /^\s*ARG|from/i.test(line))].some((text) =>
    text.includes(name),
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
