import { X509Certificate } from 'node:crypto';
import { nextBackoffDelay, serverEntries } from '@berth/api';
import { WorkStatus, type World } from '@berth/world';
import type { Log } from '../logging/log.ts';
import { certificateRequest, newPrivateKey } from './certificate-request.ts';
import { type AdmitServer, clusterRequest, JoinError } from './cluster-request.ts';
import { joinAt } from './join-cluster.ts';
import type { IdentityFiles, KnownServer, NodeIdentity } from './node-identity.ts';
import { checkServerCertificate } from './server-certificate.ts';

const retryMsMin = 60_000;
const retryMsMax = 3_600_000;
/** A clock change is noticed within this time. */
const sleepMsMax = 60_000;
/** Renewals caused by a CA rotation are spread over this time. */
const spreadMs = 2_000;

export interface RenewalOptions {
  readonly identity: () => NodeIdentity;
  /** New sessions use the renewed identity. Existing sessions continue. */
  readonly onRenewed: (identity: NodeIdentity) => void;
  readonly onFailure?: () => void;
  /** The servers to try, in order, as `https://host:port`. */
  readonly servers: () => readonly string[];
  /** Called with the complete server list from the response. */
  readonly onServers: (servers: readonly KnownServer[]) => void;
  /** Resolves when the set of trusted CAs next changes. */
  readonly caBundleChanged: () => Promise<void>;
  /** The join token that the agent was started with. */
  readonly token?: string | undefined;
  readonly admit?: AdmitServer;
  readonly files: IdentityFiles;
  readonly world: World;
  readonly log: Log;
  readonly signal: AbortSignal;
}

/** Renews the certificate at two thirds of its lifetime, and when its CA is being retired. Runs until aborted. */
export async function keepCertificateFresh(options: RenewalOptions): Promise<void> {
  const { world, log, signal } = options;
  let pauseMs = 0;
  using status = new WorkStatus('certificate', { world, log });
  while (!signal.aborted) {
    const changed = options.caBundleChanged();
    const wakeUp = new AbortController();
    const isDue = await Promise.race([
      sleepUntilDue(options, status, pauseMs, AbortSignal.any([signal, wakeUp.signal])).then(() => true),
      changed.then(() => false),
    ]);
    wakeUp.abort();
    if (signal.aborted) return;
    if (!isDue) {
      pauseMs = 0;
      continue;
    }
    const longerPauseMs = pauseMs === 0 ? retryMsMin : nextBackoffDelay(pauseMs, retryMsMax);
    if (await status.attempt(() => renewOrRejoin(options))) {
      log.info({}, 'certificate renewed');
      pauseMs = isBeforeRenewalTime(options.identity(), world) ? 0 : longerPauseMs;
      if (pauseMs > 0)
        log.warn(
          { againInMs: pauseMs },
          "the new certificate is already due for renewal: this node's clock differs from the server's",
        );
    } else {
      options.onFailure?.();
      pauseMs = longerPauseMs;
    }
  }
}

/** A certificate that expired too long ago is replaced by joining with the same key, so that the node keeps its name and its volumes. */
async function renewOrRejoin(options: RenewalOptions): Promise<void> {
  const { identity, token } = options;
  try {
    await renew(options, options.servers());
  } catch (error) {
    if (!(error instanceof JoinError) || error.status !== 401) throw error;
    if (token === undefined)
      throw new Error(`${error.message}. Restart the agent with --token or --token-file, and keep its data directory`, {
        cause: error,
      });
    const { clusterId, nodeName, privateKey } = identity();
    const joined = await atFirstServer(options.servers(), options.signal, (server) =>
      joinAt(server, { nodeName, privateKey, token }, options.admit),
    );
    if (joined.clusterId !== clusterId)
      throw new Error(`the token is for cluster ${joined.clusterId}, but this node belongs to cluster ${clusterId}`);
    await adopt(options, joined);
  }
}

