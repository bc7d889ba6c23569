import { addressOfUrl, candidateAddresses, splitAddress } from '@berth/api';
import { realWorld, type World, withFailureRegistry } from '@berth/world';
import type { AgentOptions } from './agent-options.ts';
import { serveVolumeTask } from './backup/task-endpoint.ts';
import { messageOf } from './engine/engine-error.ts';
import { findIdentity, loadOwnIdentity, removalWith } from './find-identity.ts';
import { openHostLink } from './host-link.ts';
import { keepCertificateFresh, renew } from './identity/certificate-renewal.ts';
import { lockDataDirectory } from './identity/directory-lock.ts';
import { IdentityFiles, type KnownServer, type NodeIdentity, type ServerList } from './identity/node-identity.ts';
import { requireIpv6 } from './ipv6/host-ipv6.ts';
import type { Log } from './logging/log.ts';
import { processLog } from './logging/process-log.ts';
import { agentInstruments, agentMetrics } from './metrics/agent-metrics.ts';
import type { KubeletInstruments } from './metrics/kubelet-instruments.ts';
import { KubeletPort } from './metrics/kubelet-port.ts';
import { agentEndpoints, MetricsServer } from './metrics/metrics-server.ts';
import { registerNetworkMetrics } from './metrics/network-metrics.ts';
import { bridgeName } from './network/interface-names.ts';
import { addNodeAddress } from './network/node-bridge.ts';
import { chooseNodeAddress } from './network/own-address.ts';
import type { NodeFacts } from './node/node-status.ts';
import { openArchive } from './node-archive.ts';
import { openVolumeTasks, resticHost } from './node-backups.ts';
import { openDataTasks } from './node-copy-data.ts';
import { openCopyGuard } from './node-copy-guard.ts';
import { nodeEndpoints } from './node-endpoints.ts';
import { describeNode } from './node-facts.ts';
import { nodeImages } from './node-images.ts';
import { openRequestLog } from './node-logs.ts';
import { openOfflineStart, registerOfflineMetrics } from './node-offline-start.ts';
import { openProjectFiles } from './node-project-files.ts';
import { openMemoryGuard, shutDownNode } from './node-protection.ts';
import { readNodeRecord, writeNodeRecord } from './node-record.ts';
import { openPooledEngine } from './node-sandboxes.ts';
import { openNodeUpgrades } from './node-upgrades.ts';
import { openVolumeCopies } from './node-volume-copies.ts';
import { openNodeWork } from './node-work.ts';
import { type Host, openHost } from './open-host.ts';
import type { NodeScope } from './pod-model/container-identity.ts';
import { serveRequests } from './request-log/request-endpoint.ts';
import { serveEndedRuns } from './retained-logs/run-endpoints.ts';
import { ensureSandboxImage } from './sandbox/sandbox-image.ts';
import { openServerLink } from './server-link.ts';
import { Checkpoint } from './session/checkpoint.ts';
import { KnownServers } from './session/known-servers.ts';
import { NodeEpoch } from './session/node-epoch.ts';
import { ReportQueue } from './session/report-queue.ts';
import { ServerDiscovery } from './session/server-discovery.ts';
import { tlsHandshake } from './session/server-handshake.ts';
import { ServerLocator } from './session/server-locator.ts';
import { SessionClient } from './session/session-client.ts';
import { requireLoopFile } from './volume/file-system/machine-setup.ts';

/** A running agent. Disposing of it stops only the agent: the node's containers and services keep running. */
export interface Agent extends AsyncDisposable {
  readonly nodeName: string;
  readonly clusterId: string;
  /** The port of the metrics listener; undefined if it is disabled. */
  readonly metricsPort: number | undefined;
  /** Resolves with a description when the engine has changed in a way that only a new agent can follow. */
  readonly outdated: Promise<string>;
  /** The reasons why the agent is not ready, one sentence each; empty when it is ready. */
  notReady(): readonly string[];
  /** Keeps the node's DNS available for the next agent. Dispose of this one afterwards. */
  prepareRestart(): Promise<void>;
  /** Stops the node's pods, because the host shuts down. Dispose of the agent afterwards. */
  shutDownNode(): Promise<void>;
}

/**
 * Starts the agent of a node. Resolves when it has joined the cluster and is running. If startup fails, it stops what it
 * has started and rejects.
 */
