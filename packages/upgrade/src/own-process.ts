/** The process of a server or an agent, as far as an upgrade needs it. */
export interface OwnProcess {
  /** The launcher of the installed package; undefined if the process was started without it. */
  readonly launcher: string | undefined;
  readonly isInContainer: boolean;
  /** The environment for another build. */
  readonly environment: NodeJS.ProcessEnv;
  /** Shuts down as after SIGTERM, and then runs the launcher again under the same PID. */
  restart(): void;
}

/** Why the process cannot be upgraded by command; undefined if it can. */
export function upgradeObstacle({ isInContainer, launcher }: OwnProcess): string | undefined {
  if (isInContainer) return 'runs in a container: recreate the container from the new image';
  return launcher === undefined ? 'was not started by the berth command: upgrade it manually' : undefined;
}

/** Tells a launcher that is still the parent of this process to start again. */
const restartExitCode = 75;
const shutdownMs = 20_000;

export function ownProcess(): OwnProcess {
  const { BERTH_SELECTED_BUILD: _selected, BERTH_SUPERVISED: supervised, ...environment } = process.env;
  // Each build has its own compile cache, unless the user chose a directory.
  if (environment['NODE_COMPILE_CACHE']?.endsWith('/node_modules/.cache/berth'))
    delete environment['NODE_COMPILE_CACHE'];
  const launcher = environment['BERTH_LAUNCHER'] || undefined;
  const startAgain = (): void => {
    if (supervised) process.exitCode = restartExitCode;
    else if (launcher !== undefined) process.execve?.(launcher, [launcher, ...process.argv.slice(2)], environment);
  };
  return {
    launcher,
    environment,
    isInContainer: environment['BERTH_IN_CONTAINER'] === '1',
    restart() {
      process.once('exit', startAgain);
      process.emit('SIGTERM', 'SIGTERM');
      // A real signal during the shutdown means that the service must stop.
      process.prependOnceListener('SIGTERM', () => process.off('exit', startAgain));
      setTimeout(() => process.exit(), shutdownMs).unref();
    },
  };
}
