import { existsSync, readFileSync } from 'node:fs';
import { get as httpGet } from 'node:http';
import { hostname } from 'node:os';
import { resolve as resolvePath } from 'node:path';
import { adminKubeconfigPath, parseServerOptions, type ServerOptions, serverFlags } from '@berth/control-plane';
import { type AgentOptions, agentFlags, parseAgentOptions, setUpVolumes } from '@berth/node-agent';
import type { World } from '@berth/world';
import { ApiClient } from '../client/api-client.ts';
import { loadKubeconfig } from '../client/kubeconfig.ts';
import { createToken } from '../client/token.ts';
import { ServerProbe } from '../machine/server-probe.ts';
import { waitFor } from '../machine/waiting.ts';
import { terminalSteps } from '../terminal/steps.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { flagValue } from './flag-value.ts';
import {
  checkClock,
  checkDisk,
  checkEngine,
  checkIngressProxy,
  checkKernelModules,
  checkOverlay,
  checkPorts,
  checkPrograms,
  checkXfs,
} from './machine-checks.ts';
import { checkFirewall, checkGateway, checkIpv6, checkServers } from './network-checks.ts';
import { type Check, printCheckResults, runChecks } from './preflight.ts';
import { ServiceFiles, type ServiceRole, unitName } from './service-files.ts';
import { ServiceManager } from './service-manager.ts';
import { setupReport, type VolumeFlags } from './volume-setup.ts';

export interface InstallFlags extends VolumeFlags {
  /** Only run the preflight checks. */
  readonly check?: boolean;
  /** Install even if a check fails. */
  readonly force?: boolean;
  /** For a server: also install this machine's agent. */
  readonly withAgent?: boolean;
  /**
   * How many seconds `berth server add` or `berth node add` waits for the service. These commands configure the
   * firewall and print the next steps themselves.
   */
  readonly remoteWait?: number;
}

/** The machine that a service is installed on. Tests provide a fake. */
export interface ServiceMachine {
  readonly files: ServiceFiles;
  readonly manager: ServiceManager;
  /** Absolute path of the `berth` command. */
  readonly program: string;
  /** Whether the command runs as root. */
  readonly isRoot: boolean;
  /** These contain the services' directories, and are removed with the services if they are empty. */
  readonly parentDirectories: readonly string[];
  /** The default data directory of an agent. */
  readonly agentDataDir: string;
  readonly setUpVolumes: typeof setUpVolumes;
}

export function thisMachine(program: string): ServiceMachine {
  return {
    files: new ServiceFiles(),
    manager: new ServiceManager(),
    program,
    isRoot: process.geteuid?.() === 0,
    parentDirectories: ['/var/lib/berth', '/run/berth'],
    agentDataDir: '/var/lib/berth/agent',
    setUpVolumes,
  };
}

const gibibyte = 1024 ** 3;
const startTimeoutSeconds = 180;
/** The default address of an agent's metrics and health endpoints. */
const agentMetrics = '127.0.0.1:6446';

/** The settings, preflight checks and readiness probe of one role. */
interface Service {
  readonly name: string;
  readonly dataDir: string;
  readonly flags: readonly string[];
  readonly token: string | undefined;
  readonly checks: readonly Check[];
  readonly firewallCheck: Check;
  isReady(): Promise<boolean>;
  /** Whether the join token is kept after the first start, when the machine has its own identity. */
  readonly keepsToken: boolean;
  readonly nextSteps: readonly string[];
}

/**
 * Runs the preflight checks, installs the server or agent as a service, starts it and waits until it is ready. `flags`
 * are those of `berth server` or `berth agent`, and a reinstall replaces them. Exit code 1 if a check fails.
 */
