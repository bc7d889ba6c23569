import { get } from 'node:http';
import { text } from 'node:stream/consumers';

export interface HttpResponse {
  readonly status: number;
  readonly body: string;
}

/** Sends one request on a new connection, so that a Service chooses a pod each time. Rejects on timeout. */
export function httpGet(url: string, timeoutMs = 2_000): Promise<HttpResponse> {
  return new Promise((resolve, reject) => {
    const request = get(url, { agent: false, timeout: timeoutMs }, (response) => {
      text(response).then((body) => resolve({ status: response.statusCode ?? 0, body: body.trim() }), reject);
    });
    request.on('timeout', () => request.destroy(new Error(`${url} did not respond within ${timeoutMs} ms`)));
    request.on('error', reject);
  });
}

/** Sends many requests and returns the distinct response bodies, sorted. */
export async function distinctResponses(url: string, times: number): Promise<readonly string[]> {
  const bodies = new Set<string>();
  for (let count = 0; count < times; count++) bodies.add((await httpGet(url)).body);
  return [...bodies].sort();
}
