import { realWorld, type World } from '@berth/world';
import type { AgentOptions } from './agent-options.ts';
import { messageOf } from './engine/engine-error.ts';
import { keepCertificateFresh, renew } from './identity/certificate-renewal.ts';
import { lockDataDirectory } from './identity/directory-lock.ts';
import { findIdentity, loadOwnIdentity, removalWith } from './identity/find-identity.ts';
import { IdentityFiles, type KnownServer, type NodeIdentity } from './identity/node-identity.ts';
import type { Log } from './logging/log.ts';
import { processLog } from './logging/process-log.ts';
import { type Machine, openMachine } from './machine.ts';
import { agentMetrics } from './metrics/agent-metrics.ts';
import { KubeletPort } from './metrics/kubelet-port.ts';
import { agentEndpoints, MetricsServer } from './metrics/metrics-server.ts';
import { bridgeName } from './network/interface-names.ts';
import { addNodeAddress } from './network/node-bridge.ts';
import { addressTowards } from './network/own-address.ts';
import { describeNode } from './node/node-facts.ts';
import type { NodeFacts } from './node/node-status.ts';
import { nodeEndpoints } from './node-endpoints.ts';
import { writeNodeRecord } from './node-record.ts';
import { type NodeWork, openNodeWork } from './node-work.ts';
import type { NodeScope } from './pod/container-identity.ts';
import { ensureSandboxImage } from './sandbox/sandbox-image.ts';
import { openServerLink, type ServerLink } from './server-link.ts';
import { KnownServers } from './session/known-servers.ts';
import { ServerDiscovery } from './session/server-discovery.ts';
import type { RequestCertificate } from './volume/pod-certificate-manager.ts';
import type { RequestToken } from './volume/token-manager.ts';

/** A running agent. Disposing of it stops the agent alone: containers and services of the node go on. */
export interface Agent extends AsyncDisposable {
  readonly nodeName: string;
  readonly clusterId: string;
  /** Of the metrics listener; undefined without one. */
  readonly metricsPort: number | undefined;
  /** What keeps the agent from being ready, one sentence each; empty when it is. */
  notReady(): readonly string[];
}

/** Starts the agent of a node; resolves when it works, which includes having joined. Rejects when it cannot, with nothing left running. */
export async function startAgent(options: AgentOptions): Promise<Agent> {
  const world = options.world ?? realWorld;
  const log = processLog({ level: options.logLevel, nodeName: options.name });
  await using starting = new AsyncDisposableStack();
  const stop = new AbortController();
  starting.defer(() => stop.abort());

  const files = new IdentityFiles(options.dataDir);
  // A directory of another node is the more exact complaint, also while that node's agent runs.
  await loadOwnIdentity(options, files);
  starting.use(await lockDataDirectory(options.dataDir));
  const member: Member = { current: await findIdentity(options, { files, world, log, signal: stop.signal }) };
  const servers = starting.use(await KnownServers.open(files, member.current.servers, log));
  const machine = await openMachine(options, world, log, stop.signal);
  const { nodeName, clusterId } = member.current;
  const scope = { clusterId, nodeName };
  const facts = await settleIn(options, machine, scope, member.current);
  const sandboxImage = await ensureSandboxImage(machine.engine, machine.engineInfo.architecture);

  const late: { work?: NodeWork; link?: ServerLink } = {};
  const metrics = agentMetrics({
    pods: () => late.work?.gauges.pods() ?? 0,
    containers: () => late.work?.gauges.containers() ?? 0,
    engineAnswers: () => late.work?.gauges.engineAnswers() ?? false,
    connected: () => late.link?.connected ?? false,
    reportsWaiting: () => late.work?.reports.depth ?? 0,
  });
  const identity = member.current;
  const linked = (): ServerLink => {
    if (late.link === undefined) throw new Error('no server can be reached');
    return late.link;
  };
  const askToken: RequestToken = async (request) => await linked().issueToken(request);
  const askCertificate: RequestCertificate = async (proof) => await linked().requestCertificate(proof);
  const [nodeIp = ''] = facts.addresses;
  const kubeletAddresses = options.kubeletPort === undefined ? [] : [{ ip: nodeIp, port: options.kubeletPort }];
  const work = starting.use(
    await openNodeWork({
      options,
      machine,
      identity,
      scope,
      facts,
      sandboxImage,
      metrics,
      reservedAddresses: () => [...serverAddresses(servers.list.current), ...kubeletAddresses],
      askToken,
      askCertificate,
      world,
      log,
    }),
  );
  const keeper = starting.use(keepIdentity(options, { member, files, servers, world, log }));
  const onUnreachable = () => keeper.search.begin();
  const onRemoved = () =>
    void files
      .saveRemoval(removalWith(options.token))
      .catch((error: unknown) => log.error({ error: messageOf(error) }, 'the removal could not be written down'));
  const notReady = () => [...work.notReady(), ...(late.link?.notReady() ?? [])];
  const images = { engine: machine.engine, provide: work.images.provide.bind(work.images) };
  const kubelet = nodeEndpoints({ options, work, metrics, identity: () => member.current, world });
  const pages = agentEndpoints({ registry: metrics.registry, kubelet, notReady, images });
  const link = starting.use(
    openServerLink({
      identity: () => member.current,
      servers,
      onCaBundle(authorities) {
        if (keeper.trust(authorities)) work.tokens.renewAll();
      },
      onRemoved,
      onUnreachable,
      facts,
      work,
      pages,
      world,
      log,
    }),
  );
  Object.assign(late, { work, link });
  for (const { ip: host, port } of kubeletAddresses) {
    starting.use(
      new KubeletPort({
        host,
        port,
        pages: kubelet,
        identity: () => member.current,
        askCertificate: link.issueServingCertificate,
        askReview: link.reviewKubeletRequest,
        onListening: (listening) => work.watch.listensAt(listening),
        world,
        log,
      }),
    );
  }
  const metricsServer =
    options.metricsListen === undefined
      ? undefined
      : starting.use(await MetricsServer.open({ listen: options.metricsListen, registry: metrics.registry, notReady }));

  const running = starting.move();
  log.info({ cluster: clusterId, nodeIp }, 'agent started');
  const dispose = async () => {
    stop.abort();
    await running.disposeAsync();
  };
  return { nodeName, clusterId, metricsPort: metricsServer?.port, notReady, [Symbol.asyncDispose]: dispose };
}

