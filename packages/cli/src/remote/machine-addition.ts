import { candidateAddresses, type Node, type ServerEntry, splitAddress } from '@berth/api';
import { certificatesIn, messageOf, type World } from '@berth/world';
import { targetDirectories } from '../backup/targets.ts';
import type { ApiClient } from '../client/api-client.ts';
import { createToken } from '../client/token.ts';
import { waitFor } from '../machine/waiting.ts';
import { flagValue, serviceFlagTable } from '../service/flag-value.ts';
import { type ServiceRole, serviceRoles, unitName } from '../service/service-files.ts';
import { conversionCommand, type VolumeFlags, volumeArguments } from '../service/volume-setup.ts';
import { type Steps, terminalSteps } from '../terminal/steps.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { closedPaths, openPorts, type Peer } from './cluster-ports.ts';
import { inspectMachine, machineObstacles, type RemoteMachine } from './machine-inspection.ts';
import { ensureInstalled, type LocalInstallation, type PackageFlags } from './remote-installation.ts';
import { SshHost, type SshOptions } from './ssh.ts';

// The steps of `berth server add` and `berth node add`. Each does only what the machine lacks, so that both commands
// can be repeated after an interruption.

export interface AdditionFlags extends PackageFlags, SshOptions, VolumeFlags {
  readonly name?: string;
  readonly reinstall?: boolean;
  /** How long to wait for each service, in seconds. */
  readonly timeout: number;
}

export interface AdditionContext {
  readonly terminal: Terminal;
  readonly world: World;
  readonly local: LocalInstallation;
}

/** A machine that is being added, as it was before any change. */
export interface Addition extends AdditionContext {
  readonly steps: Steps;
  readonly host: SshHost;
  readonly machine: RemoteMachine;
  readonly name: string;
  readonly flags: AdditionFlags;
  /** The role that the user adds, and the flags after `--`. */
  readonly role: ServiceRole;
  readonly given: readonly string[];
}

export interface ClusterServer extends ServerEntry {
  readonly peerAddress: string;
  readonly role?: string;
}

export interface ClusterMachines {
  readonly servers: readonly ClusterServer[];
  readonly nodes: readonly Node[];
}

/** The token is revoked afterwards. It expires by itself if this command is interrupted. */
const tokenTtlSeconds = 600;
/** The token arrives on standard input, so it is on no command line. */
const joining = `token=$(mktemp); trap 'rm -f "$token"' EXIT
cat > "$token"
"$@" --token-file "$token"`;
const commandNames = { server: 'berth server add', agent: 'berth node add' } as const;
const pollIntervalMs = 500;

export async function readServers(client: ApiClient): Promise<readonly ClusterServer[]> {
  return (await client.json<{ items: readonly ClusterServer[] }>({ path: '/berth/v1/servers' })).items;
}

export async function readMachines(client: ApiClient): Promise<ClusterMachines> {
  const servers = await readServers(client);
  return { servers, nodes: (await client.json<{ items: readonly Node[] }>({ path: '/api/v1/nodes' })).items };
}

/** The addresses that the servers advertise. The one in the kubeconfig may be a local proxy. */
export function serverUrls(servers: readonly ServerEntry[]): readonly string[] {
  return servers
    .flatMap((server) => candidateAddresses(server, 'apiAddress', []))
    .map((address) => `https://${address}`);
}

export function sharesAuthority(first: string, second: string): boolean {
  const known = certificatesIn(first).map((each) => each.fingerprint256);
  return certificatesIn(second).some((each) => known.includes(each.fingerprint256));
}

/** Values can name files on the machine, so only the installation checks them. */
async function checkFlagNames(role: ServiceRole, given: readonly string[]): Promise<void> {
  const reserved = given
    .map((flag) => /^--(token|token-file|name|check|join|with-agent|help)(?==|$)/.exec(flag)?.[0])
    .find(Boolean);
  if (reserved !== undefined) throw new Error(`${reserved} cannot be passed to the ${role} by "${commandNames[role]}"`);
  const names = given.flatMap((flag) => /^--([^=]*)/.exec(flag)?.[1] ?? []).filter((name) => name !== 'force');
  if (names.length === 0) return;
  const table = await serviceFlagTable(role);
  const unknown = names.find((name) => !Object.hasOwn(table, name));
  if (unknown !== undefined) throw new Error(`the ${role} has no flag --${unknown}; "berth ${role} --help" lists all`);
}

