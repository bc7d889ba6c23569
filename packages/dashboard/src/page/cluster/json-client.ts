import type { JsonClient, JsonRequest } from '@berth/client';
import { apiResponse, bodyOf } from './api-request.ts';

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
      const response = await apiResponse(url, { ...request, ...(signal && { signal }) });
      for (const [, quoted = ''] of (response.headers.get('warning') ?? '').matchAll(/299 - "((?:[^"\\]|\\.)*)"/g))
        onWarning?.(quoted.replaceAll(/\\(.)/g, '$1'));
      return await bodyOf<T>(response);
    },
  };
}
