import type { Command } from 'commander';
import { examplesText } from './examples.ts';

/** The headings of `berth --help` and of the reference page, each with its commands in the order in which they appear. */
export const commandGroups: Readonly<Record<string, readonly string[]>> = {
  'Get started': ['dev', 'status', 'dashboard', 'kubeconfig'],
  'Deploy applications': ['apply', 'diff', 'delete', 'scale', 'rollout', 'stack', 'image'],
  'Inspect and debug': ['get', 'describe', 'logs', 'exec', 'port-forward', 'cp', 'explain', 'history', 'why'],
  'Try changes and failures': ['plan', 'fork', 'drill', 'migrate'],
  'Install and upgrade': ['server', 'agent', 'node', 'member', 'upgrade', 'uninstall', 'cleanup'],
  'Operate the cluster': ['network', 'volume', 'rebalance', 'health', 'notifications', 'support-bundle'],
  'Manage access and keys': ['admin', 'user', 'token', 'ca', 'secrets'],
  'Back up and recover': ['backup', 'restore', 'snapshot', 'recover'],
  'Other commands': ['completion', 'version'],
};

/** The words that follow `berth` to name a command, such as `stack deploy`. Empty for `berth` itself. */
export function commandPath(command: Command): string {
  return command.parent === null ? '' : `${commandPath(command.parent)} ${command.name()}`.trim();
}

/**
 * Turns `help stack deploy` into `stack deploy --help`, because Commander's help command reads only one word. Further
 * words are dropped, since a command could pass `--help` on to a container. Undefined for other arguments.
 */
export function helpArguments(berth: Command, [first, ...words]: readonly string[]): readonly string[] | undefined {
  if (first !== 'help') return undefined;
  let command = berth;
  for (const word of words) {
    const below = command.commands.find((each) => each.name() === word || each.aliases().includes(word));
    if (below === undefined) break;
    command = below;
  }
  return command === berth ? undefined : [...commandPath(command).split(' '), '--help'];
}

/** Adds the groups and examples to the finished command tree. */
export function addGroupsAndExamples(berth: Command): void {
  for (const [heading, names] of Object.entries(commandGroups))
    for (const command of berth.commands) if (names.includes(command.name())) command.helpGroup(`${heading}:`);
  // Commander prints groups and commands in the order of this array.
  const order = Object.values(commandGroups).flat();
  (berth.commands as Command[]).sort((one, other) => order.indexOf(one.name()) - order.indexOf(other.name()));
  berth
    .commandsGroup('Other commands:')
    .helpCommand('help [command]', 'show the flags and examples of a command')
    .configureHelp({ ...berth.configureHelp(), subcommandTerm: (command) => command.name() })
    .addHelpText('afterAll', ({ command }) => examplesText(commandPath(command)));
}