export async function observeMachine(
  context: AdditionContext,
  wanted: Pick<Addition, 'host' | 'flags' | 'role' | 'given'>,
  cluster: ClusterMachines | undefined,
): Promise<Addition> {
  const { flags, given, host, role } = wanted;
  await checkFlagNames(role, given);
  const steps = terminalSteps(context.terminal, context.world.clock);
  const first = cluster?.servers.find(
    ({ apiAddress }) => !host.destination.endsWith(`@${splitAddress(apiAddress).host}`),
  );
  const options = {
    prefix: flags.prefix,
    towards: first && splitAddress(first.apiAddress).host,
    dataDirs: { [role]: flagValue(given, '--data-dir') },
  };
  const machine = await steps.run(`${host.destination} is reachable`, () => inspectMachine(host, options));
  const present = machine[role].memberName;
  const name = flags.name ?? present ?? machine.agent.memberName ?? machine.hostName;
  if (!/^[a-z0-9]([-a-z0-9.]{0,48}[a-z0-9])?$/.test(name))
    throw new Error(
      `the node name must be a DNS name of at most 50 characters, got ${JSON.stringify(name)}; set --name`,
    );
  if (present !== undefined && present !== name)
    throw new Error(`${host.destination} has joined as ${present}, and cannot be renamed to ${name}; omit --name`);
  return { ...context, ...wanted, steps, machine, name };
}

/** Throws unless the machine can become part of the cluster with this CA. `ports` must be free. */
export async function checkMachine(
  { given, host, machine, name, role, steps, world }: Addition,
  {
    ca,
    cluster,
    ports,
  }: {
    readonly ca: string | undefined;
    readonly cluster: ClusterMachines | undefined;
    readonly ports: readonly number[];
  },
): Promise<void> {
  const isNew = (each: ServiceRole): boolean => (machine[each].flags ?? machine[each].memberName) === undefined;
  const foreign = serviceRoles.find(
    (each) => ca !== undefined && machine[each].ca !== '' && !sharesAuthority(machine[each].ca, ca),
  );
  const isServer = cluster?.servers.some((server) => server.name === name);
  const erase = 'erase its data, including its volumes, with "berth uninstall" on the machine';
  const obstacles = [
    foreign !== undefined && `its ${foreign} belongs to another cluster; use that cluster's context, or ${erase}`,
    role === 'server' &&
      isServer === true &&
      isNew('server') &&
      `the cluster already has a server ${name}; choose another name with --name, or run "berth member remove ${name}" if that server is lost`,
    role === 'server' &&
      isServer === false &&
      foreign === undefined &&
      machine.server.memberName !== undefined &&
      `its server was removed from the cluster; stop berth-server there, and move ${machine.server.dataDir} away`,
    isNew('agent') &&
      cluster?.nodes.some(({ metadata }) => metadata.name === name) &&
      `the cluster already has a node ${name}; choose another name with --name, or remove that node`,
    ...(given.includes('--force') ? [] : machineObstacles(machine, ports, world.clock.wallMs())),
  ].filter(Boolean);
  await steps.run(`${name} meets the requirements`, async () => {
    if (obstacles.length > 0)
      throw new Error([`${host.destination} cannot be added, and was not changed:`, ...obstacles].join('\n  '));
  });
}

/** Behind NAT, other machines see only the advertised address. */
function sourceOf({ address, addresses }: RemoteMachine, advertised: string): string | undefined {
  return addresses.includes(advertised) ? address : undefined;
}

/** Opens the ports between the machine and the cluster, and returns a description of each path that stays closed. */
export async function connectMachine(
  { flags, host, machine, name, terminal }: Addition,
  own: Pick<Peer, 'address' | 'ports'>,
  client: ApiClient,
  { nodes, servers }: ClusterMachines,
): Promise<readonly string[]> {
  let podCidr = machine.podCidr;
  const serverPeer = async (server: ClusterServer): Promise<Peer> => {
    const ports = [server.apiAddress, server.gatewayAddress, server.peerAddress].map((each) => splitAddress(each).port);
    const peer = { name: server.name, address: splitAddress(server.apiAddress).host, ports };
    const ssh = client.access.servers?.find((each) => each.name === server.name)?.ssh;
    if (ssh === undefined) return peer;
    const other = new SshHost(ssh.destination, { ...flags, sshOption: ssh.options });
    try {
      const found = await inspectMachine(other, { prefix: flags.prefix, towards: own.address });
      podCidr ??= found.podCidr;
      return { ...peer, source: sourceOf(found, peer.address), login: { host: other, firewall: found.firewall } };
    } catch (error) {
      terminal.error(`Warning: the firewall of ${server.name} stays as it is: ${messageOf(error)}`);
      return peer;
    }
  };
  const peers: Peer[] = [];
  // One at a time, because ssh may ask for a password.
  for (const server of servers) if (server.name !== name) peers.push(await serverPeer(server));
  for (const { metadata, status } of nodes) {
    const address = status?.addresses?.find(({ type }) => type === 'InternalIP')?.address;
    if (address !== undefined && ![own, ...peers].some((each) => each.address === address))
      peers.push({ name: metadata.name ?? address, address, ports: [] });
  }
  if (peers.length === 0) return [];
  const added = { ...own, name, source: sourceOf(machine, own.address), login: { host, firewall: machine.firewall } };
  await openPorts(added, peers, podCidr ?? '10.244.0.0/16');
  return await closedPaths(added, peers);
}

