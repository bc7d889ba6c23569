import { globSync, mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { attempt, type CommandResult, RunningCommand, run } from '../../system/support/command.ts';
import type { Lan } from './debian-root.ts';

/** A computer with an empty home directory, whose path has only the programs that Berth's client needs. */
export interface BareComputer extends AsyncDisposable {
  readonly home: string;
  /** Runs a shell script in the home directory, on the network of the machines. */
  attempt(script: string, env?: Variables): Promise<CommandResult>;
  /** Like `attempt`, but rejects if the script fails, and returns its output. */
  run(script: string, env?: Variables): Promise<string>;
  start(script: string, env?: Variables): RunningCommand;
}

type Variables = Readonly<Record<string, string>>;

const timeoutMs = 900_000;

/** The network has no way out, so npm takes its packages from the cache that `npm ci` has filled for this checkout. */
export async function openBareComputer(lan: Lan, homeName: string): Promise<BareComputer> {
  await using stack = new AsyncDisposableStack();
  const { path } = stack.use(await temporaryDirectory('c'));
  const [home, bin] = [join(path, homeName), join(path, 'bin')];
  for (const directory of [home, bin]) mkdirSync(directory);
  symlinkSync(process.execPath, join(bin, 'node'));
  for (const name of ['npm', 'git', 'ssh', 'docker'])
    symlinkSync((await run('sh', ['-c', 'command -v "$0"', name])).trim(), join(bin, name));
  stack.defer(async () => {
    for (const socket of globSync(join(home, '.cache/berth/ssh/*')))
      await attempt('ssh', ['-S', socket, '-O', 'exit', 'any']);
  });
  const npmSetting = async (name: string) => (await run('npm', ['config', 'get', name])).trim();
  const base = {
    HOME: home,
    PATH: bin,
    NO_COLOR: '1',
    DPKG_DEB_COMPRESSOR_LEVEL: '0',
    npm_config_cache: await npmSetting('cache'),
    npm_config_registry: await npmSetting('registry'),
    npm_config_offline: 'true',
    npm_config_audit: 'false',
    npm_config_script_shell: '/bin/sh',
  };
  const [program, ...prefix] = lan.launcher;
  const args = (script: string, env: Variables = {}) => [
    ...[...prefix, 'env', '-i', ...Object.entries({ ...base, ...env }).map(([name, value]) => `${name}=${value}`)],
    ...['/bin/sh', '-ec', script],
  ];
  const options = { cwd: home, timeoutMs };
  const resources = stack.move();
  return {
    home,
    attempt: (script, env) => attempt(program, args(script, env), options),
    run: (script, env) => run(program, args(script, env), options),
    start: (script, env) => new RunningCommand(program, args(script, env), options),
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}
