import { type Command, Option } from 'commander';
import { serviceFlagTable } from '../service/flag-value.ts';
import { ClusterNames, type ClusterSettings } from './cluster-names.ts';
import { argumentSource, flagSource, type Source } from './completion-sources.ts';
import { flagsIn, readWords, shellWords, type TypedLine } from './typed-line.ts';

export interface Candidate {
  /** The whole word, without quotes. */
  readonly word: string;
  readonly description?: string;
}

/** The shell completes paths itself. */
export type Completion = 'files' | 'directories' | readonly Candidate[];

/** Completes the last word of a line that starts with the program's name. It may add flags to the command tree. */
export async function complete(berth: Command, line: string, settings: ClusterSettings): Promise<Completion> {
  const { before, current } = shellWords(line);
  if (/^\d?[<>]+$/.test(before.at(-1) ?? '')) return 'files';
  const typed = await readWithServiceFlags(berth, before.slice(1));
  const completion = await completeWord(typed, current, settings);
  if (typeof completion === 'string') return completion;
  // A control character in a name would break the lines of the reply, or reach the terminal.
  const matching = completion.filter(({ word }) => word.startsWith(current) && !/\p{Cc}/u.test(word));
  return [...new Map(matching.map((each) => [each.word, each])).values()];
}

/** Servers and agents have their own flag tables, which take long to load. */
async function readWithServiceFlags(berth: Command, words: readonly string[]): Promise<TypedLine> {
  const typed = readWords(berth, words);
  const { command, hasFlagsEnded } = typed;
  const passedTo = /^(agent|server)-flags$/.exec(command.registeredArguments.at(-1)?.name() ?? '')?.[1];
  if (hasFlagsEnded && passedTo !== undefined)
    return readWithServiceFlags(berth, [passedTo, 'install', ...words.slice(words.indexOf('--') + 1)]);
  const role = (command.name() === 'install' ? command.parent : command)?.name();
  if (role !== 'server' && role !== 'agent') return typed;
  const table = await serviceFlagTable(role);
  for (const [name, { help, value }] of Object.entries(table)) {
    if (command.options.some(({ long }) => long === `--${name}`)) continue;
    const option = new Option(value === '' ? `--${name}` : `--${name} <${value.toLowerCase()}>`, help);
    const choices = /^one of ([\w, ]+\w)/.exec(help)?.[1]?.split(', ');
    command.addOption(choices === undefined ? option : option.choices(choices));
  }
  return readWords(berth, words);
}

async function completeWord(typed: TypedLine, current: string, settings: ClusterSettings): Promise<Completion> {
  const { command, hasFlagsEnded, operands, pending } = typed;
  const fromSource = async (source: Source | undefined, prefix = ''): Promise<Completion> => {
    if (typeof source !== 'function') return source ?? [];
    using cluster = new ClusterNames(typed.values, settings);
    try {
      const words = await source({ ...typed, cluster, current: current.slice(prefix.length) });
      return words === 'files' ? words : words.map((word) => ({ word: prefix + word }));
    } catch {
      // A message would appear in the middle of the user's line. The command reports the error when it runs.
      return [];
    }
  };
  const isFlag = !hasFlagsEnded && current.startsWith('-');
  if (pending !== undefined && (pending.isRequired || !isFlag)) return fromSource(flagSource(command, pending.option));
  if (isFlag) {
    const { option, value } = flagsIn(command, current).at(-1) ?? {};
    if (option === undefined || value === undefined) return flagCandidates(command);
    return fromSource(flagSource(command, option), current.slice(0, current.length - value.length));
  }
  const isHelp = operands.length === 1 && operands[0] === 'help';
  const help = command.createHelp();
  const subcommands = (operands.length === 0 || isHelp ? help.visibleCommands(command) : [])
    .filter((each) => each.name().startsWith(current))
    .map((each) => ({ word: each.name(), description: each.description() }));
  const source = argumentSource(command, operands.length);
  // `berth drill` takes a file or a subcommand.
  const isArgument = subcommands.length === 0 || (current === '' && source !== undefined);
  return isArgument ? fromSource(source) : subcommands;
}

function flagCandidates(command: Command): readonly Candidate[] {
  const options = command.createHelp().visibleOptions(command);
  return options.flatMap(({ description, long, short }) =>
    [long, short].flatMap((word) => (word === undefined ? [] : [{ word, description }])),
  );
}