export async function install(
  machine: ServiceMachine,
  terminal: Terminal,
  world: World,
  role: ServiceRole,
  flags: readonly string[],
  { check = false, force = false, remoteWait, withAgent = false, ...volumes }: InstallFlags,
): Promise<number> {
  if (role === 'server' && !withAgent && volumes.volumeDisk !== undefined)
    throw new Error('--volume-disk needs --with-agent, because only a node has volumes');
  const { manager } = machine;
  const isRunning = async (each: ServiceRole) => manager.isAvailable && (await manager.isRunning(each));
  const service = (role === 'server' ? serverService : agentService)(flags, world, await isRunning(role));
  const server = withAgent ? serverOptions(flags) : undefined;
  const agent = server && agentService(localAgentFlags(machine, server), world, await isRunning('agent'));
  const firewall = remoteWait === undefined ? [service.firewallCheck, ...(agent ? [agent.firewallCheck] : [])] : [];
  const results = await runChecks([...new Set([...service.checks, ...(agent?.checks ?? []), ...firewall])]);
  printCheckResults(terminal, results);
  const failures = results.filter(({ state }) => state === 'failed').length;
  if (check) return failures === 0 ? 0 : 1;
  if (failures > 0 && !force) {
    terminal.error(
      `Nothing was installed: ${failures === 1 ? '1 check' : `${failures} checks`} failed (✗). Use --force to install anyway.`,
    );
    return 1;
  }
  if (!manager.isAvailable) {
    const command = [machine.program, role, ...flags].join(' ');
    terminal.error(
      `This machine does not run systemd. Configure its init system to run this command as root and to restart it when it exits:\n  ${command}`,
    );
    if (agent) terminal.error('Do the same for "berth agent", with a token from "berth token create --role agent".');
    return 1;
  }
  if (!machine.isRoot) throw new Error(`installing a service requires root: sudo ${machine.program} ${role} install …`);
  const node = role === 'agent' ? service : agent;
  if (node !== undefined && (volumes.loopFile !== false || volumes.volumeDisk !== undefined)) {
    const result = await machine.setUpVolumes({ dataDir: node.dataDir, disk: volumes.volumeDisk, usesSystemd: true });
    printCheckResults(terminal, [setupReport(result, node.name, volumes)]);
  }
  await startService(machine, terminal, world, role, service, remoteWait);
  if (server && agent)
    await joinLocalAgent(server, agent, world, (joining) => startService(machine, terminal, world, 'agent', joining));
  if (remoteWait !== undefined) return 0;
  terminal.line();
  for (const line of [...(agent?.nextSteps ?? []), ...service.nextSteps]) terminal.line(line);
  return 0;
}

async function startService(
  machine: ServiceMachine,
  terminal: Terminal,
  world: World,
  role: ServiceRole,
  service: Service,
  waitSeconds = startTimeoutSeconds,
): Promise<void> {
  const { files, manager } = machine;
  const steps = terminalSteps(terminal, world.clock);
  const stored = [...service.flags];
  if (service.token !== undefined) stored.push('--token-file', files.writeToken(role, service.token));
  files.writeUnit(role, machine.program);
  files.writeFlags(role, stored);
  files.writeMountDependency(role, service.dataDir);
  if (role === 'agent') files.writeShutdownOrder();
  await steps.run(`${unitName(role)} starts`, () => manager.start(role));
  await steps.run(`${service.name} is ready`, () =>
    waitFor(
      world,
      { what: `${service.name} becomes ready`, timeoutMs: waitSeconds * 1_000, intervalMs: 250 },
      async () => ((await service.isReady()) ? true : undefined),
    ).catch(async (error: Error) => {
      const logLines = await manager.logTail(role);
      throw new Error(
        `${error.message}\n${logLines}The service keeps retrying. Follow its log with: journalctl -fu ${unitName(role)}`,
        {
          cause: error,
        },
      );
    }),
  );
  if (service.token !== undefined && !service.keepsToken) {
    files.writeFlags(role, service.flags);
    files.removeToken(role);
  }
}

/** The agent beside a server. An installed agent keeps its name and the flags that the server does not determine. */
function localAgentFlags({ files }: ServiceMachine, { name, region, zone }: ServerOptions): readonly string[] {
  let flags = withName(without(withoutToken(files.flags('agent') ?? []), '--server'), name);
  for (const [flag, value] of Object.entries({ '--region': region, '--zone': zone }))
    if (value !== undefined) flags = [...without(flags, flag), flag, value];
  return flags;
}

/** Joins the agent with a token of its own. After a failure, the service can keep retrying until that token expires. */
async function joinLocalAgent(
  { dataDir }: ServerOptions,
  agent: Service,
  world: World,
  start: (agent: Service) => Promise<void>,
): Promise<void> {
  using connection = new ApiClient(loadKubeconfig(adminKubeconfigPath(dataDir)));
  const wanted = { role: 'agent', ttlSeconds: 600, description: `installation of ${agent.name}` } as const;
  // A server accepts its kubeconfig shortly after it has become ready.
  const { id, token } = await waitFor(world, { what: 'the server creates a join token', timeoutMs: 30_000 }, () =>
    createToken(connection, wanted),
  );
  await start({ ...agent, token, flags: [...agent.flags, '--server', connection.server] });
  await connection.json({ method: 'DELETE', path: `/berth/v1/tokens/${id}` });
}

function serverOptions(flags: readonly string[]): ServerOptions {
  return parseServerOptions(flags, { readFile: (path) => readFileSync(path, 'utf8') });
}

function serverService(given: readonly string[], world: World, isRunning: boolean): Service {
  const options = serverOptions(given);
  const { dataDir, gatewayListen, join, listen, name, peerListen } = options;
  const ports = [
    { ...listen, flag: '--listen' },
    { ...gatewayListen, flag: '--gateway-listen' },
    { ...peerListen, flag: '--peer-listen' },
  ];
  return {
    name,
    dataDir,
    flags: withName(withAbsoluteFiles(withoutToken(given), serverFlags), name),
    token: join?.token,
    // Keep the join flags: without them, a server whose disk was wiped would bootstrap a new cluster.
    keepsToken: true,
    checks: [
      ...(isRunning ? [] : [() => checkPorts(ports)]),
      () => checkDisk(dataDir, { clock: world.clock, leastBytes: 5 * gibibyte, syncs: true }),
      checkClock,
      ...(join === undefined ? [] : [() => checkServers(join.urls, world.clock)]),
    ],
    firewallCheck: () => checkFirewall(ports.map(({ port }) => port)),
    isReady: () => isServerReady(options),
    nextSteps: serverSteps(options),
  };
}

