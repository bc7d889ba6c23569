import type { APIService, Stored } from '@berth/api';
import type { ObjectCache } from '@berth/registry';
import type { World } from '@berth/world';
import { answerText } from '../http/answer-text.ts';
import type { OpenStream } from '../http/stream-port.ts';
import { exchange, type ProxiedAnswer, type ProxiedRequest, secured } from '../streams/proxy/proxy-exchange.ts';
import { type ProxyTarget, proxyTarget } from '../streams/proxy/proxy-target.ts';
import { connectToTarget } from '../streams/proxy/target-connection.ts';
import { bundleText, trustIn } from '../webhooks/outgoing-tls.ts';
import type { FrontProxy } from './front-proxy.ts';

/** How this server gets to those that serve other APIs. */
export interface ExtensionReach {
  readonly cache: ObjectCache;
  readonly world: World;
  readonly openStream: OpenStream;
  readonly frontProxy: FrontProxy;
}

/** Where the service of an APIService is now. Throws an `ApiError` when nobody is there. */
export function extensionTarget(reach: ExtensionReach, { spec }: Stored<APIService>): ProxyTarget {
  const { name = '', namespace = '', port = 443 } = spec.service ?? {};
  const path = { group: '', version: 'v1', plural: 'services', namespace, name: `https:${name}:${port}` };
  return proxyTarget({ server: reach, path });
}

/** Asks the server behind an APIService, as the front proxy that says who asks. It has to prove that it is the service. */
export async function askExtension(
  reach: ExtensionReach,
  apiService: Stored<APIService>,
  asked: ProxiedRequest,
  signal: AbortSignal,
): Promise<ProxiedAnswer> {
  const { caBundle = '', insecureSkipTLSVerify = false, service = {} } = apiService.spec;
  const target = extensionTarget(reach, apiService);
  const certificate = await reach.frontProxy.certificate();
  const connection = await connectToTarget(reach.openStream, target, signal);
  const host = `${service.name}.${service.namespace}.svc`;
  const socket = insecureSkipTLSVerify
    ? secured(connection, { ...certificate, servername: host, rejectUnauthorized: false })
    : trustIn({ ...certificate, ca: bundleText(caBundle) }).connect({ socket: connection, servername: host });
  connection.on('error', (error) => socket.destroy(error));
  return await exchange(socket, `${host}:${service.port ?? 443}`, asked);
}

/** Longer documents are refused. */
export const documentBytesMax: number = 10 * 1024 * 1024;

/** The body of an answer, as JSON. Rejects when it is none, or says that something failed. */
export async function documentOf({ message }: ProxiedAnswer): Promise<unknown> {
  const text = await answerText(message, documentBytesMax);
  const { statusCode = 0 } = message;
  if (statusCode !== 200) throw new Error(`it answered ${statusCode}: ${sentenceOf(text).slice(0, 300)}`);
  return JSON.parse(text);
}

/** The message of a `Status`, or the text as it is. */
export function sentenceOf(text: string): string {
  try {
    const { message } = JSON.parse(text) as { readonly message?: unknown };
    return typeof message === 'string' ? message : text;
  } catch {
    return text;
  }
}