export async function startAgent(options: AgentOptions): Promise<Agent> {
  const world = withFailureRegistry(options.world ?? realWorld);
  const log = processLog({ level: options.logLevel, nodeName: options.name });
  await using stack = new AsyncDisposableStack();
  const stop = new AbortController();
  stack.defer(() => stop.abort());

  if (options.nodeIpv6 !== undefined) await requireIpv6(options.nodeIpv6);
  const files = new IdentityFiles(options.dataDir);
  // Check before locking: if the directory belongs to another node, that error is more specific than a held lock.
  await loadOwnIdentity(options, files);
  stack.use(await lockDataDirectory(options.dataDir));
  if (options.wantsLoopFile) await requireLoopFile(options);
  const identityRef: IdentityRef = { current: await findIdentity(options, { files, world, log, signal: stop.signal }) };
  const known = stack.use(await KnownServers.open(files, identityRef.current.servers, log));
  const handshake = tlsHandshake(() => identityRef.current, world.timers);
  const servers = stack.use(new ServerLocator({ known, urls: options.servers, handshake, timers: world.timers, log }));
  const plainHost = await openHost(options, world, log, stop.signal);
  stack.use(plainHost.fileSystem);
  const { nodeName, clusterId } = identityRef.current;
  const scope = { clusterId, nodeName };
  const epoch = new NodeEpoch({
    saved: await files.loadEpoch(clusterId),
    save: (later) => files.saveEpoch(clusterId, later),
    clock: world.clock,
  });
  const facts = await prepareNode(options, plainHost, scope, identityRef.current);
  const sandboxImage = await ensureSandboxImage(plainHost.engine, plainHost.engineFacts.fixed.architecture);
  const instruments = agentInstruments();
  const engine = await openPooledEngine({
    options,
    host: plainHost,
    scope,
    sandboxImage,
    metrics: instruments,
    world,
    log,
  });
  const pool = stack.use(engine.pool);
  const host = { ...plainHost, engine };

  const checkpoint = new Checkpoint(host.directories.own(options.runtimeDir));
  const hasContact = (): boolean => session.healthyAddress !== undefined;
  const flush = (): void => session.flush();
  const offline = stack.use(
    await openOfflineStart(options, files, { scope, checkpoint, hasContact, onSaved: flush, world, log }),
  );
  // The session is constructed first, because the node's components send requests through it. The link starts it.
  const reports = new ReportQueue(flush, offline?.saved);
  const session: SessionClient = new SessionClient({
    identity: () => identityRef.current,
    epoch,
    servers,
    onFailure: (address) => servers.failed(address),
    reports,
    world,
    log,
  });
  const [nodeIp = ''] = facts.addresses;
  const kubeletAddresses = options.kubeletPort === undefined ? [] : [{ ip: nodeIp, port: options.kubeletPort }];
  const requestLog = stack.use(openRequestLog({ options, host, world, log }));
  const work = stack.use(
    await openNodeWork({
      options,
      host,
      identity: identityRef.current,
      scope,
      facts,
      sandboxImage,
      hasSpareSandbox: () => pool.hasSpare,
      offline,
      metrics: instruments,
      reports,
      requestLog,
      reservedAddresses: () => [...serverAddresses(known.list), ...kubeletAddresses],
      apiAddresses: servers,
      hasContact,
      requestToken: (request) => session.issueToken(request),
      requestCertificate: (proof) => session.requestCertificate(proof),
      world,
      log,
    }),
  );
  const metrics = agentMetrics(
    { ...work.gauges, connected: () => session.connected, reportsWaiting: () => reports.depth },
    instruments,
  );
  const identityManager = stack.use(
    startIdentityManager(options, { epoch, identityRef, files, servers, metrics, world, log }),
  );
  const onUnreachable = () => identityManager.discovery.begin();
  const onRemoved = () => {
    void pool[Symbol.asyncDispose]();
    void files
      .saveRemoval(removalWith(options.token))
      .catch((error: unknown) =>
        log.error({ error: messageOf(error) }, 'cannot record that this node was removed from the cluster'),
      );
  };
  const notReady = () => [
    ...work.notReady(),
    ...(session.connected ? [] : [session.rejection ?? 'no server can be reached']),
  ];
  const images = nodeImages(work, world, log);
  const isConnected = () => session.connected;
  const kubelet = nodeEndpoints({ options, work, metrics, isConnected, identity: () => identityRef.current, world });
  const containersOf = (uid: string) => work.containers.ofPod(uid);
  // Users take this state as the confirmation of a policy, so a boot must not return to a weaker one.
  const state = () => Promise.resolve(offline?.saved.revocationsSaved()).then(() => work.network.policies.state());
  const refusedFlows = (uid: string) => work.network.seals.refusedFlows(uid);
  const policies = { enforcer: { state }, refusedFlows, commands: host.commands, containersOf };
  const linked = { identity: () => identityRef.current, work, world, log };
  const taskServers = { ...linked, admit: epoch.admit, servers: () => servers.list.current };
  const restic = resticHost(options, work, world);
  const archive = stack.use(openArchive({ ...taskServers, nodeName, restic }));
  const volumeTasks = openVolumeTasks({ ...linked, archive, restic });
  const dataTasks = stack.use(openDataTasks(work, world));
  const network = () => work.network.status();
  registerNetworkMetrics(metrics.registry, network);
  registerOfflineMetrics(metrics.registry, offline);
  const endpoints = agentEndpoints({
    registry: metrics.registry,
    kubelet,
    network,
    notReady,
    policies,
    images,
    endedRuns: (request, response) => void serveEndedRuns(work.retainedLogs, request, response),
    requests: (request, response) => void serveRequests(requestLog, request, response),
    copyData: (request, response) => void dataTasks.serve(request, response),
    eraseDirectory: (directory) => work.storage.localVolumes.erase(directory),
    backups: (request, response) =>
      void work.storage.gate.use(() => serveVolumeTask(volumeTasks, world.timers, request, response)),
  });
  const { sender } = stack.use(await openVolumeCopies({ ...taskServers, archive, session, volumeTasks }));
  const identity = () => identityRef.current;
  const prepareRestart = () => work.network.prepareRestart();
  const { sections, watch } = work;
  stack.use(openNodeUpgrades(options, { sections, servers, watch, identity, notReady, prepareRestart, world, log }));
  stack.use(openMemoryGuard(options, linked, metrics));
  stack.use(openCopyGuard(linked, metrics));
  stack.use(openProjectFiles(linked));
  const beforeCopy = (directory: string) => offline?.saved.beforeCopy(directory);
  const machine = stack.use(openHostLink({ ...linked, checkpoint, addresses: servers, beforeCopy, endpoints, sender }));
  stack.use(
    openServerLink({
      session,
      onCaBundle(caBundle) {
        if (identityManager.updateCaBundle(caBundle)) work.tokens.renewAll();
      },
      onRemoved,
      onUnreachable,
      offline,
      onBackOnline() {
        work.tokens.renewAll();
        work.podManager.retryAll();
      },
      facts,
      work,
      machine,
      world,
      log,
    }),
  );
  for (const { ip: host, port } of kubeletAddresses) {
    stack.use(
      new KubeletPort({
        host,
        port,
        pages: kubelet,
        identity: () => identityRef.current,
        askCertificate: (request) => session.issueServingCertificate(request),
        askReview: (request) => session.reviewKubeletRequest(request),
        onRenewalFailure: () => metrics.servingRenewalErrors.inc(),
        onListening: (listening) => work.watch.listensAt(listening),
        world,
        log,
      }),
    );
  }
  const metricsServer =
    options.metricsListen === undefined
      ? undefined
      : stack.use(await MetricsServer.open({ listen: options.metricsListen, registry: metrics.registry, notReady }));

  const running = stack.move();
  log.info({ cluster: clusterId, nodeIp }, 'agent started');
  const dispose = async () => {
    // First, so that a restart of the agent interrupts its session and its DNS server no longer than necessary.
    await pool[Symbol.asyncDispose]();
    stop.abort();
    await running.disposeAsync();
  };
  return {
    nodeName,
    clusterId,
    metricsPort: metricsServer?.port,
    outdated: host.engineFacts.outdated,
    notReady,
    prepareRestart,
    shutDownNode: () => shutDownNode(options, linked),
    [Symbol.asyncDispose]: dispose,
  };
}

