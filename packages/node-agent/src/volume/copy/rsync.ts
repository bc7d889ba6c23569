import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import type { Duplex, Readable, Writable } from 'node:stream';
import { isVersionAtLeast } from '@berth/api';
import type { TaskProgress } from '@berth/api/backup';
import { type ChannelEnd, channel, drained } from '@berth/wire';
import type { Timers } from '@berth/world';
import type { HostCommands } from '../../host/host-commands.ts';
import {
  cloneCommand,
  cloneProbe,
  confinedMount,
  programRoot,
  remoteRsyncArguments,
  requireRsync,
} from '../file-system/tree-commands.ts';

/**
 * Runs rsync in a root file system that has nothing but the program and one volume, without a network and without
 * access to devices. Whatever a pod plants in its volume, or the other node sends, no path leads to another volume.
 *
 * The sender is a read-only rsync daemon on standard input and output. The receiver reaches it through descriptor 3.
 * The receiver updates files in place, which is wrong for files that are no longer hard links of each other. So the
 * role `first` removes the additional names, and rsync creates those again that the source still has.
 */
const confinement = `
set -eu
role=$1 data=$2 root=$3 since=$4 list=$5
shift 5
[ -z "$list" ] || exec <"$list"
${requireRsync}
# The agent's priority and its protection from the OOM killer are not meant for rsync.
{ echo 1000 >/proc/self/oom_score_adj; } 2>/dev/null || true
ionice -c 2 -n 7 -p $$ 2>/dev/null || true
options=ro
if [ "$role" != send ]; then
  options=rw
  exec 9<"$data"
  flock -w 60 9 || { echo "an earlier rsync still writes to $data" >&2; exit 1; }
  [ "$role" != first ] || find "$data" -xdev ! -type d -links +1 -delete
  [ -z "$since" ] || find "$data" -xdev -type f -newermt "@$since" -exec touch -h -m -d @0 {} +
fi
${programRoot('"$root"', ['rsync', 'sh', 'cat'])}
cd "$root"
mkdir data dev
: >dev/null
${confinedMount('"$data"', 'data', '$options')}
echo 'exec 4<&0; /tools/cat <&4 >&3 & exec /tools/cat <&3' >connect
printf '%s\\n' 'log file = /dev/null' 'reverse lookup = no' '[volume]' 'path = /data' 'read only = yes' 'use chroot = yes' \\
  'munge symlinks = no' 'numeric ids = yes' 'uid = 0' 'gid = 0' >daemon.conf
nice -n $((10 - $(nice))) chroot . /tools/rsync "$@"
`;

const receiverArguments = [
  ...[...remoteRsyncArguments, '--inplace'],
  ...['--info=progress2', '--no-human-readable', '--out-format=change %i', '--blocking-io', '--rsh=/tools/sh /connect'],
];

/** With the whole file list first, the percentage is right. Without it, both nodes compute checksums at once. */
const passArguments: Readonly<Record<PassOptions['kind'], readonly string[]>> = {
  create: ['--delete', '--no-inc-recursive', '--ignore-existing', '--whole-file'],
  update: ['--delete', '--no-inc-recursive'],
  resize: ['--delete', '--size-only'],
  verify: ['--delete', '--checksum'],
  'verify-listed': ['--checksum', '--from0', '--files-from=-'],
};

/** The exit codes for files that could not be read, and that disappeared, during the transfer. */
const partialTransfer = 23;
const vanishedFiles = 24;
const spaceCheckBytes = 2 ** 20;
const errorLengthMax = 2_000;
/** A pass fails if it is silent for this long, plus the time to read the volume: rsync is silent during a checksum. */
const silentMinutesMin = 60;
const slowestBytesPerMinute = 600 * 2 ** 20;

export interface RsyncPlace {
  readonly commands: Pick<HostCommands, 'startOnHost'>;
  /** The volume's directory, as a path on the host. */
  readonly path: string;
  /** Any other directory on the host. It is covered only for rsync. */
  readonly mountPoint: string;
}

