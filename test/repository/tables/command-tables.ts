import { berthCommand, commandGroups, examplesOf, processTerminal } from '@berth/cli';
import { serverFlags } from '@berth/control-plane';
import { agentFlags } from '@berth/node-agent';
import { code, codes, type PageRow, type TableSource } from './page-rows.ts';

const page = 'docs/reference/cli.md';
/** A flag that this many commands share, with the same description, is documented once for all of them. */
const commonFlagMinCommands = 3;
/** Simpler examples repeat the syntax in their row, so only `--help` shows them. */
const combinesFlags = / --\w.* --\w/;

export const commandTables: readonly TableSource[] = [
  ...Object.entries(commandGroups).map(([heading, names]) => ({ page, heading, rows: () => commandRows(names) })),
  { page, heading: 'Common flags', rows: commonFlagRows },
  {
    page,
    heading: 'berth server',
    rows: () => flagRows(serverFlags),
  },
  { page, heading: 'berth agent', rows: () => flagRows(agentFlags) },
];

type Command = Awaited<ReturnType<typeof berthCommand>>;

interface CommandHelp {
  /** The command with its arguments, e.g. `berth scale <type> [names...]`. */
  readonly call: string;
  readonly meaning: string;
  readonly example: string | undefined;
  readonly flags: readonly FlagHelp[];
}

interface FlagHelp {
  readonly flag: string;
  readonly meaning: string;
}

/** Collects the help of every command that does more than hold subcommands. */
async function commandHelps(): Promise<readonly CommandHelp[]> {
  const visit = (command: Command, path: string): readonly CommandHelp[] => {
    const help = command.createHelp();
    const below = help.visibleCommands(command).filter((each) => each.name() !== 'help');
    const flags = help
      .visibleOptions(command)
      .filter(({ long }) => long !== '--help')
      .map((option) => ({ flag: option.flags, meaning: help.optionDescription(option) }));
    const takes = command.usage().replace(/^\[options\] ?(\[command\] ?)?/, '');
    const example = examplesOf(path.replace(/^berth ?/, ''))
      .slice(0, 1)
      .find(({ line }) => combinesFlags.test(line))?.line;
    const itself = { call: `${path} ${takes}`.trim(), meaning: command.description(), example, flags };
    const isRunnable = below.length === 0 || (command.parent !== null && flags.length > 0);
    return [...(isRunnable ? [itself] : []), ...below.flatMap((each) => visit(each, `${path} ${each.name()}`))];
  };
  return visit(await berthCommand(processTerminal()), 'berth');
}

/** Commands that kubectl also has, and those of their flags that kubectl lacks. */
const likeKubectl = /^berth (?:get|describe|logs|exec|port-forward|cp|apply|delete|scale)\b/;
const ownFlags = /^--(?:at|no-wait|dry-run|wait|timeout|prune|applyset)\b/;

/** Decides where a flag is explained: with its command, among the common flags, or in kubectl's manual. */
function sectionOf(
  { call }: CommandHelp,
  { flag, meaning }: FlagHelp,
  common: ReadonlyMap<string, FlagHelp>,
): 'own' | 'common' | 'kubectl' {
  if (likeKubectl.test(call) && !ownFlags.test(flag)) return 'kubectl';
  return common.has(`${flag} ${meaning}`) ? 'common' : 'own';
}

function commonFlags(helps: readonly CommandHelp[]): ReadonlyMap<string, FlagHelp> {
  const ownOptions = helps.flatMap((help) => help.flags.filter((flag) => sectionOf(help, flag, new Map()) === 'own'));
  const alike = Map.groupBy(ownOptions, ({ flag, meaning }) => `${flag} ${meaning}`);
  return new Map(
    [...alike].flatMap(([key, flags]) =>
      flags[0] && flags.length >= commonFlagMinCommands ? [[key, flags[0]] as const] : [],
    ),
  );
}

async function commandRows(names: readonly string[]): Promise<readonly PageRow[]> {
  const helps = await commandHelps();
  const common = commonFlags(helps);
  const inGroup = helps.filter(({ call }) => names.includes(call.split(' ')[1] ?? ''));
  return inGroup.map((help, index) => {
    const {
      own = [],
      common: shared = [],
      kubectl = [],
    } = Object.groupBy(help.flags, (flag) => sectionOf(help, flag, common));
    const lines = [
      help.meaning,
      ...(kubectl.length === 0 ? [] : [`as in kubectl: ${shortFlags(kubectl)}`]),
      ...flagLines(own, inGroup.slice(0, index)),
      ...(shared.length === 0 ? [] : [shortFlags(shared)]),
      ...(help.example === undefined ? [] : [`Example: ${code(help.example)}`]),
    ];
    return [code(help.call), lines.join('<br>')];
  });
}

/** A flag that an earlier command of the table has explained refers to that command. */
function flagLines(flags: readonly FlagHelp[], earlier: readonly CommandHelp[]): readonly string[] {
  const bySource = Map.groupBy(flags, ({ flag, meaning }) =>
    earlier.find(
      (help) =>
        sectionOf(help, { flag, meaning }, new Map()) === 'own' &&
        help.flags.some((other) => other.flag === flag && other.meaning === meaning),
    ),
  );
  return [...bySource].flatMap(([source, alike]) =>
    source === undefined
      ? alike.map(({ flag, meaning }) => `${code(flag)} ${meaning}`)
      : `as in ${code(source.call.replace(/^berth | [<[].*/g, ''))}: ${shortFlags(alike)}`,
  );
}

const shortFlags = (flags: readonly FlagHelp[]): string => codes(flags.map(({ flag }) => flag.split(/[, ]/)[0] ?? ''));

async function commonFlagRows(): Promise<readonly PageRow[]> {
  return [...commonFlags(await commandHelps()).values()].map(({ flag, meaning }) => [code(flag), meaning]);
}

function flagRows(table: typeof serverFlags): readonly PageRow[] {
  return Object.entries(table).map(([name, { help, value }]) => [code(`--${name} ${value}`.trim()), help]);
}