/** Who this node is; replaced when its certificate is renewed. */
interface Member {
  current: NodeIdentity;
}

/** Leaves a note for the clean-up, takes the node's address, and looks at the machine. */
async function settleIn(
  options: AgentOptions,
  machine: Machine,
  scope: NodeScope,
  identity: NodeIdentity,
): Promise<NodeFacts> {
  const { containerLogDir, dataDir, runtimeDir, engineSocket, machinePid, nodeIp } = options;
  const seenThrough = machinePid === undefined ? {} : { machinePid };
  await writeNodeRecord(dataDir, { ...scope, runtimeDir, engineSocket, containerLogDir, ...seenThrough });
  if (options.createNodeIp && nodeIp !== undefined) await addNodeAddress(machine.commands, bridgeName(scope), nodeIp);
  return describeNode(options, machine, nodeIp ?? (await addressTowards(serverHost(identity))));
}

interface IdentityMeans {
  readonly member: Member;
  readonly files: IdentityFiles;
  readonly servers: KnownServers;
  readonly world: World;
  readonly log: Log;
}

interface KeptIdentity extends AsyncDisposable {
  readonly search: ServerDiscovery;
  /** Takes over whom the servers say is to be trusted; false when it is so already. */
  readonly trust: (authorities: string) => boolean;
}

/** Keeps the certificate fresh; with the same request it asks the command line's servers when no other one answers. */
function keepIdentity(options: AgentOptions, { member, files, servers, world, log }: IdentityMeans): KeptIdentity {
  const stop = new AbortController();
  let changed = Promise.withResolvers<void>();
  const dependencies = {
    identity: () => member.current,
    onRenewed: (renewed: NodeIdentity) => {
      member.current = renewed;
    },
    onServers: (known: readonly KnownServer[]) => servers.learn(known),
    caBundleChanged: () => changed.promise,
    files,
    world,
    log,
    signal: stop.signal,
  };
  const known = () => {
    const { current, former } = servers.list;
    return [...[...current, ...former].map(({ apiAddress }) => `https://${apiAddress}`), ...options.servers];
  };
  const keeping = keepCertificateFresh({ ...dependencies, servers: known, token: options.token });
  const ask = (urls: readonly string[]) => renew(dependencies, urls);
  const search = new ServerDiscovery({ urls: options.servers, knownServers: servers, ask, world, log });
  return {
    search,
    trust(authorities) {
      if (authorities === member.current.caCertificate) return false;
      member.current = { ...member.current, caCertificate: authorities };
      void files
        .save(member.current)
        .catch((error: unknown) =>
          log.error({ error: messageOf(error) }, 'the CA of the cluster could not be written down'),
        );
      changed.resolve();
      changed = Promise.withResolvers();
      return true;
    },
    async [Symbol.asyncDispose]() {
      stop.abort();
      await Promise.all([keeping, search[Symbol.asyncDispose]()]);
    },
  };
}

function serverAddresses(servers: readonly KnownServer[]): readonly { readonly ip: string; readonly port: number }[] {
  return servers
    .flatMap(({ apiAddress, gatewayAddress }) => [apiAddress, gatewayAddress])
    .map((address) => address.split(':'))
    .map(([ip = '', port]) => ({ ip, port: Number(port) }));
}

function serverHost({ servers }: NodeIdentity): string {
  const address = servers[0]?.apiAddress ?? '';
  return address.slice(0, address.lastIndexOf(':')).replace(/^\[|\]$/g, '');
}
