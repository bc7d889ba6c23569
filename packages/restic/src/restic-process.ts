import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { getPriority } from 'node:os';
import { basename, join } from 'node:path';
import { createInterface } from 'node:readline';
import { finished as onEnd, type Readable, type Writable } from 'node:stream';
import { targetLocation, targetUrlError } from '@berth/api/backup';
import { normalPriority, type Timers, type World } from '@berth/world';
import { ActivityWatch, FailedUploads, idleMaxMs } from './activity-watch.ts';
import { isFinalError, timeoutError } from './restic-error.ts';

/** The keys of a target's Secret, besides `password`, by the kind of its location. */
export const credentialKeys = {
  directory: { required: [], optional: [] },
  sftp: { required: ['sshPrivateKey', 'sshKnownHosts'], optional: [] },
  s3: {
    required: ['accessKeyId', 'secretAccessKey'],
    optional: ['region', 'caCertificate', 'nodeAccessKeyId', 'nodeSecretAccessKey'],
  },
} as const;

export interface RepositoryAccess {
  readonly url: string;
  readonly password: string;
  /** By the names in `credentialKeys`. */
  readonly credentials: Readonly<Record<string, string>>;
}

/** Where restic runs. Paths are those that restic sees. */
export interface ResticHost {
  readonly world: Pick<World, 'clock' | 'timers'>;
  /** For files with credentials, which exist only while restic runs. */
  readonly temporaryDirectory: string;
  /** Speeds up backups. Each read gets an empty cache in it, so that it shows the state of the target. */
  readonly cacheDirectory?: string;
  /** For a process in a container: the command that runs a program on the host, and the prefix of the host's files. */
  readonly enter?: { readonly command: readonly string[]; readonly filePrefix: string };
}

export interface Invocation {
  readonly args: readonly string[];
  readonly signal: AbortSignal;
  /** Default: `callMaxMs`. */
  readonly timeoutMs?: number;
  /** Uses the cache of earlier calls. Default: an empty one, without which restic fetches each directory separately. */
  readonly keepsCache?: true;
  /** Gives way to pods for the CPU and the disk. */
  readonly isBackground?: true;
  /** A command that prepares the process and then executes the rest of its arguments. */
  readonly wrapper?: readonly string[];
  /** If a stream fails, restic is stopped before it sees the end of its input. */
  readonly input?: Readable | string;
  /** Receives the standard output as bytes, and is not ended. */
  readonly sink?: Writable;
  /** Receives the standard output instead of `Finished.output`. */
  readonly onLine?: (line: string) => void;
  readonly onStart?: (pid: number) => void;
}

export interface Finished {
  readonly exitCode: number | undefined;
  readonly output: string;
  readonly errors: string;
}

/** After SIGINT, restic removes its lock. It is killed if that takes longer. */
const stopTimeoutMs = 10_000;
/** Further error output is dropped, and the run counts as failed. */
const errorsLengthMax = 1024 * 1024;
/** Even a call that makes progress is stopped after this time. */
const callMaxMs = 7 * 24 * 3_600_000;
const backgroundNiceness = 10;
/** ssh writes its errors to this file, because restic can exit before it has passed them on. */
const sshLog = 'ssh.log';
/** Distinguishes the caches of single calls from those that a killed process has left. */
const ownCachePrefix = `once-${randomUUID()}-`;

/** Runs restic to its end. Rejects after stopping it, with the signal's reason or at a time limit. */
export async function runRestic(host: ResticHost, access: RepositoryAccess, call: Invocation): Promise<Finished> {
  const prefix = host.enter?.filePrefix ?? '';
  await mkdir(prefix + host.temporaryDirectory, { recursive: true, mode: 0o700 });
  const own = await mkdtemp(join(prefix + host.temporaryDirectory, 'restic-'));
  const directory = join(host.temporaryDirectory, basename(own));
  const caches = host.cacheDirectory ?? directory;
  const emptyCache = join(caches, ownCachePrefix + basename(own));
  try {
    await removeLeftCaches(prefix + caches);
    await mkdir(prefix + emptyCache, { recursive: true, mode: 0o700 });
    const caching = call.keepsCache ? ['--cache-dir', caches, '--cleanup-cache'] : ['--cache-dir', emptyCache];
    const { args, environment, files } = backendOf(access, directory);
    for (const [name, text] of Object.entries(files)) await writeFile(join(own, name), text, { mode: 0o600 });
    // Nothing else is inherited, so that restic finds no credentials of the machine.
    const inherited = ['PATH', 'HTTPS_PROXY', 'HTTP_PROXY', 'NO_PROXY'].map((name) => [name, process.env[name]]);
    const env = {
      ...Object.fromEntries(inherited),
      ...environment,
      HOME: directory,
      RESTIC_REPOSITORY: access.url,
      RESTIC_PASSWORD: access.password,
      RESTIC_PROGRESS_FPS: '2',
    };
    const wrappers = [...lowPriority(call), ...(host.enter?.command ?? []), ...(call.wrapper ?? [])];
    const command = [...wrappers, 'restic', ...args, ...caching, ...call.args];
    const { exceeded, ...finished } = await supervise(command, env, host.world.timers, call);
    const sshErrors = finished.exitCode === 0 ? '' : await readFile(join(own, sshLog), 'utf8').catch(() => '');
    const errors = sshErrors.replaceAll('\r', '') + finished.errors;
    if (exceeded !== undefined) throw timeoutError(access.url, errors, exceeded);
    return { ...finished, errors };
  } finally {
    for (const path of [own, prefix + emptyCache]) await rm(path, { recursive: true, force: true });
  }
}

