import { randomBytes } from 'node:crypto';
import { isIPv4, isIPv6 } from 'node:net';
import { resolve } from 'node:path';
import { splitAddress } from '@berth/api';
import { certificatesIn, messageOf } from '@berth/world';
import { ApiClient, ApiFailure } from '../client/api-client.ts';
import { defaultKubeconfig, type KubeconfigContext, loadKubeconfig, serverKubeconfig } from '../client/kubeconfig.ts';
import { readMembers } from '../client/members.ts';
import { canSaveOption, type SavedCluster, type SavedServer, savedCluster } from '../client/saved-servers.ts';
import { typed } from '../installation.ts';
import { flagValue } from '../service/flag-value.ts';
import { copyAccounts } from './account-copies.ts';
import { type ChoiceFlags, type ClusterChoice, chooseCluster, type LocalClusters } from './cluster-choice.ts';
import { closedPortNotes } from './cluster-ports.ts';
import {
  type Addition,
  type AdditionContext,
  type AdditionFlags,
  type ClusterMachines,
  checkMachine,
  connectMachine,
  ensureService,
  installPackage,
  isSetUp,
  observeMachine,
  readMachines,
  readServers,
  serverUrls,
  sharesAuthority,
  untilNodeReady,
  waitStep,
} from './machine-addition.ts';
import { addContext, updateContext } from './saved-context.ts';
import { SshHost } from './ssh.ts';
import { stackOutlook } from './stack-outlook.ts';

export interface ServerAdditionFlags extends AdditionFlags, ChoiceFlags {
  /** More flags for `berth server install`. */
  readonly serverFlags: readonly string[];
}

/** What follows from the flags of the server and from its machine. */
interface ServerPlan {
  readonly address: string;
  readonly ports: readonly number[];
  readonly serverArgs: readonly string[];
  readonly agentArgs: readonly string[];
  readonly saved: SavedServer;
}

/** For a machine onto which a cluster has been restored. */
export interface RestoredServer {
  readonly choice: ClusterChoice;
  /** Runs when the server responds, before its agent is installed. */
  prepare(client: ApiClient): Promise<void>;
  /** Replaces the advice for a new cluster, and returns the exit code. */
  finish(addition: Addition, client: ApiClient, contextLines: readonly string[]): Promise<number>;
}

/** A certificate with less time left is replaced. */
const renewalMs = 60 * 86_400_000;
/** The server's own kubeconfig would be revoked with that server, so the user gets an administrator of their own. */
const issuing = `issued=$("$1" --kubeconfig "$2/admin.kubeconfig" admin add "$3" --ttl 365d)
echo "berth-kubeconfig=$(echo "$issued" | base64 | tr -d '\\n')"`;

/** `berth server add`: makes a machine a server and a node of the current cluster, or of a new one. */
export async function addServer(
  context: AdditionContext & LocalClusters,
  destination: string,
  flags: ServerAdditionFlags,
  restored?: RestoredServer,
): Promise<number> {
  const { terminal, world } = context;
  const host = new SshHost(destination, flags);
  const options = (flags.sshOption ?? []).map(savedOption);
  const { context: chosen, known, path } = restored?.choice ?? chooseCluster(flags, context);
  using former = chosen && new ApiClient(loadKubeconfig(path, chosen.name));
  if (chosen) terminal.line(`Joining ${destination} to the cluster ${chosen.name} (${chosen.access.server}).`);
  const answer = former && (await readMachines(former).catch((error: Error) => error));
  const before = answer instanceof Error ? undefined : answer;
  const addition = await observeMachine(context, { host, flags, role: 'server', given: flags.serverFlags }, before);
  // The server that an interrupted command has started can join during the inspection, and would appear as removed.
  const cluster = former && before && (await readMachines(former));
  const { machine, name } = addition;
  const isMember = machine.server.memberName !== undefined;
  // One of the cluster's own servers may be what has to be started, and can issue new credentials.
  if (answer instanceof Error && !isMember)
    throw new Error(
      `the cluster ${chosen?.name} cannot be used, so nothing was changed: ${messageOf(answer)}\nRepeat the command when it responds, or pass --new-cluster to create a separate, empty cluster. If all servers are lost, restore a backup with --restore-from`,
      { cause: answer },
    );
  if (!chosen && !restored)
    terminal.line(
      isMember ? `Using the cluster that ${destination} already has.` : `Creating a new cluster on ${destination}.`,
    );
  const plan = await planServer(addition, cluster, options);
  const ports = machine.server.flags === undefined ? plan.ports : [];
  await checkMachine(addition, { ca: chosen?.access.ca ?? machine.server.ca, cluster, ports });
  if (former && cluster) await requireOpenPorts(addition, plan, former, cluster);
  const program = await installPackage(addition);
  const join = serverUrls(cluster?.servers.filter((each) => each.name !== name) ?? []).flatMap((url) => [
    '--join',
    url,
  ]);
  const issuer = join.length > 0 ? former?.withRetries(world) : undefined;
  if (chosen && !isMember && !issuer)
    throw new Error(`the cluster already has a server ${name}; choose another name with --name`);
  await ensureService(addition, 'server', { program, client: issuer, args: [...join, ...plan.serverArgs] });

  const present = chosen ?? known.find(({ access }) => sharesAuthority(access.ca ?? '', machine.server.ca));
  const isRejected = answer instanceof ApiFailure && answer.code === 401;
  const contextName = await saveAccess(addition, plan.saved, { isRejected, path, present, program });
  using client = new ApiClient(loadKubeconfig(path, contextName));
  const servers = await waitStep(addition, `server ${name} is a voter`, async () => {
    const all = await readServers(client);
    return all.some((each) => each.name === name && each.role !== 'learner') ? all : undefined;
  });
  const all = servers.map(
    (each) =>
      client.access.servers?.find((saved) => saved.name === each.name) ?? {
        name: each.name,
        url: `https://${each.publicApiAddress ?? each.apiAddress}`,
      },
  );
  if (path !== serverKubeconfig) updateContext(path, contextName, selected(addition, all));
  using listed = new ApiClient(loadKubeconfig(path, contextName));
  await copyAccounts(listed.withRetries(world), terminal, name, flags);
  await restored?.prepare(client.withRetries(world));
  const args = [...serverUrls(servers).flatMap((url) => ['--server', url]), ...plan.agentArgs];
  await ensureService(addition, 'agent', { program, client: client.withRetries(world), args });
  await untilNodeReady(addition, client);
  terminal.line();
  terminal.line(await toleranceText(client.withRetries(world)));
  // The context no longer has the servers that have left the cluster.
  using updated = new ApiClient(loadKubeconfig(path, contextName));
  for (const note of await closedPortNotes(updated)) terminal.line(note);
  const lines = contextLines({ contextName, path, devKubeconfig: context.devKubeconfig });
  if (restored) return await restored.finish(addition, updated.withRetries(world), lines);
  const { statements, steps } = await stackOutlook(updated.withRetries(world), name);
  for (const line of [...statements, ...lines, ...nextSteps(addition, steps)]) terminal.line(line);
  return 0;
}

