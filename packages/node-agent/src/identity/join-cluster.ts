import { createHash, X509Certificate } from 'node:crypto';
import { nextBackoffDelay, serverEntries } from '@berth/api';
import { jitteredDelayMs, type World } from '@berth/world';
import type { Log } from '../logging/log.ts';
import { certificateRequest, newPrivateKey } from './certificate-request.ts';
import { type AdmitServer, clusterRequest, JoinError } from './cluster-request.ts';
import { parseJoinToken } from './join-token.ts';
import type { ClusterSettings, IdentityFiles, NodeIdentity } from './node-identity.ts';
import { checkServerCertificate } from './server-certificate.ts';

const retryMsMin = 500;
const retryMsMax = 10_000;

export interface JoinOptions {
  readonly nodeName: string;
  /** `https://host:port` of servers, tried in turn. */
  readonly servers: readonly string[];
  readonly token: string;
  readonly files: IdentityFiles;
  readonly world: World;
  readonly log: Log;
  readonly signal: AbortSignal;
}

/**
 * Joins the cluster as described in proto/join-protocol.md. Retries while no server responds, and rejects with a
 * `JoinError` if a retry cannot help.
 */
export async function joinCluster(options: JoinOptions): Promise<NodeIdentity> {
  const { nodeName, servers, files, world, log, signal } = options;
  const { token } = options;
  caHashOf(token);
  if (servers.length === 0) throw rejection('no server address was given: pass --server https://HOST:6443');
  const privateKey = (await files.loadJoiningKey()) ?? newPrivateKey();
  await files.saveJoiningKey(privateKey);
  for (let attempt = 0, pauseMs = retryMsMin; ; attempt += 1) {
    const server = servers[attempt % servers.length] ?? '';
    try {
      const identity = await joinAt(server, { nodeName, token, privateKey });
      await files.save(identity);
      return identity;
    } catch (error) {
      if (!(error instanceof JoinError) || !error.retry) throw error;
      log.warn({ server, error: error.message }, 'joining failed; trying again');
    }
    if ((attempt + 1) % servers.length > 0) continue;
    await world.timers.sleep(jitteredDelayMs(world.random, pauseMs), signal);
    pauseMs = nextBackoffDelay(pauseMs, retryMsMax);
  }
}

/** Throws if the text is not an agent join token. */
function caHashOf(text: string): string {
  const token = parseJoinToken(text);
  if (token === undefined) throw rejection('the join token must look like "berth1.agent.<id>.<secret>.<ca-hash>"');
  if (token.role !== 'agent')
    throw rejection('this token is for servers; create one for a node with `berth token create --role agent`');
  return token.caHash;
}

/** One attempt at one server; nothing is saved. */
export async function joinAt(
  server: string,
  { nodeName, token, privateKey }: { nodeName: string; token: string; privateKey: string },
  admit?: AdmitServer,
): Promise<NodeIdentity> {
  // This request is unauthenticated and carries no secret. The CA is trusted only if it matches the token's hash.
  const first = await clusterRequest({
    server,
    path: '/berth/v1/ca',
    method: 'GET',
    trust: { rejectUnauthorized: false },
  });
  const ca = verifiedCa(server, first['caCertificate'], caHashOf(token));
  const response = await clusterRequest({
    server,
    path: '/berth/v1/join',
    admit,
    method: 'POST',
    body: { token: token.trim(), name: nodeName, certificateRequest: certificateRequest(privateKey, nodeName) },
    trust: { ca, checkServerIdentity: (_host, certificate) => checkServerCertificate(certificate) },
  });
  return { nodeName, privateKey, ...parseJoinResponse(response) };
}

function verifiedCa(server: string, pem: unknown, wanted: string): string {
  const found = typeof pem === 'string' ? hashOf(pem) : undefined;
  if (typeof pem !== 'string' || found === undefined) {
    throw rejection(`${server} did not return a CA certificate: is it a Berth server?`);
  }
  if (found !== wanted) {
    const host = new URL(server).host;
    throw rejection(
      `the server at ${host} belongs to another cluster: its CA certificate has hash ${found}, the token wants ${wanted}`,
    );
  }
  return pem;
}

function hashOf(pem: string): string | undefined {
  try {
    return createHash('sha256').update(new X509Certificate(pem).raw).digest('hex');
  } catch {
    return undefined;
  }
}

function parseJoinResponse(response: Readonly<Record<string, unknown>>): Omit<NodeIdentity, 'nodeName' | 'privateKey'> {
  const { certificate, caCertificate, clusterId, servers, settings } = response;
  if (typeof certificate !== 'string' || typeof caCertificate !== 'string' || typeof clusterId !== 'string') {
    throw new JoinError('the join response contains no certificate', { retry: true });
  }
  return {
    certificate,
    caCertificate,
    clusterId,
    servers: serverEntries(servers),
    settings: settings as ClusterSettings,
  };
}

function rejection(message: string): JoinError {
  return new JoinError(message, { retry: false });
}
