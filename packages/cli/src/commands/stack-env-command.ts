import type { Command } from 'commander';
import type { StackContext } from '../stack/stack-context.ts';
import type { ProjectFlags } from '../stack/stack-project.ts';
import type { OutputFlags } from '../terminal/list-output.ts';
import { collected } from './flag-values.ts';
import { withJsonFlag } from './list-flags.ts';

type Flags<T = object> = T & { readonly namespace?: string };
type WithStack = (name: string, flags: Flags, work: (context: StackContext) => Promise<number>) => Promise<void>;

/** `berth stack env`: the settings that the cluster keeps for a stack. */
export function stackEnvCommand(env: Command, withStack: WithStack): void {
  env.description("store a stack's variables, Compose files and profiles in the cluster, for deploys from any machine");
  const settings = () => import('../stack/stack-env.ts');
  const add = (usage: string, description: string): Command =>
    env
      .command(usage)
      .description(description)
      .option('-n, --namespace <name>', 'namespace of the stack; default: the stack name');
  add('import <name> <file>', 'store the variables of an environment file; - is standard input')
    .option('--as <path>', 'store them in place of this env_file of the services')
    .action((name: string, file: string, flags: Flags<{ readonly as?: string }>) =>
      withStack(name, flags, async (context) => (await settings()).importVariables(context, file, undefined, flags.as)),
    );
  add('set <name> <variables...>', 'store variables given as NAME=VALUE; for NAME alone, ask or read a pipe')
    .option('--into <file>', 'add new variables to this imported file only, instead of to all')
    .action((name: string, words: readonly string[], flags: Flags<{ readonly into?: string }>) =>
      withStack(name, flags, async (context) => (await settings()).setVariables(context, words, undefined, flags.into)),
    );
  add('unset <name> <variables...>', 'remove stored variables').action(
    (name: string, names: readonly string[], flags: Flags) =>
      withStack(name, flags, async (context) => (await settings()).unsetVariables(context, names)),
  );
  withJsonFlag(add('ls <name>', 'list the stored files, profiles and variables, with masked values'))
    .alias('list')
    .action((name: string, flags: Flags<OutputFlags>) =>
      withStack(name, flags, async (context) => (await settings()).listSettings(context, flags)),
    );
  withFileFlags(add('use <name>', 'store the Compose files and the profiles that a deploy uses'))
    .option('--no-profiles', 'remove the stored profiles')
    .action((name: string, flags: ProjectFlags & { readonly profiles: boolean }) =>
      withStack(name, flags, async (context) =>
        (await settings()).useFiles(context, {
          files: flags.composeFile,
          profiles: flags.profile ?? (flags.profiles ? undefined : []),
        }),
      ),
    );
  add('rm <name>', 'delete the stored settings, so that deploys read local files again')
    .option('--yes', 'do not ask for confirmation', false)
    .action((name: string, flags: Flags<{ readonly yes: boolean }>) =>
      withStack(name, flags, async (context) => (await settings()).deleteSettings(context, flags)),
    );
}

/** Adds the flags that choose Compose files and profiles. */
export function withFileFlags(command: Command): Command {
  return command
    .option(
      '-c, --compose-file <file>',
      'Compose file; may be repeated, and later files override earlier ones; - is standard input (default compose.yaml)',
      collected,
    )
    .option('-f, --file <file>', 'the same as -c', (file) => {
      command.setOptionValue('composeFile', collected(file, command.getOptionValue('composeFile')));
    })
    .option('--profile <name>', 'also start the services of this profile; * enables all profiles', collected);
}
