import type { Command } from 'commander';
import type { StackContext } from '../stack/stack-context.ts';
import type { ProjectFlags } from '../stack/stack-project.ts';
import type { OutputFlags } from '../terminal/list-output.ts';
import { collected, wholeNumber } from './flag-values.ts';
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
  add('import <name> <file>', 'store an environment file as it is written; - is standard input')
    .option('--as <path>', 'store it in place of this file of the project')
    .option('--yes', 'do not ask before stored values are replaced', false)
    .action((name: string, file: string, flags: Flags<{ readonly as?: string; readonly yes: boolean }>) =>
      withStack(name, flags, async (context) =>
        (await settings()).importVariables(context, file, undefined, flags.as, flags),
      ),
    );
  add('set <name> <variables...>', 'store variables given as NAME=VALUE; for NAME alone, ask or read a pipe')
    .option('--into <file>', 'set them in this imported file only')
    .action((name: string, words: readonly string[], flags: Flags<{ readonly into?: string }>) =>
      withStack(name, flags, async (context) => (await settings()).setVariables(context, words, undefined, flags.into)),
    );
  add('unset <name> <variables...>', 'remove stored variables')
    .option('--from <file>', 'remove them from this imported file only')
    .action((name: string, names: readonly string[], flags: Flags<{ readonly from?: string }>) =>
      withStack(name, flags, async (context) => (await settings()).unsetVariables(context, names, flags.from)),
    );
  add('revert <name>', 'store an earlier version of the settings again')
    .argument('<version>', 'a version, as a change or `berth stack history` has printed it', wholeNumber)
    .option('--yes', 'do not ask before stored values are replaced', false)
    .action((name: string, version: number, flags: Flags<{ readonly yes: boolean }>) =>
      withStack(name, flags, async (context) => (await settings()).revertSettings(context, version, flags)),
    );
  withJsonFlag(add('ls <name>', 'list the stored files, profiles and variables, with masked values'))
    .alias('list')
    .action((name: string, flags: Flags<OutputFlags>) =>
      withStack(name, flags, async (context) => (await settings()).listSettings(context, flags)),
    );
  withFileFlags(add('use <name>', 'store the Compose files and the profiles that a deploy uses'))
    .option('--no-profiles', 'remove the stored profiles')
    .option('--env-file <file>', "use a service's imported file also for the Compose files; may be repeated", collected)
    .option('--no-env-files', "use no service's file for the Compose files")
    .option('--rehearse', 'rehearse every deploy on a copy first')
    .option('--no-rehearse', 'end that')
    .action(
      (
        name: string,
        flags: ProjectFlags & Readonly<Record<'envFiles' | 'profiles', boolean>> & { readonly rehearse?: boolean },
      ) =>
        withStack(name, flags, async (context) =>
          (await settings()).useFiles(context, {
            files: flags.composeFile,
            rehearses: flags.rehearse,
            profiles: flags.profile ?? (flags.profiles ? undefined : []),
            envFiles: flags.envFile ?? (flags.envFiles ? undefined : []),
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
