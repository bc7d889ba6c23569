import { resolve } from 'node:path';
import { formatTime } from '@berth/api';
import { ownBuild, ownProcess, upgradeObstacle } from '@berth/upgrade';
import type { World } from '@berth/world';
import { type AdminKubeconfig, manageAdminKubeconfig } from './authn/admin-kubeconfig.ts';
import { nodeTasks } from './backup/node-tasks.ts';
import { announceServer, type ServerRecord } from './cluster/server-records.ts';
import { openConfiguredStore } from './composition/configured-store.ts';
import { startLeaderLoops } from './composition/leader-loops.ts';
import { openApi } from './composition/server-api.ts';
import { openBackups } from './composition/server-backups.ts';
import { openServerContext, type ServerContext, type ServerEnvironment } from './composition/server-context.ts';
import { checkAgainstStore } from './composition/server-data-directory.ts';
import { writeMarker } from './composition/server-marker.ts';
import { openNodes } from './composition/server-nodes.ts';
import type { ServerReadiness } from './composition/server-readiness.ts';
import { openState, type ServerState } from './composition/server-state.ts';
import { openUpgrades, startUpgrades } from './composition/server-upgrades.ts';
import { startSnapshotSchedule } from './composition/snapshot-schedule.ts';
import { openMetricsListener } from './metrics/metrics-listener.ts';
import { serverVersion } from './rest/server-version.ts';
import { type ServerOptions, sharedFlags } from './server-options.ts';
import { newClusterState } from './upgrade/upgrade-record.ts';
import { recordVolumeTasks } from './volume-copy/volume-task-section.ts';

export interface Server extends AsyncDisposable {
  readonly name: string;
  /** `https://host:port` as others reach it. */
  readonly url: string;
  /** In the data directory, with an administrator's certificate. */
  readonly kubeconfigPath: string;
  /** Port of the plain-text metrics listener, if there is one. */
  readonly metricsPort: number | undefined;
  /**
   * Resolves once there is a leader, and this server has read all objects and accepts its kubeconfig. Rejects when the
   * server is closed before.
   */
  ready(): Promise<void>;
}

/**
 * Starts the parts of a server in order. They stop in reverse: the server transfers leadership, stops its controllers,
 * redirects its agents to other servers, and finally closes the store.
 */
export async function startServer(options: ServerOptions, environment: ServerEnvironment = {}): Promise<Server> {
  await using starting = new AsyncDisposableStack();
  const context = await openServerContext(options, environment, starting);
  const state = await openState(context, environment.openStore ?? openConfiguredStore, starting);
  await checkAgainstStore(context.dataDirectory, state.store);
  await writeMarker(context, state.store.clusterId);
  const metrics = await openMetrics(context, state.readiness, starting);
  const nodes = await openNodes(context, state, starting);
  const backups = openBackups(
    context,
    state,
    nodes,
    environment.runOnNode ?? nodeTasks(nodes.openStream, context.world.timers),
  );
  starting.use(recordVolumeTasks({ ...state, world: context.world, log: context.log }, nodes.feeds.reports));
  const upgrades = await openUpgrades(context, state, nodes);
  const api = await openApi(context, state, nodes, { backups, upgrades }, starting);
  await api.listen(options.listen.host, options.listen.port);
  starting.use(
    announceServer({
      ...context,
      store: state.store,
      record: ownRecord(context),
      settings: context.dataDirectory.settings,
      initial: context.dataDirectory.origin === 'founded' && !context.dataDirectory.hasStore ? newClusterState() : {},
    }),
  );
  starting.use(startSnapshotSchedule(context, state.group, nodes.monitor));
  starting.use(startLeaderLoops(context, state, nodes, { backups, upgrades }));
  starting.use(startUpgrades(context, state, upgrades));
  starting.defer(() => state.abdicate());
  const url = `https://${state.self.apiAddress}`;
  const kubeconfig = await openKubeconfig(context, state, url);
  starting.use(kubeconfig);
  starting.use(context.trust.onChange(() => kubeconfig.follow()));
  // A clock correction makes both certificates due for renewal.
  starting.use(context.certificate.onChange(() => void kubeconfig.follow()));

  const closing = new AbortController();
  const running = starting.move();
  return {
    name: options.name,
    url,
    kubeconfigPath: kubeconfig.path,
    metricsPort: metrics,
    ready: () => untilReady(context.world, state.readiness, kubeconfig, closing.signal),
    async [Symbol.asyncDispose]() {
      closing.abort(new Error(`server ${options.name} is closed`));
      await running.disposeAsync();
    },
  };
}

async function openMetrics(
  { metrics, options }: ServerContext,
  readiness: ServerReadiness,
  starting: AsyncDisposableStack,
): Promise<number | undefined> {
  if (options.metricsListen === undefined) return undefined;
  return starting.use(await openMetricsListener({ ...options.metricsListen, metrics, readiness })).port;
}

async function openKubeconfig(
  { world, dataDirectory, log, trust }: ServerContext,
  { identities, self }: ServerState,
  server: string,
): Promise<AdminKubeconfig> {
  const wanted = {
    world,
    dataDir: dataDirectory.dataDir,
    get ca() {
      return trust.issuer;
    },
    server,
    serverName: self.name,
    ...identities,
  };
  return manageAdminKubeconfig(wanted, (error) => log.error({ err: error }, 'failed to renew the admin kubeconfig'));
}

function ownRecord({ options, world }: ServerContext): ServerRecord {
  return {
    name: options.name,
    region: options.region ?? '',
    zone: options.zone ?? '',
    version: serverVersion['gitVersion'] ?? '',
    build: ownBuild(),
    cannotUpgrade: upgradeObstacle(ownProcess()),
    sharedFlags: sharedFlags(options),
    dataDir: resolve(options.dataDir),
    startedAt: formatTime(world.clock.wallMs()),
  };
}

const readinessPollMs = 20;

/** After this time the server is ready without its kubeconfig, so that a store that refuses writes can be repaired. */
const keyRegistrationMs = 10_000;

async function untilReady(
  world: World,
  readiness: ServerReadiness,
  kubeconfig: AdminKubeconfig,
  signal: AbortSignal,
): Promise<void> {
  while (!readiness.ready().every(({ ok }) => ok)) await world.timers.sleep(readinessPollMs, signal);
  for (let waitedMs = 0; waitedMs < keyRegistrationMs && !kubeconfig.isAccepted(); waitedMs += readinessPollMs)
    await world.timers.sleep(readinessPollMs, signal);
}
