import { berthCommand, commandGroups, examplesOf, processTerminal } from '@berth/cli';
import { serverFlags } from '@berth/control-plane';
import { agentFlags } from '@berth/node-agent';
import { code, type PageRow, type TableSource } from './page-rows.ts';

export const commandsPage = 'docs/reference/cli.md';

export const commandTables: readonly TableSource[] = [
  { page: commandsPage, heading: 'berth server', rows: () => flagRows(serverFlags) },
  { page: commandsPage, heading: 'berth agent', rows: () => flagRows(agentFlags) },
];

type Command = Awaited<ReturnType<typeof berthCommand>>;

/** Replaces everything below the heading "Commands" of the page with one section for each command. */
export async function withCommandSections(page: string): Promise<string> {
  const { commands } = await berthCommand(processTerminal());
  const groups = Object.entries(commandGroups).flatMap(([heading, names]) => [
    `### ${heading}`,
    ...names.flatMap((name) =>
      commands.filter((each) => each.name() === name).flatMap((each) => sectionsOf(each, name)),
    ),
  ]);
  return page.replace(/(?<=^## Commands\n).*?(?=^## )/ms, () => `\n${groups.join('\n\n')}\n\n`);
}

function sectionsOf(command: Command, path: string): readonly string[] {
  const help = command.createHelp();
  const below = help
    .visibleCommands(command)
    .filter((each) => each.name() !== 'help')
    .flatMap((each) => sectionsOf(each, `${path} ${each.name()}`));
  const flags = help
    .visibleOptions(command)
    .filter(({ long }) => long !== '--help')
    .map((option) => `| ${[code(option.flags), help.optionDescription(option)].map(cell).join(' | ')} |`);
  if (below.length > 0 && flags.length === 0) return below;
  const name = `berth ${path}`;
  const hasTable = commandTables.some(({ heading }) => heading === name);
  const usage = command.usage().replace(/^\[options\] ?(\[command\] ?)?/, '');
  const examples = examplesOf(path).map(({ comment, line }) => (comment ? `# ${comment}\n${line}` : line));
  return [
    `#### ${name}${hasTable ? ' FLAGS' : ''}`,
    `${code(`${name} ${usage}`.trim())}: ${command.description()}.`,
    ['```sh', ...examples, '```'].join('\n'),
    ...(hasTable ? [`[A table](#berth-${path}) lists its flags.`] : []),
    ...(flags.length > 0 ? [['| flag | meaning |', '| --- | --- |', ...flags].join('\n')] : []),
    ...below,
  ];
}

function cell(text: string): string {
  return text.replaceAll('|', '\\|');
}

function flagRows(table: typeof serverFlags): readonly PageRow[] {
  return Object.entries(table).map(([name, { help, value }]) => [code(`--${name} ${value}`.trim()), help]);
}
