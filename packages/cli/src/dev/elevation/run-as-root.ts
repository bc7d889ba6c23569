import { spawn } from 'node:child_process';
import { accessSync, constants, readFileSync } from 'node:fs';
import { hostEngineSocket, removeImages, systemEngineSocket } from '../host-engine.ts';
import { boundingSet } from './capabilities.ts';
import { type Elevation, elevationVariable } from './elevated-process.ts';
import { ensureElevationImage } from './elevation-image.ts';

/** A command that is to run as root, with an absolute program path. */
export interface RootCommand {
  readonly program: string;
  readonly args: readonly string[];
}

/** The environment variables that are passed to the elevated command. */
const passedVariables = [
  'BERTH_DEV_DIR',
  'TERM',
  'NO_COLOR',
  'LANG',
  // For the package manager, when programs are missing; Berth's own connections go through no proxy.
  'http_proxy',
  'https_proxy',
  'no_proxy',
];
/** A non-root user's PATH often lacks the directories of `ip` and `nft`. */
const systemDirectories = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/**
 * Runs a command as root in a privileged container that shares all namespaces with the host. Access to the Docker
 * Engine is already equivalent to root. The terminal, signals and exit code are passed through.
 */
export async function runAsRoot({ program, args }: RootCommand): Promise<number> {
  const socketPath = hostEngineSocket();
  try {
    accessSync(socketPath, constants.R_OK | constants.W_OK);
  } catch (error) {
    throw new Error(
      `this command requires root or access to the Docker Engine (group docker): ${(error as Error).message}`,
      { cause: error },
    );
  }
  const image = await ensureElevationImage(socketPath);
  const elevation: Elevation = {
    uid: process.getuid?.() ?? 0,
    gid: process.getgid?.() ?? 0,
    callerPid: process.pid,
    folder: process.cwd(),
  };
  const environment = {
    PATH: `${process.env['PATH'] ?? ''}:${systemDirectories}`,
    // Root does not see the user's Docker context.
    DOCKER_HOST: socketPath === systemEngineSocket ? undefined : `unix://${socketPath}`,
    [elevationVariable]: JSON.stringify(elevation),
    ...Object.fromEntries(passedVariables.map((name) => [name, process.env[name]])),
  };
  const set = Object.entries(environment).filter(([, value]) => value !== undefined);
  const isTerminal = process.stdin.isTTY === true && process.stdout.isTTY === true;
  const child = spawn(
    'docker',
    [
      ...['--host', `unix://${socketPath}`, 'run', '--rm', ...(isTerminal ? ['-it'] : []), '--log-driver', 'none'],
      // Another command may have removed the image meanwhile.
      '--pull=never',
      ...['--user', '0:0', '--userns', 'host', '--cgroupns', 'host'],
      ...['--network', 'host', '--pid', 'host', '--ipc', 'host', '--uts', 'host'],
      // The equivalent of `--privileged`, limited to the capabilities of the host's root: the engine cannot grant more.
      ...boundingSet(readFileSync('/proc/1/status', 'utf8')).flatMap((name) => ['--cap-add', name]),
      ...['seccomp=unconfined', 'apparmor=unconfined', 'label=disable'].flatMap((option) => ['--security-opt', option]),
      ...set.flatMap(([name]) => ['--env', name]),
      image,
      `/proc/${process.pid}/ns/mnt`,
      program,
      ...args,
    ],
    { stdio: 'inherit', env: { ...process.env, ...Object.fromEntries(set) } },
  );
  const { promise, resolve, reject } = Promise.withResolvers<number>();
  child.once('error', (error) => reject(new Error(`docker cannot be run: ${error.message}`, { cause: error })));
  child.once('close', (code) => resolve(code ?? 1));
  return promise;
}

/** Removes what `runAsRoot` leaves in the engine. */
export function removeElevationImage(): Promise<void> {
  return removeImages(hostEngineSocket(), ['elevation']);
}