/** Holds the node's identity, which is replaced when its certificate or the CA bundle changes. */
interface IdentityRef {
  current: NodeIdentity;
}

/** Writes the node record for a later cleanup, assigns the node's address if requested, and inspects the host. */
async function prepareNode(
  options: AgentOptions,
  host: Host,
  scope: NodeScope,
  identity: NodeIdentity,
): Promise<NodeFacts> {
  const { containerLogDir, dataDir, kubeletDir, runtimeDir, engineSocket, machinePid, nodeIp } = options;
  const hostProcess = machinePid === undefined ? {} : { machinePid };
  const address = nodeIp ?? (await ownAddress(options, identity));
  const paths = { runtimeDir, engineSocket, containerLogDir, kubeletDir };
  await writeNodeRecord(dataDir, { ...scope, ...paths, address, ...hostProcess });
  if (options.createNodeIp && nodeIp !== undefined) await addNodeAddress(host.commands, bridgeName(scope), nodeIp);
  return describeNode(options, host, address);
}

async function ownAddress({ dataDir, servers: urls }: AgentOptions, identity: NodeIdentity): Promise<string> {
  const given = urls.filter((url) => URL.canParse(url)).map((url) => addressOfUrl(new URL(url)));
  const servers = identity.servers
    .flatMap((each) => candidateAddresses(each, 'apiAddress', given))
    .map((address) => splitAddress(address).host);
  return await chooseNodeAddress(servers, (await readNodeRecord(dataDir).catch(() => undefined))?.address);
}

