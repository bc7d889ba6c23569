import type { APIService, Stored } from '@berth/api';
import type { ObjectCache } from '@berth/registry';
import type { World } from '@berth/world';
import type { Outbound } from '../http/outbound-port.ts';
import { responseText } from '../http/response-text.ts';
import { exchange, type ProxiedRequest, type ProxiedResponse, secured } from '../streams/proxy/proxy-exchange.ts';
import { type ProxyTarget, proxyTarget } from '../streams/proxy/proxy-target.ts';
import { bundleText, trustIn } from '../webhooks/outgoing-tls.ts';
import type { FrontProxy } from './front-proxy.ts';

/** The dependencies for connecting to extension API servers. */
export interface ExtensionDependencies {
  readonly cache: ObjectCache;
  readonly world: World;
  readonly outbound: Outbound;
  readonly frontProxy: Pick<FrontProxy, 'certificate'>;
}

/** Resolves the Service of an APIService to an endpoint. Throws an `ApiError` if there is none. */
export function extensionTarget(dependencies: ExtensionDependencies, { spec }: Stored<APIService>): ProxyTarget {
  const { name = '', namespace = '', port = 443 } = spec.service ?? {};
  const path = { group: '', version: 'v1', plural: 'services', namespace, name: `https:${name}:${port}` };
  return proxyTarget({ server: dependencies, path });
}

/**
 * Sends a request to an extension API server with the front proxy certificate, and verifies that the server's
 * certificate is valid for the Service.
 */
export async function requestExtension(
  dependencies: ExtensionDependencies,
  apiService: Stored<APIService>,
  asked: ProxiedRequest,
  signal: AbortSignal,
): Promise<ProxiedResponse> {
  const { caBundle = '', insecureSkipTLSVerify = false, service = {} } = apiService.spec;
  const target = extensionTarget(dependencies, apiService);
  const certificate = await dependencies.frontProxy.certificate();
  const connection = await dependencies.outbound.connectToTarget(target, signal);
  const host = `${service.name}.${service.namespace}.svc`;
  const socket = insecureSkipTLSVerify
    ? secured(connection, { ...certificate, servername: host, rejectUnauthorized: false })
    : trustIn({ ...certificate, ca: bundleText(caBundle) }).connect({ socket: connection, servername: host });
  connection.on('error', (error) => socket.destroy(error));
  return await exchange(socket, `${host}:${service.port ?? 443}`, asked);
}

/** Larger documents are rejected. */
export const documentBytesMax: number = 10 * 1024 * 1024;

/** Parses a response body as JSON. Rejects if the status is not 200 or the body is not JSON. */
export async function documentOf({ message }: ProxiedResponse): Promise<unknown> {
  const text = await responseText(message, documentBytesMax);
  const { statusCode = 0 } = message;
  if (statusCode !== 200)
    throw new Error(`the server responded with status ${statusCode}: ${statusMessageOf(text).slice(0, 300)}`);
  return JSON.parse(text);
}

/** The message of a `Status`, or the text as it is. */
export function statusMessageOf(text: string): string {
  try {
    const { message } = JSON.parse(text) as { readonly message?: unknown };
    return typeof message === 'string' ? message : text;
  } catch {
    return text;
  }
}
