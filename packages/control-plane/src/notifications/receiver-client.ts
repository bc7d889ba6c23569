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

/** The receiver has refused this request, and may accept another. */
export class RejectedCall extends Error {}

export function receiverClient(timers: Timers): CallReceiver {
  return async (url, payload, closed) => {
    const ending = new AbortController();
    using _timer = timers.after(callTimeoutMs, () => ending.abort());
    const { status, isUnknown } = await responseOf(url, payload, AbortSignal.any([ending.signal, closed ?? []].flat()))
      .catch(({ code = 'no connection' }: NodeJS.ErrnoException) => {
        // The cause is left out, because it can quote the URL.
        if (ending.signal.aborted) throw new Error(`the receiver did not respond within ${callTimeoutMs / 1_000} s`);
        throw new Error(`the request to the receiver failed (${code})`);
      })
      .finally(() => ending.abort());
    if (isUnknown) throw new Error('the receiver has no check with this URL; copy the URL again');
    if (status >= 200 && status < 300) return;
    const remedy = status < 400 ? 'redirects are not followed, so set the final URL' : 'expected 2xx';
    const Failure = status >= 400 && status < 500 && status !== 408 && status !== 429 ? RejectedCall : Error;
    // The class is in words, because repeated work reports a new error only if more than its numbers change.
    throw new Failure(`the receiver ${status < 500 ? 'responded' : 'failed'} with status ${status}; ${remedy}`);
  };
}

/** Healthchecks.io sends this with status 200. No body of another length is read. */
const unknownCheck = 'OK (not found)';

async function responseOf(
  text: string,
  payload: Payload | undefined,
  signal: AbortSignal,
): Promise<{ status: number; isUnknown: boolean }> {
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
  const isUnknown =
    Number(response.headers['content-length']) === unknownCheck.length &&
    (await response.toArray()).join('') === unknownCheck;
  response.destroy();
  return { status: response.statusCode ?? 0, isUnknown };
}