/** Whether this node's clock is within the first two thirds of the certificate's life. */
function isBeforeRenewalTime({ certificate }: NodeIdentity, world: World): boolean {
  const { validFromDate, validToDate } = new X509Certificate(certificate);
  const ageMs = world.clock.wallMs() - validFromDate.getTime();
  return ageMs >= 0 && ageMs < ((validToDate.getTime() - validFromDate.getTime()) * 2) / 3;
}

/**
 * Two thirds of the lifetime, plus up to 5% jitter so that nodes created together do not renew together. Within seconds
 * if the first trusted CA did not sign the certificate, because its own CA is then being retired.
 */
export function renewalTimeMs(
  { caCertificate, certificate }: Pick<NodeIdentity, 'caCertificate' | 'certificate'>,
  world: World,
): number {
  const own = new X509Certificate(certificate);
  if (!own.verify(new X509Certificate(caCertificate).publicKey))
    return world.clock.wallMs() + world.random.integer(spreadMs);
  const { validFromDate, validToDate } = own;
  const lifeMs = validToDate.getTime() - validFromDate.getTime();
  const spread = world.random.integer(1000) / 1000 / 20;
  return validFromDate.getTime() + lifeMs * (2 / 3 + spread);
}

type RenewalDependencies = Pick<RenewalOptions, 'admit' | 'identity' | 'files' | 'onRenewed' | 'onServers' | 'signal'>;

/** Renews with a new key, at the first of `servers` that responds. */
export async function renew(dependencies: RenewalDependencies, servers: readonly string[]): Promise<void> {
  const { signal } = dependencies;
  const current = dependencies.identity();
  const privateKey = newPrivateKey();
  const renewed = await atFirstServer(servers, signal, async (server) => {
    const response = await clusterRequest({
      server,
      path: '/berth/v1/certificates/renew',
      method: 'POST',
      admit: dependencies.admit,
      signal,
      body: { certificateRequest: certificateRequest(privateKey, current.nodeName) },
      trust: {
        ca: current.caCertificate,
        key: current.privateKey,
        cert: current.certificate,
        checkServerIdentity: (_host, certificate) => checkServerCertificate(certificate),
      },
    });
    const { certificate, caCertificate } = response;
    if (typeof certificate !== 'string' || typeof caCertificate !== 'string')
      throw new Error('the renewal response contains no certificate');
    return { ...current, privateKey, certificate, caCertificate, servers: serverEntries(response['servers']) };
  });
  await adopt(dependencies, renewed);
}

async function adopt({ files, onRenewed, onServers }: RenewalDependencies, identity: NodeIdentity): Promise<void> {
  await files.save(identity);
  onRenewed(identity);
  onServers(identity.servers);
}

/** If all servers fail, a rejection is reported in preference to a connection error. */
async function atFirstServer<T>(
  servers: readonly string[],
  signal: AbortSignal,
  ask: (server: string) => Promise<T>,
): Promise<T> {
  const failures: unknown[] = [];
  for (const server of servers) {
    try {
      return await ask(server);
    } catch (error) {
      if (signal.aborted) throw error;
      failures.push(error);
    }
  }
  throw (
    failures.find((error) => error instanceof JoinError && !error.retry) ??
    failures.at(-1) ??
    new Error('no server is known')
  );
}

/** A certificate that is not valid yet is due too: it was issued by a server whose clock was ahead. */
async function sleepUntilDue(
  { identity, world }: RenewalOptions,
  status: WorkStatus,
  pauseMs: number,
  signal: AbortSignal,
): Promise<void> {
  const sleep = (delayMs: number) => world.timers.sleep(delayMs, signal).catch(() => undefined);
  if (pauseMs > 0) await sleep(pauseMs);
  const dueMs = renewalTimeMs(identity(), world);
  const validFromMs = new X509Certificate(identity().certificate).validFromDate.getTime();
  while (!signal.aborted) {
    const nowMs = world.clock.wallMs();
    if (nowMs >= dueMs || nowMs < validFromMs) return;
    // The discovery of servers also renews the certificate.
    if (dueMs - nowMs > spreadMs) status.succeeded();
    await sleep(Math.min(dueMs - nowMs, sleepMsMax));
  }
}