/** Probes the server over the network with its current CA, and checks that the admin kubeconfig exists. */
async function isServerReady({ advertiseAddress, dataDir, listen }: ServerOptions): Promise<boolean> {
  const ca = readFileSync(`${dataDir}/pki/ca.crt`, 'utf8');
  // Behind NAT, a machine may be unable to reach its own advertised address.
  const host = listen.host === '0.0.0.0' ? '127.0.0.1' : advertiseAddress;
  using probe = new ServerProbe(`${host}:${listen.port}`, ca);
  await probe.ask();
  return probe.isReady && existsSync(adminKubeconfigPath(dataDir));
}

function serverSteps({ advertiseAddress, join, listen }: ServerOptions): readonly string[] {
  const url = `https://${advertiseAddress}:${listen.port}`;
  if (join !== undefined)
    return [
      'The server has joined the cluster and becomes a voter once it has caught up. Check with: berth member list',
    ];
  return [
    `The cluster is at ${url}. Next:`,
    '  berth status',
    '  berth token create --role server --ttl 1h > server.token     add two more servers to tolerate one failure; copy the file to each and run:',
    `      berth server install --join ${url} --token-file server.token`,
    '  berth token create --role agent > agent.token                add nodes to run pods; copy the file to each and run:',
    `      berth agent install --server ${url} --token-file agent.token`,
  ];
}

function agentService(given: readonly string[], world: World, isRunning: boolean): Service {
  const named = flagValue(given, '--name') === undefined ? ['--name', machineName(), ...given] : given;
  const flags =
    flagValue(named, '--metrics-listen') === undefined ? [...named, '--metrics-listen', agentMetrics] : named;
  const options: AgentOptions = parseAgentOptions(flags);
  const { dataDir, engineSocket, metricsListen = agentMetrics, name, nodeIpv6, servers, token } = options;
  const [host = '', port = ''] = metricsListen.split(/:(?=\d+$)/);
  return {
    name,
    dataDir,
    flags: withAbsoluteFiles(withoutToken(flags), agentFlags),
    token,
    // Anyone who read the token could use it to join.
    keepsToken: false,
    checks: [
      checkPrograms,
      checkKernelModules,
      checkOverlay,
      checkIngressProxy,
      checkXfs,
      ...(nodeIpv6 === undefined ? [] : [() => checkIpv6(nodeIpv6)]),
      () => checkEngine(engineSocket, options.devices),
      ...(isRunning ? [] : [() => checkPorts([{ host, port: Number(port), flag: '--metrics-listen' }])]),
      () => checkDisk(dataDir, { clock: world.clock, leastBytes: 10 * gibibyte, syncs: false }),
      checkClock,
      ...(servers.length === 0 ? [] : [() => checkServers(servers, world.clock), () => checkGateway(servers)]),
    ],
    firewallCheck: () => checkFirewall([], '10.244.0.0/16'),
    isReady: () => returnsOk(`http://${metricsListen}/readyz`),
    nextSteps: [`${name} is ready to run pods. On a server, run: berth get nodes`],
  };
}

async function returnsOk(url: string): Promise<boolean> {
  const { promise, resolve, reject } = Promise.withResolvers<boolean>();
  httpGet(url, (answer) => {
    answer.resume();
    resolve(answer.statusCode === 200);
  }).on('error', reject);
  return await promise;
}

/** The default node or server name: the first label of the hostname. */
function machineName(): string {
  return (hostname().split('.')[0] ?? '').toLowerCase();
}

function withName(flags: readonly string[], name: string): readonly string[] {
  return flagValue(flags, '--name') === undefined ? ['--name', name, ...flags] : flags;
}

/** A service does not run in the directory in which the installation has checked its files. */
function withAbsoluteFiles(flags: readonly string[], table: typeof serverFlags): readonly string[] {
  const takesFile = (flag = '') => flag.startsWith('--') && table[flag.slice(2)]?.value === 'FILE';
  return flags.map((flag, index) => {
    if (takesFile(flags[index - 1])) return resolvePath(flag);
    const [name, path] = flag.split(/=(.*)/);
    return path && takesFile(name) ? `${name}=${resolvePath(path)}` : flag;
  });
}

/** Tokens are stored separately, because the flags file is world-readable. */
function withoutToken(flags: readonly string[]): readonly string[] {
  return without(without(flags, '--token'), '--token-file');
}

/** Removes a flag that has a value. */
function without(flags: readonly string[], name: string): readonly string[] {
  return flags.filter((flag, index) => flag !== name && !flag.startsWith(`${name}=`) && flags[index - 1] !== name);
}
