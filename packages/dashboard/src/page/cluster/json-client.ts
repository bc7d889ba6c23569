import type { JsonClient, JsonRequest } from '@berth/api';
import { apiResponse, bodyOf, ServerUnreachable } from './api-request.ts';
import { pause } from './use-task.ts';

interface ClientOptions {
  readonly signal?: AbortSignal;
  /** Called with the text of each `Warning` header. */
  readonly onWarning?: (message: string) => void;
}

/** The page's connection, for the code that it shares with the `berth` command. */
export function jsonClient({ onWarning, signal }: ClientOptions = {}): JsonClient {
  return {
    async json<T>({ path, query = {}, ...request }: JsonRequest): Promise<T> {
      const given = Object.entries(query).flatMap(([name, value]) =>
        value === undefined ? [] : [[name, String(value)]],
      );
      const url = given.length === 0 ? path : `${path}?${new URLSearchParams(given)}`;
      const send = () => apiResponse(url, { ...request, ...(signal && { signal }) });
      const changesNothing = (request.method ?? 'GET') === 'GET' || query['dryRun'] !== undefined;
      const response = await (changesNothing ? repeated(send, signal) : send());
      for (const [, quoted = ''] of (response.headers.get('warning') ?? '').matchAll(/299 - "((?:[^"\\]|\\.)*)"/g))
        onWarning?.(quoted.replaceAll(/\\(.)/g, '$1'));
      return await bodyOf<T>(response);
    },
  };
}

/** A browser aborts its requests when a network interface appears, as when a pod starts on the same machine. */
async function repeated(send: () => Promise<Response>, signal: AbortSignal | undefined): Promise<Response> {
  for (const delayMs of [200, 1_000])
    try {
      return await send();
    } catch (error) {
      if (!(error instanceof ServerUnreachable)) throw error;
      await pause(delayMs, signal);
    }
  return await send();
}
