// The commands that use the running containers of a stack.
import { setImmediate } from 'node:timers/promises';
import type { Pod } from '@berth/api';
import { inParallel } from '@berth/client';
import { isStoppedService, type ResolvedService, resolveService, serviceNames } from '@berth/stack';
import { startPodCommand } from '../client/pod-command.ts';
import { connectStreams } from '../client/pod-streams.ts';
import { cellText } from '../terminal/plain-text.ts';
import { formatTable } from '../terminal/table.ts';
import { deployedServices } from './deployed-services.ts';
import type { StackContext } from './stack-context.ts';

export interface ProcessFlags {
  readonly detach?: boolean;
  readonly env?: readonly string[];
  readonly user?: string;
  readonly workdir?: string;
  readonly tty?: boolean;
}

export interface ExecFlags extends ProcessFlags {
  readonly index?: number;
}

interface ProcessSettings {
  readonly tty: boolean;
  readonly variables: ReadonlyMap<string, string>;
}

/** Validates the flags that `exec` and `run` share. A terminal would change the bytes of redirected output. */
export function processSettings({ detach, env = [], tty, workdir }: ProcessFlags): ProcessSettings {
  if (tty && detach) throw new Error('--tty cannot be combined with --detach');
  if (tty && !process.stdin.isTTY) throw new Error('--tty: standard input is not a terminal');
  if (workdir?.startsWith('/') === false)
    throw new Error(`--workdir: expected an absolute path, got ${JSON.stringify(workdir)}`);
  const variables = new Map<string, string>();
  for (const text of env) {
    const [, name = '', value = process.env[name]] = /^([^=]+)(?:=(.*))?$/s.exec(text) ?? [];
    if (name === '') throw new Error(`--env: expected NAME=VALUE or NAME, got ${JSON.stringify(text)}`);
    if (value !== undefined) variables.set(name, value);
  }
  return { tty: tty ?? Boolean(!detach && process.stdin.isTTY && process.stdout.isTTY), variables };
}

/** `berth stack exec`: returns the command's exit code. */
export async function execInService(
  context: StackContext,
  name: string,
  command: readonly string[],
  flags: ExecFlags,
): Promise<number> {
  const { client, namespace } = context;
  if (command.length === 0) throw new Error(`expected a command after ${name}`);
  const { tty, variables } = processSettings(flags);
  // The library for the streams loads while the requests travel.
  const [services] = await Promise.all([deployedServices(context), setImmediate().then(() => import('ws'))]);
  const service = resolveService(context, services, name);
  const pod = replicaOf(context, service, flags).metadata.name ?? '';
  const { detach, user, workdir } = flags;
  const env = [...variables].map((pair) => pair.join('='));
  const request = { namespace, pod, container: service.container.name, command, stdin: !detach, tty };
  return await connectStreams(
    await startPodCommand(client, { ...request, settings: { detach, env, user, workdir } }),
    request,
  );
}

/** `berth stack cp`: as in Compose, a file is copied to all replicas, and from one. */
export async function copyWithService(
  context: StackContext,
  from: string,
  to: string,
  flags: Pick<ExecFlags, 'index'>,
): Promise<number> {
  const { client, namespace, terminal } = context;
  if (from === '-' || to === '-')
    throw new Error('"-" is not supported: to stream an archive, run tar with `berth stack exec`');
  const { copy, remotePlace } = await import('../client/pod-files.ts');
  const [source, destination] = [remotePlace(from), remotePlace(to)];
  const remote = source ?? destination;
  if (remote === undefined || (source && destination))
    throw new Error('exactly one of source and destination must be SERVICE:PATH, such as web:/tmp/file');
  const service = resolveService(context, await deployedServices(context), remote.target);
  const replica = replicaOf(context, service, flags);
  for (const { metadata } of source || flags.index !== undefined ? [replica] : service.replicas) {
    // Docker resolves a relative path from the root, not from the working directory.
    const place = `${metadata.name}:${remote.path.replace(/^\/?/, '/')}`;
    await copy(client, terminal, source ? place : from, source ? to : place, {
      namespace,
      container: service.container.name,
      onlyContents: from.endsWith('/.'),
    });
  }
  return 0;
}

/** Each needs a connection of its own. Further replicas wait. */
const concurrentReplicas = 8;

/** `berth stack top`: the engine lists the processes, so the image needs no `ps`. Exit code 1 if a replica is missing. */
export async function showProcesses(context: StackContext, names: readonly string[]): Promise<number> {
  const { client, namespace, terminal } = context;
  const all = await deployedServices(context);
  const services = (names.length > 0 ? names : serviceNames(all)).map((name) => resolveService(context, all, name));
  const { waitForExit } = await import('../client/pod-files.ts');
  const replicas = services.flatMap(({ container, replicas: pods }) =>
    pods.map(({ metadata }, index) => ({ container: container.name, pod: metadata.name ?? '', number: index + 1 })),
  );
  const lists = new Map<object, readonly (readonly string[])[] | Error>();
  await inParallel(replicas, concurrentReplicas, async (replica) => {
    try {
      const request = { ...replica, namespace, command: ['ps'], stdin: false, tty: false, settings: { top: true } };
      lists.set(replica, JSON.parse((await waitForExit(await startPodCommand(client, request))).outputText));
    } catch (error) {
      lists.set(replica, error as Error);
    }
  });
  const table: (readonly string[])[] = [];
  let code = 0;
  for (const replica of replicas) {
    const [{ container, number }, list = []] = [replica, lists.get(replica)];
    if (list instanceof Error) {
      terminal.error(`berth: replica ${number} of ${container}: ${list.message}`);
      code = 1;
    } else {
      const [titles = [], ...rows] = list;
      table[0] = ['SERVICE', '#', ...titles];
      table.push(...rows.map((row) => [container, String(number), ...row]));
    }
  }
  for (const line of formatTable(table.map((row) => row.map(cellText)))) terminal.line(line);
  return code;
}

/** The pod to which `berth stack port-forward` connects. */
export async function replicaName(
  context: StackContext,
  name: string,
  flags: Pick<ExecFlags, 'index'>,
): Promise<string> {
  return replicaOf(context, resolveService(context, await deployedServices(context), name), flags).metadata.name ?? '';
}

function replicaOf(
  { namespace, stack }: StackContext,
  { container: { name }, live, replica, replicas }: ResolvedService,
  { index }: Pick<ExecFlags, 'index'>,
): Pod {
  const target = `${namespace === stack ? '' : `-n ${namespace} `}${stack} ${name}`;
  if (replica === undefined)
    throw new Error(
      isStoppedService(live.workload)
        ? `the service ${name} is stopped; start it with \`berth stack start ${target}\``
        : `the service ${name} is not running; \`berth stack run ${target} COMMAND\` starts a new container`,
    );
  const chosen = index === undefined ? replica : replicas[index - 1];
  if (chosen === undefined)
    throw new Error(`--index: expected 1 to ${replicas.length} for the running replicas of ${name}, got ${index}`);
  return chosen;
}