interface IdentityDependencies {
  readonly identityRef: IdentityRef;
  readonly epoch: NodeEpoch;
  readonly files: IdentityFiles;
  readonly servers: ServerLocator;
  readonly metrics: Pick<KubeletInstruments, 'clientRenewalErrors'>;
  readonly world: World;
  readonly log: Log;
}

interface IdentityManager extends AsyncDisposable {
  readonly discovery: ServerDiscovery;
  /** Adopts and saves the CA bundle that a server sent. Returns false if it is unchanged. */
  readonly updateCaBundle: (caBundle: string) => boolean;
}

/**
 * Renews the node's certificate. When no known server responds, it sends the same renewal request to the servers given
 * on the command line, to discover the current ones.
 */
function startIdentityManager(
  options: AgentOptions,
  { epoch, identityRef, files, servers, metrics, world, log }: IdentityDependencies,
): IdentityManager {
  const stop = new AbortController();
  let caBundleChange = Promise.withResolvers<void>();
  const dependencies = {
    identity: () => identityRef.current,
    onRenewed: (renewed: NodeIdentity) => {
      identityRef.current = renewed;
    },
    onServers: (known: readonly KnownServer[]) => servers.learn(known),
    admit: epoch.admit,
    caBundleChanged: () => caBundleChange.promise,
    files,
    world,
    log,
    signal: stop.signal,
  };
  const serverUrls = () => {
    const { current, former } = servers.list;
    return [...[...current, ...former].map(({ apiAddress }) => `https://${apiAddress}`), ...options.servers];
  };
  const onFailure = () => metrics.clientRenewalErrors.inc();
  const renewing = keepCertificateFresh({ ...dependencies, servers: serverUrls, token: options.token, onFailure });
  const ask = (urls: readonly string[]) => renew(dependencies, urls);
  const discovery = new ServerDiscovery({ urls: options.servers, knownServers: servers, ask, world, log });
  return {
    discovery,
    updateCaBundle(caBundle) {
      if (caBundle === identityRef.current.caCertificate) return false;
      identityRef.current = { ...identityRef.current, caCertificate: caBundle };
      void files
        .save(identityRef.current)
        .catch((error: unknown) =>
          log.error({ error: messageOf(error) }, 'cannot save the CA bundle in the data directory'),
        );
      caBundleChange.resolve();
      caBundleChange = Promise.withResolvers();
      return true;
    },
    async [Symbol.asyncDispose]() {
      stop.abort();
      await Promise.all([renewing, discovery[Symbol.asyncDispose]()]);
    },
  };
}

function serverAddresses({
  current,
  translations = {},
}: ServerList): readonly { readonly ip: string; readonly port: number }[] {
  const advertised = current
    .flatMap(({ apiAddress, gatewayAddress }) => [apiAddress, gatewayAddress])
    .map(splitAddress);
  return [
    ...advertised.map(({ host, port }) => ({ ip: host, port })),
    ...Object.values(translations).map(({ address, ip }) => ({ ip, port: splitAddress(address).port })),
  ];
}
