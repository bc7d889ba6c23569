import { existsSync } from 'node:fs';
import { messageOf } from '@berth/world';
import Docker from 'dockerode';
import type { DevDirectory } from '../cluster-state.ts';
import type { DevContext } from '../dev-cluster.ts';
import { hostEngineSocket } from '../host-engine.ts';
import {
  type ClusterContainer,
  clusterContainer,
  findClusterContainer,
  makeClusterContainer,
  nameOf,
  programVariable,
  removeClusterContainer,
} from './cluster-container.ts';
import { fetchFiles, removeFetchedFiles } from './cluster-files.ts';
import { callerDirectoryVariable } from './container-caller.ts';
import { linkHostTools } from './host-tools.ts';
import { hasHostAccess, ownContainer } from './own-container.ts';

/** The environment variables that are passed to the delegated command. */
const passedVariables = ['TERM', 'NO_COLOR', 'LANG', 'http_proxy', 'https_proxy', 'no_proxy'];

/**
 * Reruns the command line in the cluster's container and returns its exit code. This is for a caller in a container
 * that has only the engine socket. Returns undefined if the command can run here: on the host, in a sufficiently
 * privileged container, or when no cluster exists and `makesCluster` is false.
 */
export async function delegate(
  { directory, steps }: Pick<DevContext, 'directory' | 'steps'>,
  options: { readonly makesCluster: boolean },
): Promise<number | undefined> {
  const socketPath = hostEngineSocket();
  const own = existsSync(socketPath) ? await ownContainer(socketPath) : undefined;
  if (own === undefined) return undefined;
  if (hasHostAccess(own)) {
    await linkHostTools();
    return undefined;
  }
  const engine = new Docker({ socketPath });
  const name = nameOf(directory.path);
  const make = () =>
    steps.run(
      `container ${name} for the cluster, because this container lacks the host's network and PID namespaces`,
      () => makeClusterContainer(engine, own, name),
    );
  const cluster = (await findClusterContainer(engine, own, name)) ?? (options.makesCluster ? await make() : undefined);
  if (cluster === undefined) return undefined;
  const code = await run(cluster, directory);
  const state = await fetchFiles(cluster, directory, { logs: code !== 0 });
  if (state === 'gone') removeFetchedFiles(directory);
  // Only the last command removes the container, because another one may still be running in it.
  if (state !== 'runs' && !(await isBusy(cluster)))
    await removeClusterContainer(engine, name, { volume: state === 'gone' });
  return code;
}

/** Fetches the kubeconfig of a cluster that was started from another container on the same engine, if there is one. */
export async function fetchKubeconfig(directory: DevDirectory): Promise<void> {
  const socketPath = hostEngineSocket();
  if (!existsSync(socketPath)) return;
  const own = await ownContainer(socketPath);
  if (own === undefined || hasHostAccess(own)) return;
  const cluster = clusterContainer(new Docker({ socketPath }), nameOf(directory.path));
  await fetchFiles(cluster, directory, { logs: false });
}

async function run({ container, directory }: ClusterContainer, caller: DevDirectory): Promise<number> {
  const isTerminal = process.stdout.isTTY === true;
  const variables = {
    ...Object.fromEntries(passedVariables.map((name) => [name, process.env[name]])),
    BERTH_DEV_DIR: directory,
    [callerDirectoryVariable]: caller.path,
  };
  const exec = await container.exec({
    Cmd: ['/bin/sh', '-c', `exec "$${programVariable}" "$@"`, 'berth', ...process.argv.slice(2)],
    Env: Object.entries(variables).flatMap(([name, value]) => (value === undefined ? [] : [`${name}=${value}`])),
    AttachStdout: true,
    AttachStderr: true,
    Tty: isTerminal,
  });
  const output = await exec.start({ Tty: isTerminal });
  const { columns: w, rows: h } = process.stdout;
  if (isTerminal) await exec.resize({ w, h }).catch(() => undefined);
  if (isTerminal) output.pipe(process.stdout, { end: false });
  else container.modem.demuxStream(output, process.stdout, process.stderr);
  const passOn = (signal: NodeJS.Signals): void =>
    void send(container, exec, signal).catch((error: unknown) => process.stderr.write(`berth: ${messageOf(error)}\n`));
  const signals = ['SIGINT', 'SIGTERM'] as const;
  for (const signal of signals) process.on(signal, passOn);
  try {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    output.once('end', resolve);
    output.once('error', reject);
    await promise;
    return (await exec.inspect()).ExitCode ?? 1;
  } finally {
    for (const signal of signals) process.off(signal, passOn);
  }
}

/** The container shares the host's PID namespace, so the PID that the engine reports is valid in it. */
async function send(container: Docker.Container, exec: Docker.Exec, signal: NodeJS.Signals): Promise<void> {
  const { Pid } = await exec.inspect();
  const Cmd = ['/bin/sh', '-c', `kill -s ${signal.slice('SIG'.length)} ${Pid}`];
  await (await container.exec({ Cmd })).start({ Detach: true });
}

async function isBusy({ container }: ClusterContainer): Promise<boolean> {
  const { ExecIDs } = await container.inspect();
  return (ExecIDs ?? []).length > 0;
}