export interface PassOptions {
  /** `create` leaves existing files as they are, `update` compares sizes and times, `resize` only sizes, and `verify` checksums. */
  readonly kind: 'create' | 'update' | 'resize' | 'verify' | 'verify-listed';
  /** For `verify-listed`: the file on the host that has the paths, each followed by a zero byte. */
  readonly list?: string | undefined;
  /** The first pass of a task. */
  readonly isFirst: boolean;
  /** Files of the copy with a later modification time are compared by content. In seconds since the epoch. */
  readonly recheckSince: number | undefined;
  /** Writes zeros as holes. See `updatesSparseFiles`. */
  readonly isSparse: boolean;
  readonly signal: AbortSignal;
  progress(progress: TaskProgress): void;
  /** The transfer waits for it after each `spaceCheckBytes`. */
  checkSpace(): Promise<void>;
}

export interface PassResult {
  /** The number of files that differed. */
  readonly changes: number;
  /** False if a file has vanished or could not be read. */
  readonly isComplete: boolean;
  /** Why some files were not copied. */
  readonly failure: string | undefined;
  /** What the sender said about its capture, as JSON. Undefined if it used none. */
  readonly description: string | undefined;
}

/**
 * Whether `--sparse` is safe for a file that exists. Before 3.3.0, rsync with `--inplace` keeps the old content where the
 * file now ends in zeros, and reports success.
 */
export async function updatesSparseFiles(commands: Pick<HostCommands, 'runOnHost'>): Promise<boolean> {
  const output = await commands.runOnHost('rsync', ['--version']).catch(() => '');
  return isVersionAtLeast(/version v?(\S+)/.exec(output)?.[1] ?? '', '3.3');
}

/** Writes the file system of `path` to disk. This can take longer than `runOnHost` allows. */
export async function flush(commands: RsyncPlace['commands'], path: string, signal: AbortSignal): Promise<void> {
  const { code } = await exitOf(commands.startOnHost('sync', ['-f', path]), signal);
  if (code !== 0) throw new Error(`${path} could not be written to disk: sync ended with the exit code ${code}`);
}

const cloning = `${cloneProbe}
cd "$2"
if can_clone 2>/dev/null; then exec ${cloneCommand} -T "$1" .; fi
`;

/**
 * Fills an empty directory with clones of the files of a copy, so that rsync sends and stores only the differences.
 * Without reflinks, the directory stays empty.
 */
export async function cloneFiles(
  commands: RsyncPlace['commands'],
  from: string,
  to: string,
  signal: AbortSignal,
): Promise<void> {
  const { code, errors } = await exitOf(commands.startOnHost('sh', ['-ec', cloning, 'sh', from, to]), signal);
  if (code !== 0) throw new Error(`the last copy could not be cloned: ${errors}`);
}

/** Serves the volume to the receiver at the other end of `peer`. Resolves when the receiver has finished. */
export async function sendVolume(place: RsyncPlace, peer: ChannelEnd, signal: AbortSignal): Promise<void> {
  const child = start(place, 'send', ['--server', '--daemon', '--config=/daemon.conf', '.']);
  const [input, output] = child.stdio as unknown as [Writable, Readable];
  const sent = forward(output, peer, channel.output).catch(() => undefined);
  void deliver(peer, input).catch(() => child.kill('SIGKILL'));
  const { code, errors } = await exitOf(child, signal);
  await sent;
  // The receiver gets the errors about single files in the protocol.
  if (code !== 0 && code !== partialTransfer && code !== vanishedFiles) throw new Error(errors);
}

/** Makes the directory equal to the volume that the other end of `peer` sends. */
export async function receiveVolume(
  place: RsyncPlace & { readonly sizeBytes: number; readonly timers: Timers },
  peer: ChannelEnd,
  options: PassOptions,
): Promise<PassResult> {
  const args = [...receiverArguments, ...passArguments[options.kind], ...(options.isSparse ? ['--sparse'] : [])];
  const child = start(place, options.isFirst ? 'first' : 'later', [...args, 'source::volume/', '/data/'], options);
  const connection = child.stdio[3] as Duplex;
  child.once('exit', () => connection.destroy());
  const stalled = new AbortController();
  const silentMinutesMax = silentMinutesMin + Math.floor(place.sizeBytes / slowestBytesPerMinute);
  let silentMinutes = 0;
  using _watch = place.timers.every(60_000, () => {
    if (++silentMinutes > silentMinutesMax)
      stalled.abort(new Error(`rsync made no progress for ${silentMinutesMax} minutes: check the disks of both nodes`));
  });
  const onActivity = (): void => {
    silentMinutes = 0;
  };
  child.stdout?.on('data', onActivity);
  let peerError: unknown;
  let description: string | undefined;
  const describe = (text: string): void => {
    description = text;
  };
  void forward(connection, peer, channel.input).catch(() => undefined);
  void deliver(peer, connection, { describe, onActivity, checkSpace: options.checkSpace }).catch((error: unknown) => {
    peerError = error;
    connection.end();
  });
  const changes = countChanges(child.stdout as Readable, options.progress);
  const { code, errors } = await exitOf(child, AbortSignal.any([options.signal, stalled.signal]));
  if (code !== 0 && code !== partialTransfer && code !== vanishedFiles) throw peerError ?? new Error(errors);
  return {
    changes: (await changes) + Number(code !== 0),
    isComplete: code === 0,
    failure: code === partialTransfer ? errors : undefined,
    description,
  };
}

