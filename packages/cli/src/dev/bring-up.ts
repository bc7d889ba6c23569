import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { World } from '@berth/world';
import { ApiClient } from '../client/api-client.ts';
import { type ClusterAccess, loadKubeconfig } from '../client/kubeconfig.ts';
import { createToken } from '../client/token.ts';
import { waitFor } from '../machine/waiting.ts';
import type { Steps } from '../terminal/steps.ts';
import { allOrAbort } from './all-or-abort.ts';
import { defaultPort, launchApiProxy } from './api-proxy-process.ts';
import { type ClusterPlan, type HostPlan, nodesOf, proxyAddressOf, serversOf } from './cluster-plan.ts';
import { ClusterStart } from './cluster-start.ts';
import type { ClusterState, DevDirectory } from './cluster-state.ts';
import { adminKubeconfig } from './data-directory.ts';
import type { Fleet } from './fleet.ts';
import { localKubeconfig } from './local-kubeconfig.ts';
import { footprintOf } from './machine-footprint.ts';
import { apiUrl, type JoinOptions } from './process-arguments.ts';

/** Long enough for slow or busy machines. A process that exits is detected immediately. */
const startTimeoutMs = 180_000;
const joinTokenTtlSeconds = 3_600;
const probeTimeoutMs = 2_000;

export interface BringUp {
  readonly plan: ClusterPlan;
  readonly directory: DevDirectory;
  readonly fleet: Fleet;
  readonly steps: Steps;
  readonly world: World;
  /** The loopback port of the API proxy. If undefined, the default port is used, or a free one if that is taken. */
  readonly proxyPort: number | undefined;
  /** The state of a cluster that ran here before or is still partly running. */
  readonly before: ClusterState | undefined;
  /** Called once all nodes are Ready, while servers may still be joining. */
  onNodesReady(client: ApiClient, signal: AbortSignal): Promise<void>;
}

/** The options of one concurrent startup task, which is aborted when another task fails. */
interface StartupTask extends BringUp {
  readonly signal: AbortSignal;
}

/**
 * Starts the servers, the API proxy and the agents on a prepared fleet, and waits until every node is Ready. Running
 * processes and existing data are reused. Each started process is recorded immediately, so that `down` finds it even
 * after a failure.
 */
export async function bringUp(options: BringUp): Promise<ClusterState> {
  const { plan, steps } = options;
  const start = new ClusterStart(options);
  const servers = serversOf(plan);
  // Existing members need no token and are required for quorum. A new cluster is bootstrapped by its first server.
  const members = servers.filter((server) => start.isMember(server));
  const initialServers = members.length > 0 ? members : servers.slice(0, 1);
  const newServers = servers.filter((server) => !initialServers.includes(server));
  const admin = await steps.run(
    `${initialServers.map(({ name }) => name).join(', ')} of the control plane`,
    async () => {
      for (const server of initialServers) await start.host(server, undefined);
      const answering = await adminAccess(options, start, initialServers);
      await Promise.all(initialServers.map((server) => untilReady(options, start, server, answering.access)));
      return answering;
    },
  );
  using client = new ApiClient(admin.access);
  const joining = (role: 'server' | 'agent'): Promise<JoinOptions> =>
    createJoinOptions(options, client, role, initialServers.map(apiUrl));
  try {
    await allOrAbort((signal) => [
      joinServers({ ...options, signal }, start, newServers, joining, admin.access),
      joinNodes({ ...options, signal }, start, joining, client).then(() => options.onNodesReady(client, signal)),
      startApiProxy(options, start, admin),
    ]);
  } finally {
    for (const role of ['server', 'agent'] as const) rmSync(options.directory.tokenOf(role), { force: true });
  }
  return start.state;
}

async function createJoinOptions(
  { directory }: BringUp,
  client: ApiClient,
  role: 'server' | 'agent',
  urls: readonly string[],
): Promise<JoinOptions> {
  const { token } = await createToken(client, { role, ttlSeconds: joinTokenTtlSeconds, description: 'local cluster' });
  const tokenFile = directory.tokenOf(role);
  writeFileSync(tokenFile, token, { mode: 0o600 });
  return { tokenFile, urls };
}

interface AdminAccess {
  readonly access: ClusterAccess;
  readonly kubeconfig: string;
}

