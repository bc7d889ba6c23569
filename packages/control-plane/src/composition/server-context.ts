import type { MemberAddress } from '@berth/store';
import { realWorld, WorkStatus, type World, withFailureRegistry } from '@berth/world';
import type { DestinationStream, Logger } from 'pino';
import type { Registry as MetricsRegistry } from 'prom-client';
import type { RunOnNode } from '../backup/node-tasks.ts';
import { hostAndPort } from '../cluster/server-list.ts';
import { type HostResources, hostResources } from '../health/host-resources.ts';
import { serverNames } from '../join/join-service.ts';
import { openLog } from '../logging/log.ts';
import { type LoopMetrics, loopMetrics } from '../loops/loop-metrics.ts';
import { createMetrics } from '../metrics/process-metrics.ts';
import { ClusterTrust } from '../pki/cluster-trust.ts';
import { isNotYetValid, openServerCertificate, type ServerCertificate } from '../pki/server-certificate.ts';
import type { Planner } from '../rest/export/export-routes.ts';
import type { ServerOptions } from '../server-options.ts';
import { chooseAddress, recordAddress } from './advertised-address.ts';
import { commonServerNames } from './cluster-directory.ts';
import { openDataDirectory, pkiDirectory, type ServerDataDirectory } from './server-data-directory.ts';
import { serverJoining } from './server-joining.ts';
import type { OpenServerStore } from './server-store.ts';

/** What a test or the simulation replaces. */
export interface ServerEnvironment {
  readonly world?: World;
  readonly resources?: HostResources;
  readonly logDestination?: DestinationStream;
  readonly openStore?: OpenServerStore;
  readonly runOnNode?: RunOnNode;
  /** Runs the plans of `POST /berth/v1/plan`. The `berth` command provides it. */
  readonly planner?: Planner;
}

/** A server's addresses, before it has a member id. */
export type OwnAddresses = Omit<MemberAddress, 'memberId'>;

/** The dependencies that all parts of a server share. */
export interface ServerContext {
  readonly options: ServerOptions;
  readonly world: World;
  readonly resources: HostResources;
  readonly log: Logger;
  readonly metrics: MetricsRegistry;
  readonly loopMetrics: LoopMetrics;
  readonly dataDirectory: ServerDataDirectory;
  readonly trust: ClusterTrust;
  readonly addresses: OwnAddresses;
  readonly certificate: ServerCertificate;
  readonly planner?: Planner | undefined;
}

/**
 * Creates the server's identity at the first start, by bootstrapping or joining a cluster, and loads it at later
 * starts.
 */
export async function openServerContext(
  given: ServerOptions,
  environment: ServerEnvironment,
  starting: AsyncDisposableStack,
): Promise<ServerContext> {
  const { resources = hostResources, logDestination: destination } = environment;
  const world = withFailureRegistry(environment.world ?? realWorld);
  const { dataDir, logLevel, name, settings } = given;
  const log = openLog({ level: logLevel, serverName: name, ...(destination === undefined ? {} : { destination }) });
  const options = given.choosesAddress
    ? { ...given, advertiseAddress: await chooseAddress(dataDir, { world, log }) }
    : given;
  const addresses = ownAddresses(options);
  const ownNames = [options.advertiseAddress, options.publicAddress?.host ?? [], options.tlsNames].flat();
  const join =
    options.join === undefined
      ? undefined
      : serverJoining({ ...options.join, dataDir, addresses, alternativeNames: ownNames, world, log });
  const dataDirectory = await openDataDirectory({
    world,
    dataDir,
    name,
    settings,
    join,
    log,
    markerFile: options.markerFile,
    hasExternalStore: options.store.kind === 'etcd',
  });
  // A server must also start on a full disk.
  await recordAddress(dataDir, options.advertiseAddress).catch((err: unknown) =>
    log.warn({ err }, 'cannot record the advertised address'),
  );
  const trust = await ClusterTrust.open(world, pkiDirectory(dataDir), dataDirectory.authority);
  log.info({ origin: dataDirectory.origin, caHash: trust.servingCa.hash }, 'identity opened');
  if (isNotYetValid(trust.servingCa.certificate, world.clock.wallMs()))
    log.error(
      'the CA certificate is not valid yet, so clients will not trust this server: check the clock of this machine',
    );
  const renewal = new WorkStatus('certificate', { world, log });
  const certificate = starting.use(
    await openServerCertificate({
      world,
      directory: pkiDirectory(dataDir),
      get ca() {
        return trust.servingCa;
      },
      identity: { kind: 'server', name },
      alternativeNames: serverNames(name, ownNames, commonServerNames(dataDirectory.settings)),
      report({ kind, detail }) {
        if (kind === 'renewed') log.info({ detail }, 'certificate renewed');
        else if (kind === 'repaired') log.warn({ detail }, 'a damaged file was replaced');
        else renewal.failed(detail);
      },
    }),
  );
  starting.use(trust.onChange(() => certificate.follow()));
  starting.use(certificate.onChange(() => renewal.succeeded()));
  const metrics = createMetrics(world);
  return {
    options,
    world,
    resources,
    log,
    metrics,
    loopMetrics: loopMetrics(metrics),
    dataDirectory,
    trust,
    addresses,
    certificate,
    planner: environment.planner,
  };
}

function ownAddresses({
  advertiseAddress: host,
  gatewayListen,
  listen,
  name,
  peerListen,
  publicAddress,
}: ServerOptions): OwnAddresses {
  return {
    name,
    apiAddress: hostAndPort(host, listen.port),
    gatewayAddress: hostAndPort(host, gatewayListen.port),
    peerAddress: hostAndPort(host, peerListen.port),
    ...(publicAddress && {
      publicApiAddress: hostAndPort(publicAddress.host, publicAddress.port ?? listen.port),
      publicGatewayAddress: hostAndPort(publicAddress.host, publicAddress.gatewayPort ?? gatewayListen.port),
    }),
  };
}