/** Later commands may run in another directory. */
export function savedOption(option: string): string {
  const saved = option.replace(/(?<=^\w+File[= ])[^~/].*/i, (path) => resolve(path));
  if (canSaveOption(saved)) return saved;
  throw new Error(`--ssh-option ${JSON.stringify(option)} cannot be saved in a kubeconfig; put it into ~/.ssh/config`);
}

export async function planServer(
  addition: Addition,
  cluster: ClusterMachines | undefined,
  options: readonly string[],
): Promise<ServerPlan> {
  const { given, host, machine, name } = addition;
  const flags = (isSetUp(addition, 'server') && machine.server.flags) || given;
  const listener = (flag: string, port: number) => splitAddress(flagValue(flags, flag) ?? `0.0.0.0:${port}`);
  const api = listener('--listen', 6443);
  const bound = ['0.0.0.0', '::'].includes(api.host) ? undefined : api.host;
  const hostName = await host.hostName();
  const recorded = cluster?.servers.find((each) => each.name === name);
  const fixed = flagValue(flags, '--advertise-address') ?? bound;
  const isForeign = fixed !== undefined && isIPv4(fixed) && ![hostName, ...machine.addresses].includes(fixed);
  if (isForeign && !isSetUp(addition, 'server') && !given.includes('--force'))
    throw new Error(
      `the server cannot advertise ${fixed}, because ${host.destination} has only ${machine.addresses.join(', ')}. If NAT forwards that address to the machine, add --force after --`,
    );
  // The first server decides on which network the machines reach each other.
  const found = cluster === undefined && machine.addresses.includes(hostName) ? hostName : machine.address;
  const address = fixed ?? (recorded && splitAddress(recorded.apiAddress).host) ?? found ?? '';
  // In a zone of its own, a machine encrypts the traffic of its pods, and can hold standby copies.
  const zone = ['--zone', flagValue(flags, '--zone') ?? flagValue(machine.agent.flags ?? [], '--zone') ?? name];
  const region = flagValue(flags, '--region');
  const withPort = (text: string): string => `${isIPv6(text) ? `[${text}]` : text}:${api.port}`;
  return {
    address,
    ports: [api.port, listener('--gateway-listen', 6444).port, listener('--peer-listen', 6445).port],
    serverArgs: [
      ...(fixed === undefined && machine.addresses.length > 1 ? ['--advertise-address', address] : []),
      ...(flagValue(flags, '--zone') === undefined ? zone : []),
      ...['--tls-san', hostName, ...given],
    ],
    agentArgs: [
      ...zone,
      ...(region === undefined ? [] : ['--region', region]),
      ...given.filter((flag) => flag === '--force'),
    ],
    saved: {
      name,
      url: `https://${withPort(hostName)}`,
      ssh: { destination: host.destination, options, forward: withPort(bound ?? '127.0.0.1') },
    },
  };
}

