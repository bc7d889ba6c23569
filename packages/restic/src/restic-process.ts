import { spawn } from 'node:child_process';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { createInterface } from 'node:readline';
import { targetLocation, targetUrlError } from '@berth/api';
import type { Timers, World } from '@berth/world';
import { isFinalError } from './restic-error.ts';

/** The keys of a target's Secret, besides `password`, by the kind of its location. */
export const credentialKeys = {
  directory: { required: [], optional: [] },
  sftp: { required: ['sshPrivateKey', 'sshKnownHosts'], optional: [] },
  s3: { required: ['accessKeyId', 'secretAccessKey'], optional: ['region', 'caCertificate'] },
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
  /** Speeds up backups. Reads never use it, so that they show the state of the target. */
  readonly cacheDirectory?: string;
  /** For a process in a container: the command that runs a program on the host, and the prefix of the host's files. */
  readonly enter?: { readonly command: readonly string[]; readonly filePrefix: string };
}

export interface Invocation {
  readonly args: readonly string[];
  readonly signal: AbortSignal;
  /** A command that prepares the process and then executes the rest of its arguments. */
  readonly wrapper?: readonly string[];
  readonly input?: string;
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

/** Runs restic to its end. Rejects with the signal's reason after stopping it. */
export async function runRestic(host: ResticHost, access: RepositoryAccess, call: Invocation): Promise<Finished> {
  const prefix = host.enter?.filePrefix ?? '';
  await mkdir(prefix + host.temporaryDirectory, { recursive: true, mode: 0o700 });
  const own = await mkdtemp(join(prefix + host.temporaryDirectory, 'restic-'));
  try {
    const directory = join(host.temporaryDirectory, basename(own));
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
    const command = [...(host.enter?.command ?? []), ...(call.wrapper ?? []), 'restic', ...args, ...call.args];
    return await runProcess(command, env, host.world.timers, call);
  } finally {
    await rm(own, { recursive: true, force: true });
  }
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
      args: ['-o', `sftp.command=ssh -F '${directory}/config' target -s sftp`],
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

async function runProcess(
  [program = '', ...args]: readonly string[],
  env: NodeJS.ProcessEnv,
  timers: Timers,
  { input = '', onLine, onStart, signal }: Invocation,
): Promise<Finished> {
  signal.throwIfAborted();
  const child = spawn(program, args, { env });
  using cleanup = new DisposableStack();
  let isStopping = false;
  let [output, errors] = ['', ''];
  const stop = (): void => {
    if (isStopping) return;
    isStopping = true;
    child.kill('SIGINT');
    cleanup.use(timers.after(stopTimeoutMs, () => child.kill('SIGKILL')));
  };
  signal.addEventListener('abort', stop);
  cleanup.defer(() => signal.removeEventListener('abort', stop));
  const ended = new Promise<number | undefined>((resolve) => {
    child.once('close', (code) => resolve(code ?? undefined));
    child.on('error', ({ message }) => {
      errors += message;
      resolve(undefined);
    });
  });
  child.stdin.on('error', () => undefined).end(input);
  createInterface({ input: child.stdout }).on('line', (line) => {
    if (onLine === undefined) output += `${line}\n`;
    else onLine(line);
  });
  createInterface({ input: child.stderr }).on('line', (line) => {
    if (errors.length < errorsLengthMax) errors += `${line}\n`;
    if (isFinalError(line)) stop();
  });
  if (child.pid !== undefined) onStart?.(child.pid);
  const exitCode = await ended;
  signal.throwIfAborted();
  return { exitCode: isStopping || errors.length >= errorsLengthMax ? undefined : exitCode, output, errors };
}
