import { backupDamageText } from '@berth/api';

export type ResticFailure =
  | 'not-installed'
  | 'too-old'
  | 'denied'
  | 'untrusted'
  | 'no-bucket'
  | 'disconnected'
  | 'write-failed'
  | 'unavailable'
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
/** SFTP has no code for a full disk or quota, so OpenSSH reports a general failure. */
const refusedWrite = /Save\(.*SSH_FX_FAILURE/;
const noBucket = /NoSuchBucket|bucket does not exist/i;
const untrusted = /Host key verification failed|x509: /;
const missing = /no such file or directory|does not exist/;
const denied =
  /SignatureDoesNotMatch|signature we calculated|InvalidAccessKeyId|Access Key Id you provided|Access ?Denied|ExpiredToken|Permission denied \(publickey/i;
const failedRequest = /(?:Load|Stat|Save|List|Remove)\(.*\) (?:returned error|failed)/;

/** The first match applies. restic 0.14 has the same exit code for all of them. */
const patterns: readonly (readonly [ResticFailure, RegExp])[] = [
  ['not-installed', /restic: (?:command )?not found|failed to execute restic|spawn restic ENOENT/],
  ['too-old', /unsupported repository version/],
  ['untrusted', untrusted],
  ['denied', denied],
  ['no-bucket', noBucket],
  ['wrong-password', /wrong password/],
  ['full', noSpace],
  ['full', refusedWrite],
  ['locked', /already locked/],
  ['no-repository', new RegExp(`(?:unable to open config file|repository does not exist).*(?:${missing.source})`)],
  [
    'damaged',
    /ciphertext|invalid data|hash does not match|unexpected (?:content|file size)|invalid file size|file (?:is )?too short/i,
  ],
  ['damaged', new RegExp(`(?:<(?:data|index|snapshot)/|pack [\\da-f]+).*(?:${missing.source})`)],
  ['disconnected', /connection (?:lost|reset)|broken pipe/i],
  ['write-failed', /Save\(.*(?:Internal ?Error|We encountered an internal error)/],
  // After a read that failed for any reason, restic also says that the repository contains errors.
  ['unavailable', failedRequest],
  ['unavailable', /dial tcp|ssh: connect|Could not resolve hostname/],
  ['damaged', /contains errors|not found in (?:index|repo)|is damaged|could not load snapshot|no matching ID/i],
];

/** restic retries for minutes, but these errors do not go away. */
export function isFinalError(written: string): boolean {
  const line = decoded(written);
  if (!line.includes('retrying after')) return false;
  // The delay doubles, so the target has not opened for about as long.
  const isUnopened = line.includes('<config/') && /retrying after (?:\d\d(?:\.\d+)?s|\d+m\d)/.test(line);
  const isPermanent = [noSpace, refusedWrite, noBucket, untrusted, denied].some((pattern) => pattern.test(line));
  return isUnopened || isPermanent || (line.includes('<data/') && missing.test(line));
}

/** For a call that was stopped at a time limit. restic's last line usually has the cause. */
export function timeoutError(url: string, output: string, limit: string): ResticError {
  const last = decoded(output)
    .split('\n')
    .findLast((line) => line.trim() !== '');
  const cause = last === undefined ? '' : ` (${last.slice(0, detailLengthMax)})`;
  return new ResticError('unavailable', `the target ${url} ${limit}${cause}: ${availabilityAdvice}`);
}

export const upgradeAdvice = 'install restic 0.14 or newer from https://restic.net on every server and node';
const availabilityAdvice = 'check that it is running, reachable from this machine and within its usage limits';
const detailLengthMax = 400;

/** Without keys, restic asks the network's metadata service for some. With this prefix, the shell stops before that. */
function resticCommand(url: string, args: string): string {
  const keys = ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY'].map((name) => `${name}=\${${name}:?} `);
  return `${url.startsWith('s3:') ? keys.join('') : ''}restic -r ${url} ${args}`;
}

/** With `--json`, restic writes its errors as JSON, since 0.18 also the fatal ones. */
function decoded(output: string): string {
  return output.replaceAll(/^\{"message_type":"(?:exit_)?error".*$/gm, (line) => {
    try {
      const { error, message = error?.message } = JSON.parse(line);
      return typeof message === 'string' ? message : line;
    } catch {
      return line;
    }
  });
}

/** `written` is what restic wrote to its standard error. */
export function resticError(url: string, written: string, { isRestore }: { readonly isRestore: boolean }): ResticError {
  const output = decoded(written);
  const [failure = 'other', pattern] = patterns.find(([, each]) => each.test(output)) ?? [];
  const all = output.split('\n').filter((line) => line.trim() !== '');
  const causes = all.filter((line) => /Fatal|Host key verification failed|Permission denied|ssh: connect/.test(line));
  const lines = pattern === undefined && causes.length > 0 ? causes : all;
  const detail = (lines.find((line) => pattern?.test(line)) ?? lines.slice(0, 4).join('; ')).slice(0, detailLengthMax);
  const holder = /by (PID \d+ on \S+)/.exec(output)?.[1] ?? 'another restic process';
  const check = resticCommand(url, 'check --read-data');
  const messages: Readonly<Record<ResticFailure, string>> = {
    'not-installed':
      'restic is not installed: install the package restic on every server and node, for example with "apt install restic"',
    'too-old': `this machine's restic is too old for the repository ${url}: ${upgradeAdvice}`,
    denied: `the target ${url} denies access (${detail}): check the permissions of its credentials, or replace them with "berth backup target set"`,
    untrusted: url.startsWith('sftp:')
      ? `the host key of the target ${url} has changed, or is not among its known hosts: if the server's administrator confirms the new key, save it with ssh-keyscan, and pass that file to "berth backup target set" with --ssh-known-hosts`
      : `the certificate of the target ${url} is not trusted (${detail}): renew it, or pass its CA to "berth backup target set" with --s3-ca`,
    'no-bucket': `the bucket of the target ${url} does not exist: check its name and its region, or create it`,
    disconnected: `the connection to the target ${url} was lost (${detail}): ${availabilityAdvice}`,
    'write-failed': `the target ${url} failed to store a file (${detail}): check whether it is full, and read its log`,
    unavailable: `a request to the target ${url} failed (${detail}): ${availabilityAdvice}`,
    'wrong-password': `the password is wrong for the repository ${url}`,
    full: isRestore
      ? `the disk is too full for the restored files (${detail})`
      : `the target ${url} ${pattern === refusedWrite ? 'refuses more data, so it probably ' : ''}is full: add space, ${url.startsWith('/') ? 'or' : 'after which you can also'} delete backups with "berth backup delete", as an administrator`,
    locked: `the repository ${url} is locked by ${holder}: try again when it has finished. If it was killed, its lock expires after 30 minutes; while nothing else uses the repository, "${resticCommand(url, 'unlock --remove-all')}" removes it at once`,
    'no-repository': `there is no repository at ${url}`,
    damaged: /no matching ID/i.test(detail)
      ? `the backup was deleted, or the repository ${url} ${backupDamageText} (${detail}): if "berth backup list" shows the backup, run "${check}"`
      : `the repository ${url} ${backupDamageText} (${detail}): examine it with "${check}", or use a new target`,
    other: `restic failed for ${url}: ${detail}`,
  };
  return new ResticError(failure, messages[failure]);
}
