import type { Command } from 'commander';
import { oneOf } from './flag-values.ts';

/** `client` only reads, and `server` also lets the server validate each write. */
export type DryRun = 'server' | 'client' | 'none';

/** Adds `--dry-run=MODE`. Without `=`, the flag means `server` and takes no value, as in `deploy --dry-run shop`. */
export function withDryRunFlag(command: Command): Command {
  const parse = command.parseOptions.bind(command);
  command.parseOptions = (args) => parse(args.map((arg) => (arg === '--dry-run' ? '--dry-run=server' : arg)));
  return command.option(
    '--dry-run <mode>',
    'save nothing: --dry-run=server, or --dry-run alone, validates on the server; --dry-run=client only reads; default: none',
    oneOf<readonly DryRun[]>(['server', 'client', 'none']),
    'none',
  );
}

/** The value of `options.dryRun` for `applyOne`. */
export function dryRunOf(mode: DryRun): boolean | 'client' {
  return mode === 'client' ? mode : mode === 'server';
}