/** Returns the path of `berth`. A machine that serves a cluster keeps its version, which only an upgrade changes. */
export async function installPackage(addition: Addition): Promise<string> {
  const { flags, host, local, machine, steps } = addition;
  const serves = serviceRoles.some((role) => machine[role].memberName !== undefined);
  const isReplaced = flags.reinstall === true && flags.package !== undefined;
  if (serves && !isReplaced && machine.program !== '') return machine.program;
  return await steps.run(`berth ${local.version} is installed`, (progress) =>
    ensureInstalled(host, machine, local, flags, progress),
  );
}

export function isSetUp({ flags, machine }: Addition, role: ServiceRole): boolean {
  return machine[role].flags !== undefined && machine[role].memberName !== undefined && flags.reinstall !== true;
}

/** Installs a service, with a join token if there is a `client`. A service that is set up is only started. */
export async function ensureService(
  addition: Addition,
  role: ServiceRole,
  {
    args,
    client,
    program,
  }: { readonly program: string; readonly args: readonly string[]; readonly client: ApiClient | undefined },
): Promise<void> {
  const { flags, given, host, machine, name, steps, terminal } = addition;
  if (isSetUp(addition, role)) {
    if (role === addition.role && given.some((flag) => !machine[role].flags?.includes(flag)))
      terminal.error(`Warning: the ${role} is already installed, and keeps its flags in /etc/berth/${role}.env`);
    if (role === 'agent' && flags.volumeDisk !== undefined)
      terminal.error(
        `Warning: the agent is already installed, so its volumes stay where they are. To move them, run: ${conversionCommand(name, flags)}`,
      );
    await steps.run(`${unitName(role)} is already installed`, () =>
      host.run('systemctl enable --now "$1"', [unitName(role)]),
    );
    return;
  }
  const command = [
    program,
    role,
    'install',
    `--remote-wait=${flags.timeout}`,
    '--name',
    machine[role].memberName ?? name,
    ...(role === 'agent' ? volumeArguments(flags) : []),
    ...args,
  ];
  const onLine = (line: string): void => terminal.line(`  ${line}`);
  if (client === undefined) return void (await host.run('"$@"', command, { onLine }));
  const description = `${commandNames[addition.role]} ${name}`;
  const { id, token } = await createToken(client, { role, ttlSeconds: tokenTtlSeconds, description });
  try {
    await host.run(joining, command, { input: `${token}\n`, onLine });
  } finally {
    await client
      .json({ method: 'DELETE', path: `/berth/v1/tokens/${id}` })
      .catch((error: unknown) => terminal.error(`token ${id} was not revoked, and expires soon: ${messageOf(error)}`));
  }
}

/** A step that repeats `probe` until it no longer throws. */
export function waitStep<T>(
  { flags, steps, world }: Addition,
  what: string,
  probe: () => Promise<T | undefined>,
): Promise<T> {
  return steps.run(what, () =>
    waitFor(world, { what, timeoutMs: flags.timeout * 1_000, intervalMs: pollIntervalMs }, probe),
  );
}

export async function untilNodeReady(addition: Addition, client: ApiClient): Promise<void> {
  const name = addition.machine.agent.memberName ?? addition.name;
  await waitStep(addition, `node ${name} is Ready`, async () => {
    const { status } = await client.json<Node>({ path: `/api/v1/nodes/${name}` });
    const ready = status?.conditions?.find(({ type }) => type === 'Ready');
    if (ready?.status !== 'True') throw new Error(ready?.message ?? 'the node has not reported its state');
    return true;
  });
  for (const port of [80, 443].filter((each) => addition.machine.listeningPorts.includes(each)))
    addition.terminal.error(
      `Warning: another program on ${name} uses port ${port}, so requests to that port do not reach your applications. "ss -ltnp sport = :${port}" there names it. Berth takes the port when you stop that program.`,
    );
  await checkBackupDirectories(addition, client);
}

/** Every server and node writes to a directory target itself. */
async function checkBackupDirectories({ host, name, terminal }: Addition, client: ApiClient): Promise<void> {
  for (const url of await targetDirectories(client)) {
    if ((await host.values('[ ! -e "$1/config" ] || echo berth-found=yes', [url])).has('found')) continue;
    terminal.error(
      `Warning: ${name} does not have the backups in ${url}, so backups and restores that use it will fail. Mount the same file system there, or set a target with SFTP or S3. Keep the machine that has these backups until you have others.`,
    );
  }
}
