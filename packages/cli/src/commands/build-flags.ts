import type { Command } from 'commander';
import { collected } from './flag-values.ts';

/** The flags that need a build, with the event that Commander emits for each. */
const building = ['build', 'no-cache', 'build-arg', 'push'];

/** The flags of `stack deploy` that control builds. Their values are `BuildFlags`. */
export function withBuildFlags(command: Command): Command {
  command
    .option('--build', 'build the images of all services with "build", whatever their pull_policy')
    .option('--no-build', 'never build; use the deployed or the named image')
    .option('--no-cache', "build without the builder's cache")
    .option(
      '--build-arg <key[=value]>',
      'build argument, by default with the value in the environment; may be repeated',
      collected,
    );
  // `--build` and `--no-build` share one value, so Commander cannot see their conflict.
  const given = new Set<string>();
  for (const flag of [...building, 'no-build']) command.on(`option:${flag}`, () => given.add(flag));
  return command.hook('preAction', () => {
    const other = building.find((flag) => given.has(flag));
    if (given.has('no-build') && other !== undefined)
      command.error(`error: option '--no-build' cannot be used with option '--${other}'`, {
        code: 'commander.conflictingOption',
      });
  });
}
