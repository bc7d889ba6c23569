// Which containers can start a database server, judged by their image and command.
import { isSameRepository } from '../core/v1/image-reference.ts';
import { hasParts } from '../core/v1/private-values.ts';
import type { DatabaseKind } from './database-kind.ts';
import { databaseKindOfImage, databaseKindOfProgram, databaseKinds } from './database-table.ts';

interface Program {
  readonly image?: string | undefined;
  readonly command?: readonly string[] | undefined;
  readonly args?: readonly string[] | undefined;
}

/** With `default`, the image decides what runs. */
type Started = DatabaseKind | 'default' | undefined;

/** They run the text after `-c`. */
const shells = new Set(['sh', 'ash', 'bash', 'dash', 'su', 'runuser']);
/** Their first operand is an account, which often has the name of the server's program. */
const accountSwitches = new Set(['gosu', 'su-exec', 'su', 'runuser']);
/** The entry point of the official images, which passes options to the server. */
const officialEntryPoint = 'docker-entrypoint.sh';
/** The words after which a command follows. */
const prefixes = new Set([
  ...[...shells, ...accountSwitches, officialEntryPoint, 'entrypoint.sh'],
  ...['exec', 'if', 'then', 'else', 'while', 'until', 'do', '{', '!', ''],
  ...['env', 'nice', 'nohup', 'numactl', 'setpriv', 'sudo', 'timeout', 'tini', 'dumb-init'],
]);
const optionsWithValue = new Set(['-u', '--user', '--reuid', '--regid', '-o', '-eo', '-euo']);

/** Whether the command is the image's default, only passes options to it, or runs the program of a server. */
export function isServerCommand(program: Program): boolean {
  return startedBy(program) !== undefined;
}

/** The server that the command names, or else the one that the image's name suggests for its default command. */
export function serverKindOf(program: Program): DatabaseKind | undefined {
  const started = startedBy(program);
  return started === 'default' ? databaseKindOfImage(program.image ?? '') : started;
}

/** Whether both can start a server of one kind. The default command of an unknown repository may be any server. */
export function mayRunSameServer(one: Program, other: Program): boolean {
  if (!isServerCommand(one) || !isServerCommand(other)) return false;
  const kind = serverKindOf(one);
  return (kind !== undefined && kind === serverKindOf(other)) || isSameRepository(one.image ?? '', other.image ?? '');
}

function startedBy({ args = [], command = [] }: Program): Started {
  const words = [...command, ...args];
  return (words[0] ?? '-').startsWith('-') ? 'default' : startedByWords(words);
}

function startedByWords(words: readonly string[]): Started {
  let prefix = '';
  let awaitsAccount = false;
  for (let at = 0; at < words.length; at++) {
    const word = words[at] ?? '';
    const name = word.slice(Math.max(word.lastIndexOf('/'), word.startsWith('(') ? 0 : -1) + 1);
    if (word.startsWith('-')) {
      if (prefix === officialEntryPoint) return 'default';
      if (shells.has(prefix) && (word.startsWith('--') ? word === '--command' : word.includes('c')))
        return commandsIn(words[at + 1] ?? '')
          .map(startedByWords)
          .find(Boolean);
      // With `runuser -u`, that value is the account.
      awaitsAccount &&= !optionsWithValue.has(word);
      if (optionsWithValue.has(word)) at++;
    } else if (awaitsAccount) awaitsAccount = false;
    else if (word.includes('=') || /^\d/.test(word)) continue;
    // The program or its options come from a Secret, so it may be the server.
    else if (word.startsWith('$(') && hasParts(word) && hasParts(name)) return 'default';
    else if (prefixes.has(name)) [prefix, awaitsAccount] = [name, accountSwitches.has(name)];
    else return databaseKindOfProgram(name) ?? databaseKinds.find(({ launchers }) => launchers.includes(name));
  }
  return undefined;
}

/** The words of each simple command of a shell script, without their quotes. */
function commandsIn(script: string): readonly (readonly string[])[] {
  const commands: string[][] = [[]];
  let word = '';
  /** The character that ends the present quotation or comment. */
  let closing = '';
  const text = `${script.replaceAll('\\\n', '')}\n`;
  for (let at = 0; at < text.length; at++) {
    const character = text.charAt(at);
    if (closing === '\n' && character !== '\n') continue;
    if (closing === '\n') closing = '';
    if (character === '\\' && closing !== "'") word += text.charAt(++at);
    else if (character === closing) closing = '';
    else if (closing !== '') word += character;
    else if (`'"`.includes(character)) closing = character;
    else if (character === '#' && word === '') closing = '\n';
    else if (!' \t\n;&|'.includes(character)) word += character;
    else {
      if (word !== '') commands.at(-1)?.push(word);
      if (!' \t'.includes(character)) commands.push([]);
      word = '';
    }
  }
  return commands;
}
