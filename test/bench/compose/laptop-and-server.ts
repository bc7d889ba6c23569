import { randomBytes } from 'node:crypto';
import { appendFileSync, existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { addContext } from '../../../packages/cli/src/remote/saved-context.ts';
import type { BareMachines } from '../../system/support/bare-machines.ts';
import { root, run } from '../../system/support/command.ts';
import { importArguments, writeTestImageFiles } from '../../system/support/test-image.ts';
import { quoted, type Shell } from './contenders.ts';

export const roundTripMs = 50;
export const uplinkMbit = 20;
/** Each machine serves the same registry on its loopback, because an engine needs no certificate for that. */
const registry = '127.0.0.1:5000';
export const baseImage = `${registry}/base:1`;
const relayPort = 2222;

interface Setting {
  /** The size of the base image. */
  readonly megabytes: number;
  /** The laptop uses the engine of a third machine, which cannot reach its loopback, as with Docker Desktop. */
  readonly hasVirtualMachine: boolean;
}

type Shells = Readonly<Record<'laptop' | 'server', Shell>>;

/**
 * Makes the first machine a laptop and the second its server, which it reaches only through SSH. The base image is on
 * the laptop and in a registry near the server.
 */
export async function prepareMachines(
  machines: BareMachines,
  directory: string,
  { hasVirtualMachine, megabytes }: Setting,
): Promise<Shells> {
  const shellOf = (name: string): Shell => {
    const variables = 'unset DOCKER_HOST; export XDG_CACHE_HOME=/run/cache';
    return (commands) => machines.shell(name, `${variables}\n${commands}`);
  };
  const [laptop, server] = [shellOf('machine-1'), shellOf('machine-2')];
  const engine = hasVirtualMachine ? shellOf('machine-3') : laptop;
  if (hasVirtualMachine) {
    const socket = join(directory, 'docker.sock');
    await engine(relayCommand(socket, '/run/docker.sock', 0, Infinity));
    await laptop(`docker context create desktop --docker host=unix://${socket}; docker context use desktop`);
  }
  for (const shell of [engine, server]) await shell(registryCommand(directory));
  const archive = await writeLargeImage(join(directory, 'base'), megabytes);
  await engine(`docker ${importArguments(archive, baseImage).map(quoted).join(' ')}; docker push ${baseImage}`);
  rmSync(archive);
  await server('berth server install --with-agent');
  await connect({ laptop, server }, directory, machines.addresses[1] ?? '');
  // As `berth server add` saves a server whose API port is closed.
  const ssh = { destination: 'server', options: [], forward: '127.0.0.1:6443' };
  const saved = {
    selectedAt: new Date().toISOString(),
    servers: [{ name: 'server', url: 'https://127.0.0.1:1', ssh }],
  };
  const issued = await server('berth kubeconfig --data-dir /var/lib/berth/server');
  addContext(join(machines.diskOf('machine-1'), 'root/.kube/config'), 'server', issued, saved);
  await laptop('docker context create server --docker host=ssh://server');
  // The first command of a clone starts this build in the background.
  await run(process.execPath, [`${root}scripts/command-bundle.mjs`, `${root}node_modules/.cache/berth/command`]);
  return { laptop, server };
}

/** Starts the registry on a machine. */
export function registryCommand(directory: string): string {
  const config = join(directory, 'registry.yaml');
  const storage = { filesystem: { rootdirectory: join(directory, 'registry') } };
  const text = JSON.stringify({ version: '0.1', storage, http: { addr: registry } });
  if (!existsSync(config)) writeFileSync(config, text);
  return inBackground(['docker-registry', 'serve', config]);
}

function inBackground(words: readonly (string | number)[]): string {
  return `setsid ${words.map((word) => quoted(String(word))).join(' ')} </dev/null >/dev/null 2>&1 &`;
}

function relayCommand(listen: string, target: string, delayMs: number, mbit: number): string {
  return inBackground([process.execPath, join(import.meta.dirname, 'delay-program.ts'), listen, target, delayMs, mbit]);
}

/** Random bytes, so that compression helps neither program. */
async function writeLargeImage(directory: string, size: number): Promise<string> {
  mkdirSync(directory);
  const archive = await writeTestImageFiles(directory);
  for (let megabytes = 0; megabytes < size; megabytes++) appendFileSync(join(directory, 'libraries'), randomBytes(1e6));
  await run('tar', ['--append', '--remove-files', '--file', archive, '--directory', directory, 'libraries']);
  return archive;
}

/** Compose gets the shared SSH connection that Docker's manual recommends. Berth sets up its own. */
async function connect(shells: Shells, directory: string, address: string): Promise<void> {
  const [key, hostKey, config] = [join(directory, 'key'), join(directory, 'host-key'), join(directory, 'sshd_config')];
  for (const path of [key, hostKey]) await run('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', path]);
  const settings = [
    `ListenAddress ${address}`,
    `HostKey ${hostKey}`,
    `AuthorizedKeysFile ${key}.pub`,
    'StrictModes no',
    // Compose opens a session for each service.
    'MaxSessions 200',
  ];
  writeFileSync(
    config,
    [...settings, 'PasswordAuthentication no', `SetEnv "PATH=${process.env['PATH']}"`, ''].join('\n'),
  );
  await shells.server(`mkdir -p /run/sshd; /usr/sbin/sshd -f ${quoted(config)} </dev/null >/dev/null 2>&1`);
  const options = [
    ...['HostName 127.0.0.1', `Port ${relayPort}`, 'User root', `IdentityFile ${key}`, 'IdentitiesOnly yes'],
    ...['UserKnownHostsFile /run/known_hosts', 'StrictHostKeyChecking accept-new'],
    ...['ControlMaster auto', 'ControlPath /run/compose-%C', 'ControlPersist 300'],
  ];
  await shells.laptop(`printf '%s\\n' 'Host server' ${options.map(quoted).join(' ')} >/etc/ssh/ssh_config
${relayCommand(`127.0.0.1:${relayPort}`, `${address}:22`, roundTripMs, uplinkMbit)}
ssh -o ConnectionAttempts=20 server true`);
}