function start(
  { commands, mountPoint, path }: RsyncPlace,
  role: string,
  args: readonly string[],
  { list = '', recheckSince }: Partial<Pick<PassOptions, 'list' | 'recheckSince'>> = {},
): ChildProcess {
  const namespaces = ['--mount', '--propagation', 'slave', '--net', '--pid', '--fork', '--kill-child'];
  const child = commands.startOnHost('unshare', [
    ...namespaces,
    'sh',
    '-c',
    confinement,
    'sh',
    role,
    path,
    mountPoint,
    String(recheckSince ?? ''),
    list,
    ...args,
  ]);
  for (const stream of child.stdio) stream?.on('error', () => undefined);
  return child;
}

export async function exitOf(
  child: ChildProcess,
  signal: AbortSignal,
): Promise<{ code: number | null; errors: string }> {
  let errors = '';
  child.stderr?.on('data', (bytes: Buffer) => {
    if (errors.length < errorLengthMax) errors += bytes.toString();
  });
  const kill = (): void => void child.kill('SIGKILL');
  signal.addEventListener('abort', kill, { once: true });
  if (signal.aborted) kill();
  // Nothing reads what is left when the peer has stopped responding.
  child.once('exit', () => signal.aborted && child.stdio.map((stream) => stream?.destroy()));
  const [code] = (await once(child, 'close').finally(() => signal.removeEventListener('abort', kill))) as [
    number | null,
  ];
  signal.throwIfAborted();
  return { code, errors: errors.trim().replaceAll('\n', '; ') || `rsync ended with the exit code ${code}` };
}

async function forward(from: Readable, peer: ChannelEnd, number: number): Promise<void> {
  for await (const bytes of from.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>)
    await peer.send(number, bytes);
}

/** Rejects when the peer reports an error or disconnects without a status. */
async function deliver(
  peer: ChannelEnd,
  to: Writable,
  receiver?: Pick<PassOptions, 'checkSpace'> & { describe(text: string): void; onActivity(): void },
): Promise<void> {
  let uncheckedBytes = 0;
  for await (const { bytes, channel: number } of peer.messages) {
    receiver?.onActivity();
    if (number === channel.status) {
      const { message, status } = JSON.parse(bytes.toString()) as {
        readonly message?: string;
        readonly status?: string;
      };
      if (status !== 'Success') throw new Error(message);
      to.end();
      return;
    }
    if (number === channel.errorOutput) receiver?.describe(bytes.toString());
    else if (bytes.length > 0 && to.writable && !to.write(bytes)) await drained(to as Duplex);
    uncheckedBytes += bytes.length;
    if (uncheckedBytes < spaceCheckBytes) continue;
    uncheckedBytes = 0;
    await receiver?.checkSpace();
  }
  throw new Error('the connection to the other node was interrupted');
}

async function countChanges(output: Readable, progress: PassOptions['progress']): Promise<number> {
  let changes = 0;
  let rest = '';
  output.on('data', (bytes: Buffer) => {
    const lines = (rest + bytes.toString()).split(/[\r\n]/);
    rest = lines.pop() ?? '';
    changes += lines.filter((line) => line.startsWith('change ')).length;
    const [, done, percent] = [...lines, rest].map((line) => /^ *(\d+) +(\d+)%/.exec(line)).findLast(Boolean) ?? [];
    if (done !== undefined) progress({ bytes: Number(done), percent: Number(percent) });
  });
  await new Promise((resolve) => output.once('close', resolve));
  return changes;
}
