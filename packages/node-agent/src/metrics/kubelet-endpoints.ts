import type { IncomingMessage, ServerResponse } from 'node:http';
import { messageOf } from '../engine/engine-error.ts';

export const metricsType = 'text/plain; version=0.0.4; charset=utf-8';
export const jsonType = 'application/json';
export const textType = 'text/plain; charset=utf-8';

/** A read-only endpoint of the kubelet's API. */
export interface KubeletEndpoint {
  /** Subresources of `nodes`: on the kubelet port, a client needs `get` on one of them. */
  readonly subresources: readonly string[];
  readonly type: string;
  /** Makes the body; called for each request. */
  readonly render: (query: URLSearchParams) => Promise<string> | string;
}

/** By path. */
export type KubeletEndpoints = ReadonlyMap<string, KubeletEndpoint>;

export function endpointOf(pages: KubeletEndpoints, { url = '' }: IncomingMessage): KubeletEndpoint | undefined {
  return pages.get(url.replace(/\/?(?:\?.*)?$/, ''));
}

export function respondText(response: ServerResponse, code: number, text: string): void {
  response.writeHead(code, { 'content-type': textType }).end(`${text}\n`);
}

/** Never rejects. */
export async function serveEndpoint(
  { render, type }: KubeletEndpoint,
  { method, url = '' }: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  if (method !== 'GET' && method !== 'HEAD')
    return respondText(response.setHeader('allow', 'GET, HEAD'), 405, 'only GET and HEAD are allowed');
  try {
    const body = await render(new URLSearchParams(url.split('?')[1]));
    response.writeHead(200, { 'content-type': type }).end(body);
  } catch (error) {
    respondText(response, 500, messageOf(error));
  }
}
