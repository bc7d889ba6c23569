import { wholeAmount } from '@berth/api';
import { parseDurationMs } from '@berth/api/basics';
import { Command, CommanderError, Option } from 'commander';

export interface ListenAddress {
  readonly host: string;
  readonly port: number;
}

export interface Flag {
  /** The placeholder for the value in the help. It is empty for a flag that takes no value. */
  readonly value: string;
  /** The flag can be repeated. */
  readonly multiple?: true;
  readonly help: string;
}

/** Inclusive bounds. The default `min` is 1. */
export interface IntegerRange {
  readonly min?: number;
  readonly max?: number;
  /** Explains the range in the error message. */
  readonly note?: string;
}

/** Flags by name, without the leading dashes. */
export type FlagTable = Readonly<Record<string, Flag>>;

/** An invalid command line. The message names the flag. */
export class UsageError extends Error {
  constructor(message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = 'UsageError';
  }
}

/** The output of `--help`, with one line for each flag. */
export function usageText(command: string, description: string, table: FlagTable): string {
  const rows = Object.entries(table).map(([name, { help, value }]) => [`  --${name} ${value}`, help] as const);
  const width = Math.max(...rows.map(([flag]) => flag.length)) + 2;
  const lines = rows.map(([flag, help]) => `${flag.padEnd(width)}${help}`);
  return `Usage: ${command} [flags]\n\n${description}\n\n${lines.join('\n')}\n`;
}

const publicPlaceholder = /^(?:CIDR|CLAIM|COUNT|DIR|DURATION|FILE|HOST.*|LEVEL|MIB|NAME|PORT|true\|false)$/;

/** A parsed command line. Each accessor validates the value, throws a `UsageError` if it is invalid, and returns undefined for an absent flag. */
export class Flags {
  readonly #values = new Map<string, string[]>();

  /** `argv` does not include the program and the command. */
  constructor(argv: readonly string[], table: FlagTable) {
    const command = new Command()
      .helpOption(false)
      .exitOverride()
      .configureOutput({ writeErr: () => undefined });
    for (const [name, { value }] of Object.entries(table)) {
      command.addOption(new Option(value === '' ? `--${name}` : `--${name} <value>`));
      command.on(`option:${name}`, (given: string = '') => {
        // Commander would take the next flag as the value, for example when a shell variable is empty.
        if (given.startsWith('--') && !argv.includes(`--${name}=${given}`))
          throw new UsageError(`--${name} needs a value, but is followed by ${given}`);
        this.#values.set(name, [...this.texts(name), given]);
      });
    }
    command.argument('[rest...]').action(([first]: readonly string[]) => {
      if (first !== undefined) throw new UsageError(`unexpected argument ${JSON.stringify(first)}: expected a flag`);
    });
    try {
      command.parse(argv, { from: 'user' });
    } catch (error) {
      if (!(error instanceof CommanderError)) throw error;
      throw new UsageError(error.message.replace(/^error: /, ''), { cause: error });
    }
  }

  /** The flags that were given. A value is shown only if its placeholder is known to stand for no secret. */
  withoutSecrets(table: FlagTable): Readonly<Record<string, string>> {
    const shown = [...this.#values].map(([name, values]) => {
      const { multiple, value = '' } = table[name] ?? {};
      const text = values.slice(multiple ? 0 : -1).join();
      const isPublic = value === 'URL' ? !/[@?#]/.test(text) : publicPlaceholder.test(value);
      return [name, isPublic ? text : '[redacted]'];
    });
    return Object.fromEntries(shown);
  }

  has(name: string): boolean {
    return this.#values.has(name);
  }

  /** All values of a flag that can be repeated. */
  texts(name: string): readonly string[] {
    return this.#values.get(name) ?? [];
  }

  /** The last value, which may be empty. */
  raw(name: string): string | undefined {
    return this.texts(name).at(-1);
  }

  /** The last value, which must not be empty. */
  text(name: string): string | undefined {
    const value = this.raw(name);
    if (value === '') throw new UsageError(`--${name} must not be empty`);
    return value;
  }

  oneOf<T extends string>(name: string, allowed: readonly T[]): T | undefined {
    return this.#parsed(name, `be one of ${allowed.join(', ')}`, (text) => allowed.find((each) => each === text));
  }

  address(name: string): ListenAddress | undefined {
    return this.#parsed(name, 'look like "0.0.0.0:6443" or "[::]:6443"', (text) => {
      const [, bracketed, plain, port] = /^(?:\[([0-9a-fA-F:]+)\]|([^:]*)):([0-9]{1,5})$/.exec(text) ?? [];
      if (port === undefined || Number(port) > 65_535) return undefined;
      return { host: bracketed ?? (plain || '0.0.0.0'), port: Number(port) };
    });
  }

  integer(name: string, { min = 1, max = 9_999_999, note = '' }: IntegerRange = {}): number | undefined {
    return this.#parsed(name, `be a whole number from ${min} to ${max}${note === '' ? '' : ` (${note})`}`, (text) =>
      /^\d+$/.test(text) && Number(text) >= min && Number(text) <= max ? Number(text) : undefined,
    );
  }

  durationMs(name: string): number | undefined {
    return this.#parsed(name, 'be a duration such as 500ms, 90s, 1h30m or 7d', parseDurationMs);
  }

  bytes(name: string): number | undefined {
    return this.#parsed(name, 'be an amount such as 500Mi or 2Gi', (text) =>
      /^[1-9]\d{0,5}[MG]i?$/.test(text) ? wholeAmount(text) : undefined,
    );
  }

  #parsed<T>(name: string, expected: string, parse: (text: string) => T | undefined): T | undefined {
    const text = this.text(name);
    if (text === undefined) return undefined;
    const value = parse(text);
    if (value === undefined) throw new UsageError(`--${name} must ${expected}, got ${JSON.stringify(text)}`);
    return value;
  }
}
