import { Agent } from 'node:https';
import { ApiClient, type Request } from '../../support/control-plane/api-client.ts';
import type { Cluster } from './cluster.ts';

export type { ApiClient };

/** PEM strings. Without a certificate, requests are unauthenticated. */
export interface Credentials {
  readonly ca: string;
  readonly certificate?: string;
  readonly key?: string;
}

export interface ApiRequest extends Request {
  readonly path: string;
  readonly body?: object;
}

/** The part of a Status that tests look at. */
export interface StatusView {
  readonly kind: 'Status';
  readonly status: 'Success' | 'Failure';
  readonly code: number;
  readonly reason: string;
  readonly message: string;
  readonly details?: {
    readonly causes?: readonly { readonly field?: string; readonly reason?: string; readonly message?: string }[];
  };
}

const defaultTimeoutMs = 10_000;

/** A client for bodies that kubectl would not send and for high request rates. `server` is `https://host:port`. */
export function keepAliveClient(server: string, { ca, certificate, key }: Credentials): ApiClient {
  const own = certificate === undefined || key === undefined ? {} : { certificate, privateKey: key };
  return new ApiClient(server, { caCertificate: ca, ...own }, new Agent({ keepAlive: true }), defaultTimeoutMs);
}

interface RawKubeconfig {
  readonly clusters: readonly [{ readonly cluster: { readonly 'certificate-authority-data': string } }];
  readonly users: readonly [
    { readonly user: { readonly 'client-certificate-data': string; readonly 'client-key-data': string } },
  ];
}

/** Reads the administrator's certificate from the kubeconfig. */
export async function adminCredentials({
  kubectl,
}: Cluster): Promise<Credentials & { readonly certificate: string; readonly key: string }> {
  const config = JSON.parse(await kubectl.run('config', 'view', '--raw', '--output', 'json')) as RawKubeconfig;
  const decoded = (base64: string): string => Buffer.from(base64, 'base64').toString('utf8');
  const { user } = config.users[0];
  return {
    ca: decoded(config.clusters[0].cluster['certificate-authority-data']),
    certificate: decoded(user['client-certificate-data']),
    key: decoded(user['client-key-data']),
  };
}

/** `https://host:port` of every server, in the order of their names. */
export async function serverUrls(cluster: Cluster): Promise<readonly string[]> {
  const { items } = await cluster.servers();
  return items.map(({ apiAddress }) => `https://${apiAddress}`);
}