/** Waits until a server is ready. By then it has created the CA and the admin certificate. */
async function adminAccess(
  { directory, world }: BringUp,
  start: ClusterStart,
  initialServers: readonly HostPlan[],
): Promise<AdminAccess> {
  const awaited = {
    what: `${initialServers.map(({ name }) => name).join(' or ')} responds`,
    timeoutMs: startTimeoutMs,
    processes: initialServers.map((server) => start.process(server)),
  };
  let turn = 0;
  return waitFor(world, awaited, async () => {
    const server = initialServers[turn++ % initialServers.length];
    if (server === undefined) return undefined;
    const kubeconfig = adminKubeconfig(directory.dataOf(server.name));
    if (!existsSync(kubeconfig)) return undefined;
    const access = { ...loadKubeconfig(kubeconfig), server: apiUrl(server) };
    await isReady(access);
    return { access, kubeconfig };
  });
}

type JoinOptionsFor = (role: 'server' | 'agent') => Promise<JoinOptions>;

async function joinServers(
  options: StartupTask,
  start: ClusterStart,
  newServers: readonly HostPlan[],
  joiningFor: JoinOptionsFor,
  access: ClusterAccess,
): Promise<void> {
  if (newServers.length === 0) return;
  await options.steps.run(`${newServers.length} more servers join`, async () => {
    const joining = await joiningFor('server');
    for (const server of newServers) await start.host(server, joining);
    await Promise.all(newServers.map((server) => untilReady(options, start, server, access)));
  });
}

async function untilReady(
  { signal, world }: BringUp & Partial<StartupTask>,
  start: ClusterStart,
  server: HostPlan,
  access: ClusterAccess,
): Promise<void> {
  const processes = [start.process(server)];
  const awaited = { what: `${server.name} is ready`, timeoutMs: startTimeoutMs, processes, signal };
  await waitFor(world, awaited, () => isReady({ ...access, server: apiUrl(server) }));
}

/** Throws if the server is not ready. */
async function isReady(access: ClusterAccess): Promise<true> {
  using client = new ApiClient(access);
  await client.text({ path: '/readyz', accept: '*/*', signal: AbortSignal.timeout(probeTimeoutMs) });
  return true;
}

interface NodeList {
  readonly items: readonly {
    readonly metadata: { readonly name: string };
    readonly spec: { readonly podCIDR?: string };
    readonly status?: { readonly conditions?: readonly { readonly type: string; readonly status: string }[] };
  }[];
}

/** Starts the agents and, once all nodes are Ready, passes their pod CIDRs to the fleet. */
async function joinNodes(
  { fleet, plan, signal, steps, world }: StartupTask,
  start: ClusterStart,
  joiningFor: JoinOptionsFor,
  client: ApiClient,
): Promise<void> {
  const nodes = nodesOf(plan);
  await steps.run(`${nodes.length} nodes join`, async (progress) => {
    const joining = nodes.every((node) => start.isMember(node)) ? undefined : await joiningFor('agent');
    for (const node of nodes) await start.host(node, joining);
    const awaited = {
      what: 'all nodes are Ready',
      timeoutMs: startTimeoutMs,
      processes: nodes.map((node) => start.process(node)),
      signal,
    };
    const podCidrs = await waitFor(world, awaited, async () => {
      const { items } = await client.json<NodeList>({ path: '/api/v1/nodes' });
      const ready = items.filter(({ status }) =>
        status?.conditions?.some((condition) => condition.type === 'Ready' && condition.status === 'True'),
      );
      progress(`${ready.length} of ${nodes.length} Ready`);
      if (ready.length < nodes.length) return undefined;
      return Object.fromEntries(
        ready.flatMap(({ metadata, spec }) => (spec.podCIDR === undefined ? [] : [[metadata.name, spec.podCIDR]])),
      );
    });
    await fleet.nodesKnown(podCidrs);
  });
}

/** Starts the API proxy and writes a kubeconfig that points to it. */
async function startApiProxy(
  { directory, proxyPort, plan, steps, world }: BringUp,
  start: ClusterStart,
  { kubeconfig }: AdminAccess,
): Promise<void> {
  if (start.proxyIsRunning) return;
  await steps.run('local API proxy', async (progress) => {
    const name = footprintOf(plan).kubeconfigName;
    const frontDoor = await launchApiProxy({
      directory,
      world,
      adminKubeconfig: kubeconfig,
      name,
      address: proxyAddressOf(plan),
      port: proxyPort,
      servers: serversOf(plan),
    });
    start.recordProxy(frontDoor);
    if (frontDoor.port !== (proxyPort ?? defaultPort)) progress(`port ${frontDoor.port}`);
    const server = `https://${proxyAddressOf(plan)}:${frontDoor.port}`;
    writeFileSync(directory.kubeconfig, localKubeconfig(readFileSync(kubeconfig, 'utf8'), { name, server }), {
      mode: 0o600,
    });
  });
}
