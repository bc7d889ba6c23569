import type { Command } from 'commander';
import { oneOf, seconds, wholeNumber } from './flag-values.ts';
import type { ObjectCommands } from './object-commands.ts';
import type { RolloutFlags } from './rollout.ts';

/** `berth rollout status`, `promote` and `abort`. */
export function rolloutCommand(rollout: Command, { terminal, withClient, world }: ObjectCommands): void {
  rollout.description("follow, promote or abort a Deployment's rollout");
  const add = (verb: 'status' | 'promote' | 'abort', description: string): Command =>
    rollout
      .command(`${verb} <deployment> [name]`)
      .description(description)
      .option('-n, --namespace <name>', 'namespace to use')
      .option('--revision <number>', 'fail if the latest revision is another one', wholeNumber)
      .action(async (first: string, name: string | undefined, flags: RolloutFlags) =>
        withClient(async (client) => {
          const commands = await import('./rollout.ts');
          return commands[verb]({ client, terminal, world }, name === undefined ? first : `${first}/${name}`, flags);
        }),
      );
  add('status', 'wait for a rollout and compare its revisions; exit code 3 after a rollback, 5 at a manual step')
    .option('--no-wait', 'print the present state; exit code 4 while the rollout continues')
    .option('--timeout <time>', 'how long to wait, e.g. 90s, 10m; default: without a limit', seconds)
    .option('-o, --output <format>', 'print only the final state, as json', oneOf(['json']));
  add('promote', 'end the current canary step').option('--all', 'skip the remaining steps too');
  add('abort', 'return the traffic to the stable revision');
}
