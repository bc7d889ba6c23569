import type { RepositoryAccess } from '@berth/restic';
import type { AccessFlags } from '../backup/targets.ts';
import type { Addition } from './machine-addition.ts';

/** A backup target, as the `berth` on another machine reads it. */
export interface RemoteSource {
  readonly addition: Addition;
  /** The path of `berth` on that machine. */
  readonly program: string;
  readonly access: RepositoryAccess;
}

/** An item of `berth backup list -o json`. */
export interface RemoteBackup {
  readonly name: string;
  readonly namespace: string;
  readonly scope: string;
  readonly startedAt: string;
  readonly state: string;
  readonly volumes: number;
  readonly bytes: number;
}

/** What `berth server add` has restored into a data directory. */
export interface RestoreRecord {
  readonly url: string;
  readonly name: string;
  readonly startedAt: string;
}

export const accessFlagNames: readonly (keyof AccessFlags)[] = [
  'passwordFile',
  'sshKey',
  'sshKnownHosts',
  's3KeyId',
  's3SecretFile',
  's3Region',
  's3Ca',
];

/** It is in the data directory, so that it is removed with the cluster. */
const recordFile = 'restored-from.json';

/**
 * Each line of the standard input becomes a private file, and its flag is appended to the arguments. `echo` is part of
 * the shell, so no secret is on a command line. The decrypted state and keys are in the same temporary directory.
 */
const withAccessFiles = `umask 077; work=$(mktemp -d); trap 'rm -rf "$work"' EXIT; trap 'exit 1' HUP INT PIPE TERM
export TMPDIR="$work"
while read -r flag content; do
  echo "$content" | base64 -d > "$work/$flag"
  set -- "$@" "--$flag" "$work/$flag"
done`;
const listing = `${withAccessFiles}
"$@" > "$work/list"
echo "berth-list=$(base64 -w 0 < "$work/list")"`;
/** An interrupted command may still be running, and the lock waits for it. */
const restoring = `directory=$1; record=$2; shift 2
${withAccessFiles}
mkdir -p "$directory"; exec 9< "$directory"; flock 9
[ ! -e "$directory/server.json" ] || { echo "a server has started in $directory" >&2; exit 1; }
rm -f "$directory/${recordFile}"
"$@" 2>&1
printf '%s\\n' "$record" > "$directory/${recordFile}"; sync -f "$directory"`;

function accessArguments({ credentials, password, url }: RepositoryAccess): { args: string[]; input: string } {
  const { accessKeyId, caCertificate, region, secretAccessKey, sshKnownHosts, sshPrivateKey } = credentials;
  const files = {
    'password-file': password,
    'ssh-key': sshPrivateKey,
    'ssh-known-hosts': sshKnownHosts,
    's3-secret-file': secretAccessKey,
    's3-ca': caCertificate,
  };
  const values = { from: url, 's3-key-id': accessKeyId, 's3-region': region };
  return {
    args: Object.entries(values).flatMap(([flag, value]) => (value === undefined ? [] : `--${flag}=${value}`)),
    input: Object.entries(files)
      .flatMap(([flag, text]) => (text === undefined ? [] : `${flag} ${Buffer.from(text).toString('base64')}\n`))
      .join(''),
  };
}

async function remoteList<T>({ access, addition, program }: RemoteSource, flags: readonly string[]): Promise<T> {
  const { args, input } = accessArguments(access);
  const output = await addition.host.run(listing, [program, 'backup', 'list', '-o', 'json', ...flags, ...args], {
    input,
  });
  return JSON.parse(Buffer.from(/^berth-list=(.*)$/m.exec(output)?.[1] ?? '', 'base64').toString()) as T;
}

/** Oldest first. */
export async function listRemoteBackups(source: RemoteSource): Promise<readonly RemoteBackup[]> {
  return (await remoteList<{ readonly items: readonly RemoteBackup[] }>(source, [])).items;
}

/** Those that are valid in the backup. */
export async function remoteAccounts(source: RemoteSource, { name }: RemoteBackup): Promise<readonly string[]> {
  return (await remoteList<{ readonly accounts: readonly string[] }>(source, [`--accounts-of=${name}`])).accounts;
}

/** Fills the data directory of a server that has never started. What an earlier attempt has left is moved aside. */
export async function restoreRemotely(
  { access, addition, program }: RemoteSource,
  { name, startedAt }: RemoteBackup,
  options: readonly string[],
): Promise<void> {
  const { args, input } = accessArguments(access);
  const { dataDir } = addition.machine.server;
  const record: RestoreRecord = { url: access.url, name, startedAt };
  const flags = [
    `--data-dir=${dataDir}`,
    `--name=${addition.name}`,
    '--replace',
    '--no-next-steps',
    ...options,
    ...args,
  ];
  await addition.host.run(restoring, [dataDir, JSON.stringify(record), program, 'backup', 'restore', name, ...flags], {
    input,
    onLine: (line) => addition.terminal.line(`  ${line}`),
  });
}

export async function readRestoreRecord({ host, machine }: Addition): Promise<RestoreRecord | undefined> {
  const script = `[ ! -s "$1/${recordFile}" ] || printf 'berth-record=%s\\n' "$(cat "$1/${recordFile}")"`;
  const text = (await host.values(script, [machine.server.dataDir])).get('record');
  return text === undefined ? undefined : (JSON.parse(text) as RestoreRecord);
}
