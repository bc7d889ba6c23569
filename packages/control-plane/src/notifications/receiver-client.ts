import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { urlToHttpOptions } from 'node:url';
import type { Timers } from '@berth/world';
import { connectToUrl } from '../webhooks/outgoing-tls.ts';
import type { Payload } from './notification-formats.ts';

/** The call fails at this limit. */
const callTimeoutMs = 10_000;

/** A POST with a payload, and a GET without. Its errors contain no part of the URL or of the response's text. */
export type CallReceiver = (url: string, payload?: Payload, signal?: AbortSignal) => Promise<void>;

export function receiverClient(timers: Timers): CallReceiver {
  return async (url, payload, closed) => {
    const ending = new AbortController();
    using _timer = timers.after(callTimeoutMs, () => ending.abort());
    const status = await statusOf(url, payload, AbortSignal.any([ending.signal, closed ?? []].flat()))
      .catch(({ code = 'no connection' }: NodeJS.ErrnoException) => {
        // The cause is left out, because it can quote the URL.
        if (ending.signal.aborted) throw new Error(`the receiver did not respond within ${callTimeoutMs / 1_000} s`);
        throw new Error(`the request to the receiver failed (${code})`);
      })
      .finally(() => ending.abort());
    if (status >= 200 && status < 300) return;
    const remedy = status < 400 ? 'redirects are not followed, so set the final URL' : 'expected 2xx';
    // The class is in words, because repeated work reports a new error only if more than its numbers change.
    throw new Error(`the receiver ${status < 500 ? 'responded' : 'failed'} with status ${status}; ${remedy}`);
  };
}

/** The body of the response is never read. */
async function statusOf(text: string, payload: Payload | undefined, signal: AbortSignal): Promise<number> {
  const url = new URL(text);
  const target = urlToHttpOptions(url);
  const secure = url.protocol === 'https:' && (await connectToUrl(url, undefined, signal));
  const call = request({
    ...target,
    protocol: 'http:',
    method: payload === undefined ? 'GET' : 'POST',
    headers: { host: url.host, 'user-agent': 'berth', ...(payload && { 'content-type': payload.contentType }) },
    ...(secure ? { createConnection: () => secure } : { agent: false }),
    signal,
  }).on('error', () => undefined);
  const [response] = (await once(call.end(payload?.body), 'response', { signal })) as [IncomingMessage];
  response.destroy();
  return response.statusCode ?? 0;
}
