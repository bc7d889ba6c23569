export type ResticFailure =
  | 'not-installed'
  | 'wrong-password'
  | 'full'
  | 'locked'
  | 'no-repository'
  | 'damaged'
  | 'other';

/** A failure of restic, with a message for users. */
export class ResticError extends Error {
  readonly failure: ResticFailure;

  constructor(failure: ResticFailure, message: string) {
    super(message);
    this.name = 'ResticError';
    this.failure = failure;
  }
}

const noSpace = /no space left|quota exceeded|minimum free (?:disk|drive) threshold|storage ?full/i;
const missing = /no such file or directory|does not exist/;

/** The first match applies. restic 0.14 has the same exit code for all of them. */
const patterns: readonly (readonly [ResticFailure, RegExp])[] = [
  ['not-installed', /restic: (?:command )?not found|failed to execute restic|spawn restic ENOENT/],
  ['wrong-password', /wrong password/],
  ['full', noSpace],
  ['locked', /already locked/],
  ['no-repository', new RegExp(`(?:unable to open config file|repository does not exist).*(?:${missing.source})`)],
  [
    'damaged',
    /ciphertext|invalid data|contains errors|not found in (?:index|repo)|hash does not match|is damaged|could not load snapshot|no matching ID|(?:Load|Stat)\(<(?:data|index|snapshot)|unexpected (?:content|file size)|invalid file size/i,
  ],
];

/** restic retries for minutes, but these errors do not go away. */
export function isFinalError(line: string): boolean {
  return line.includes('retrying after') && (noSpace.test(line) || (line.includes('<data/') && missing.test(line)));
}

const detailLengthMax = 400;

/** `output` is what restic wrote to its standard error. */
export function resticError(url: string, output: string, { isRestore }: { readonly isRestore: boolean }): ResticError {
  const [failure = 'other', pattern] = patterns.find(([, each]) => each.test(output)) ?? [];
  const all = output.split('\n').filter((line) => line.trim() !== '');
  const causes = all.filter((line) => /Fatal|Host key verification failed|Permission denied|ssh: connect/.test(line));
  const lines = pattern === undefined && causes.length > 0 ? causes : all;
  const detail = (lines.find((line) => pattern?.test(line)) ?? lines.slice(0, 4).join('; ')).slice(0, detailLengthMax);
  const messages: Readonly<Record<ResticFailure, string>> = {
    'not-installed':
      'restic is not installed: install the package restic on every server and node, for example with "apt install restic"',
    'wrong-password': `the password is wrong for the repository ${url}`,
    full: isRestore
      ? `the disk is too full for the restored files (${detail})`
      : `the target ${url} is full: add space, or delete backups with "berth backup delete"`,
    locked: `the repository ${url} is locked by another restic process: try again when it has finished`,
    'no-repository': `there is no repository at ${url}`,
    damaged: `the repository ${url} is damaged (${detail}): examine it with "restic check --read-data", or use a new target`,
    other: `restic failed for ${url}: ${detail}`,
  };
  return new ResticError(failure, messages[failure]);
}