/** A server that reaches only some of the others would lower the number of failures that the cluster survives. */
async function requireOpenPorts(
  addition: Addition,
  plan: ServerPlan,
  client: ApiClient,
  cluster: ClusterMachines,
): Promise<void> {
  const { machine, steps, terminal } = addition;
  await steps.run('the ports between the machines are checked', async () => {
    // With etcd as the store, servers are no members.
    const lost = (await readMembers(client).catch(() => undefined))?.items.find(
      ({ name, unreachable }) => unreachable !== undefined && name !== addition.name,
    );
    if (lost !== undefined && machine.server.memberName === undefined)
      throw new Error(
        `the server ${lost.name} does not respond. Start it, or run "berth member remove ${lost.name}" if it is lost permanently. Then repeat this command`,
      );
    const closed = await connectMachine(addition, plan, client, cluster);
    if (closed.length > 0 && machine.server.memberName === undefined)
      throw new Error(`${closed.join('\n')}\nThen repeat this command`);
    for (const path of closed) terminal.error(`Warning: ${path}`);
  });
}

function selected({ world }: Addition, servers: readonly SavedServer[]): SavedCluster {
  return { selectedAt: new Date(world.clock.wallMs()).toISOString(), servers };
}

/** Records the server in the context, which is created or gets new credentials if necessary. Returns its name. */
async function saveAccess(
  addition: Addition,
  server: SavedServer,
  {
    isRejected,
    path,
    present,
    program,
  }: {
    readonly isRejected: boolean;
    readonly path: string;
    readonly present: KubeconfigContext | undefined;
    readonly program: string;
  },
): Promise<string> {
  const { host, machine, name, world } = addition;
  const issue = (): Promise<string> => {
    const user = /[a-z][a-z0-9]{0,30}/.exec(process.env['USER']?.toLowerCase() ?? '')?.[0] ?? 'admin';
    const admin = `${user}-${randomBytes(3).toString('hex')}`;
    return waitStep(addition, `administrator ${admin} has access for a year`, async () =>
      atob((await host.values(issuing, [program, machine.server.dataDir, admin])).get('kubeconfig') ?? ''),
    );
  };
  if (present === undefined) return addContext(path, `berth-${name}`, await issue(), selected(addition, [server]));
  // The server on this machine maintains that file.
  if (path === serverKubeconfig) return present.name;
  const { clientCertificate = '', servers } = present.access;
  const expires = certificatesIn(clientCertificate).some(
    ({ validToDate }) => Number(validToDate) < world.clock.wallMs() + renewalMs,
  );
  // Credentials that the user has obtained in another way are never replaced.
  const isOwn = servers !== undefined && present.userName === present.name;
  const others = savedCluster(present.cluster, path)?.servers.filter((each) => each.name !== name) ?? [];
  updateContext(
    path,
    present.name,
    selected(addition, [...others, server]),
    isOwn && (isRejected || expires) ? await issue() : undefined,
  );
  return present.name;
}

async function toleranceText(client: ApiClient): Promise<string> {
  const members = await readMembers(client).catch((error: Error) => error);
  // With etcd as the store, servers are no members.
  if (members instanceof Error) return `It is unknown which losses the cluster survives: ${members.message}`;
  const voters = members.items.filter(({ role }) => role === 'voter');
  const lost = voters.filter(({ unreachable }) => unreachable !== undefined).map(({ name }) => name);
  const count = voters.length;
  if (lost.length > 0)
    return `The cluster has ${count} servers, but cannot reach ${lost.join(', ')}. See "berth status".`;
  if (count === 1) return 'The cluster has 1 server. Add two more to survive the loss of a machine.';
  if (count === 2) return 'The cluster has 2 servers, and tolerates no loss yet: it needs both. Add a third server.';
  return `The cluster has ${count} servers, and can still be managed after the loss of any ${Math.floor((count - 1) / 2)}.`;
}

function contextLines({
  contextName,
  devKubeconfig,
  path,
}: Readonly<Record<'contextName' | 'devKubeconfig' | 'path', string>>): readonly string[] {
  const lines = [`The context ${contextName} is now the current one in ${path}. Next:`];
  if (resolve(defaultKubeconfig(devKubeconfig) ?? '') !== resolve(path))
    lines.push(`  export KUBECONFIG=${resolve(path)}    # without this, commands do not use this cluster`);
  return lines;
}

function nextSteps({ machine, name }: Addition, ofStacks: readonly string[]): readonly string[] {
  const lines = ofStacks.length > 0 ? [...ofStacks] : [`  ${typed.berth} stack deploy -c compose.yaml NAME`];
  if (machine.architecture !== process.arch)
    lines.push(
      `${name} is ${machine.architecture}, and this computer is ${process.arch}. A deploy builds images for the server, for which your Docker needs emulation: Docker Desktop has it, and on Linux the package qemu-user-static.`,
    );
  return lines;
}
