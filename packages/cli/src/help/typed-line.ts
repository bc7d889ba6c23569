import type { Command, Option } from 'commander';

/** The words of an unfinished shell line, without their quotes. Nothing is expanded. */
interface ShellWords {
  readonly before: readonly string[];
  /** The word at the end of the line. Empty after a space. */
  readonly current: string;
  /** The quote that is still open, or an empty string. */
  readonly quote: string;
}

export function shellWords(line: string): ShellWords {
  const before: string[] = [];
  let current: string | undefined;
  let quote = '';
  for (let at = 0; at < line.length; at++) {
    let text = line.charAt(at);
    if (quote === '' && /[ \t\n]/.test(text)) {
      if (current !== undefined) before.push(current);
      current = undefined;
      continue;
    }
    if (text === '\\' && (quote === '' || (quote === '"' && /["\\$`\n]/.test(line.charAt(at + 1))))) {
      text = line.charAt(++at);
      if (text === '\n') continue;
    } else if (text === quote || (quote === '' && /["']/.test(text))) {
      quote = quote === '' ? text : '';
      text = '';
    }
    current = (current ?? '') + text;
  }
  return { before, current: current ?? '', quote };
}

/** What the words before the cursor mean. */
export interface TypedLine {
  readonly command: Command;
  /** The arguments of the command. */
  readonly operands: readonly string[];
  /** The last value of each flag, by its long name. Empty for a flag without a value. */
  readonly values: ReadonlyMap<string, string>;
  /** The flag whose value comes next, unless the flag is variadic and another flag follows. */
  readonly pending: { readonly option: Option; readonly isRequired: boolean } | undefined;
  /** Whether the command accepts no more flags, as after `--`. */
  readonly hasFlagsEnded: boolean;
}

/** Follows the words through the command tree. Commander's parser cannot do this, because it rejects an unfinished line. */
export function readWords(berth: Command, words: readonly string[]): TypedLine {
  const operands: string[] = [];
  const values = new Map<string, string>();
  let command = berth;
  let pending: TypedLine['pending'];
  let hasFlagsEnded = false;
  for (const word of words) {
    const isFlag = !hasFlagsEnded && /^-./.test(word);
    if (pending !== undefined && (pending.isRequired || !isFlag)) {
      values.set(pending.option.long ?? '', word);
      pending = pending.option.variadic ? { option: pending.option, isRequired: false } : undefined;
    } else if (isFlag) {
      hasFlagsEnded = word === '--';
      pending = undefined;
      for (const { option, value } of flagsIn(command, word)) {
        values.set(option.long ?? '', value ?? '');
        // `--dry-run` takes its value only after `=`.
        if (value === undefined && option.required && option.long !== '--dry-run')
          pending = { option, isRequired: true };
      }
    } else {
      const below = operands.length === 0 ? command.commands.find((each) => each.name() === word) : undefined;
      if (below === undefined) operands.push(word);
      command = below ?? command;
      // The words after the target of `exec` belong to the remote command.
      hasFlagsEnded ||= command.name() === 'exec' && operands.length > 0;
    }
  }
  return { command, operands, values, pending, hasFlagsEnded };
}

interface TypedFlag {
  readonly option: Option;
  readonly value: string | undefined;
}

/** The known flags in a word such as `--namespace=shop`, `-nshop` or `-it`. */
export function flagsIn(command: Command, word: string): readonly TypedFlag[] {
  const [, name, value] = /^(--[^=]*)(?:=(.*))?$/s.exec(word) ?? [];
  if (name !== undefined)
    return command.options.filter(({ long }) => long === name).map((option) => ({ option, value }));
  const found: TypedFlag[] = [];
  for (let at = 1; word.startsWith('-') && at < word.length; at++) {
    const option = command.options.find(({ short }) => short === `-${word.charAt(at)}`);
    if (option === undefined) break;
    if (option.required) return [...found, { option, value: word.slice(at + 1) || undefined }];
    found.push({ option, value: undefined });
  }
  return found;
}