async function removeLeftCaches(directory: string): Promise<void> {
  for (const name of await readdir(directory).catch(() => []))
    if (name.startsWith('once-') && !name.startsWith(ownCachePrefix))
      await rm(join(directory, name), { recursive: true, force: true });
}

/** restic must inherit neither the raised priority of a server or agent, nor its protection from the OOM killer. */
function lowPriority({ isBackground }: Invocation): readonly string[] {
  const increment = Math.max(0, (isBackground ? backgroundNiceness : 0) - Math.max(0, getPriority()));
  const script = `{ echo 1000 >/proc/self/oom_score_adj; ${isBackground ? 'ionice -c 2 -n 7 -p $$;' : ''} } 2>/dev/null; exec "$@"`;
  return [...normalPriority(), 'nice', '-n', String(increment), 'sh', '-c', script, 'sh'];
}

interface Backend {
  readonly args: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  readonly files: Readonly<Record<string, string>>;
}

function backendOf({ credentials, url }: RepositoryAccess, directory: string): Backend {
  const location = targetLocation(url);
  if (location === undefined) throw new Error(`${JSON.stringify(url)} ${targetUrlError(url)}`);
  const absent = credentialKeys[location.kind].required.filter((key) => !credentials[key]);
  if (absent.length > 0) throw new Error(`the credentials for ${url} lack ${absent.join(' and ')}`);
  const { accessKeyId = '', caCertificate, region, secretAccessKey = '', sshKnownHosts, sshPrivateKey } = credentials;
  if (location.kind === 'sftp') {
    const settings = [
      `HostName ${location.host}`,
      `Port ${location.port}`,
      `User ${location.user}`,
      `IdentityFile "${directory}/key"`,
      `UserKnownHostsFile "${directory}/known-hosts"`,
      ...['IdentitiesOnly yes', 'BatchMode yes', 'StrictHostKeyChecking yes', 'UpdateHostKeys no', 'LogLevel ERROR'],
      ...['ConnectTimeout 20', 'ServerAliveInterval 15', 'ServerAliveCountMax 8'],
    ];
    return {
      args: ['-o', `sftp.command=ssh -F '${directory}/config' -E '${directory}/${sshLog}' target -s sftp`],
      environment: {},
      files: { config: settings.join('\n'), key: `${sshPrivateKey}\n`, 'known-hosts': `${sshKnownHosts}\n` },
    };
  }
  if (location.kind === 'directory') return { args: [], environment: {}, files: {} };
  return {
    args: caCertificate === undefined ? [] : ['--cacert', `${directory}/ca.crt`],
    environment: {
      AWS_ACCESS_KEY_ID: accessKeyId,
      AWS_SECRET_ACCESS_KEY: secretAccessKey,
      ...(region === undefined ? {} : { AWS_DEFAULT_REGION: region }),
    },
    files: caCertificate === undefined ? {} : { 'ca.crt': caCertificate },
  };
}

/** `exceeded` describes the time limit at which restic was stopped. */
async function supervise(
  [program = '', ...args]: readonly string[],
  env: NodeJS.ProcessEnv,
  timers: Timers,
  { input = '', onLine, onStart, signal, sink, timeoutMs = callMaxMs }: Invocation,
): Promise<Finished & { readonly exceeded: string | undefined }> {
  signal.throwIfAborted();
  const child = spawn(program, args, { env });
  using cleanup = new DisposableStack();
  let isStopping = false;
  let [output, errors] = ['', ''];
  let exceeded: string | undefined;
  const { promise: ended, resolve } = Promise.withResolvers<number | undefined>();
  // A process that is blocked on a dead file system may outlive SIGKILL, so nothing waits for it.
  const kill = (): void => {
    child.kill('SIGKILL');
    resolve(undefined);
  };
  const stop = (limit?: string): void => {
    if (isStopping) return;
    [isStopping, exceeded] = [true, limit];
    child.kill('SIGINT');
    cleanup.use(timers.after(stopTimeoutMs, kill));
  };
  const abort = (): void => stop();
  signal.addEventListener('abort', abort);
  cleanup.defer(() => signal.removeEventListener('abort', abort));
  cleanup.use(timers.after(timeoutMs, () => stop(`did not answer within ${timeoutMs / 1_000} s`)));
  const onIdle = (): void => stop(`transferred no data for ${idleMaxMs / 60_000} minutes`);
  const activity = cleanup.use(new ActivityWatch(child.pid ?? 0, timers, onIdle));
  const uploads = cleanup.use(new FailedUploads(timers));
  child.once('close', (code) => resolve(code ?? undefined));
  child.on('error', ({ message }) => {
    errors += message;
    resolve(undefined);
  });
  child.stdin.on('error', () => undefined);
  if (typeof input === 'string') child.stdin.end(input);
  else {
    cleanup.defer(onEnd(input, (error) => error && stop()));
    input.pipe(child.stdin);
  }
  if (sink !== undefined) {
    child.stdout.pipe(sink, { end: false });
    // Unread output would keep the process from closing.
    cleanup.defer(
      onEnd(sink, () => {
        stop();
        child.stdout.destroy();
      }),
    );
  } else
    createInterface({ input: child.stdout }).on('line', (line) => {
      activity.printed(line);
      if (onLine === undefined) output += `${line}\n`;
      else onLine(line);
    });
  createInterface({ input: child.stderr }).on('line', (line) => {
    if (!isStopping && errors.length < errorsLengthMax) errors += `${line}\n`;
    if (isFinalError(line) || uploads.isLasting(line)) stop();
  });
  if (child.pid !== undefined) onStart?.(child.pid);
  const exitCode = await ended;
  signal.throwIfAborted();
  return { exitCode: isStopping || errors.length >= errorsLengthMax ? undefined : exitCode, output, errors, exceeded };
}
