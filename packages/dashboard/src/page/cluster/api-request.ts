import type { Status } from '@berth/api';
import { ApiFailure, parseExactJson } from '@berth/api/basics';

/** An error response from the API, with the server's message. */
export class ApiError extends ApiFailure {
  readonly retryAfterSeconds: number | undefined;

  constructor(code: number, { details, message, reason }: Status) {
    super(code, reason ?? 'Unknown', message ?? `the server responded with ${code}`, details?.causes);
    this.retryAfterSeconds = details?.retryAfterSeconds;
  }
}

/** No response: the server or the network is down. */
export class ServerUnreachable extends Error {
  constructor(cause: unknown) {
    super('the server is not responding', { cause });
    this.name = 'ServerUnreachable';
  }
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

export interface RequestOptions {
  readonly method?: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  readonly body?: unknown;
  readonly contentType?: string;
  readonly accept?: string;
  readonly signal?: AbortSignal;
}

/** Called when any request finds that the session has expired. */
type SessionListener = () => void;
const sessionListeners = new Set<SessionListener>();

export function onSessionExpired(listener: SessionListener): () => void {
  sessionListeners.add(listener);
  return () => sessionListeners.delete(listener);
}

/** Sends a request to the server that served the page. Throws `ApiError` or `ServerUnreachable`. */
export async function apiRequest<T>(path: string, options: RequestOptions = {}): Promise<T> {
  return await bodyOf<T>(await apiResponse(path, options));
}

/** Longer than a server works on a request. A write that takes longer counts as unanswered. */
const writeMsMax = 90_000;

/** Like `apiRequest`, for callers that need the headers or read the body as a stream. */
export async function apiResponse(
  path: string,
  { accept = 'application/json', body, contentType, method = 'GET', signal }: RequestOptions = {},
): Promise<Response> {
  const isTimed = method !== 'GET' && /^\/apis?\//.test(path);
  const response = await send(method === 'GET' || method === 'DELETE' ? path : withFieldManager(path), {
    method,
    headers: {
      accept,
      ...(body === undefined ? {} : { 'content-type': contentType ?? 'application/json' }),
    },
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    signal: signal ?? (isTimed ? AbortSignal.timeout(writeMsMax) : null),
  });
  if (response.ok) return response;
  if (response.status === 401) for (const leave of sessionListeners) leave();
  throw new ApiError(response.status, statusIn(await textOf(response)));
}

export const fieldManager = 'berth-dashboard';

/** Without a field manager, the server attributes a write to the browser's User-Agent. */
function withFieldManager(path: string): string {
  const url = new URL(path, location.origin);
  if (!/^\/apis?\//.test(url.pathname) || url.searchParams.has('fieldManager')) return path;
  url.searchParams.set('fieldManager', fieldManager);
  return url.href;
}

export async function bodyOf<T>(response: Response): Promise<T> {
  const text = await textOf(response);
  return (text === '' ? undefined : parseExactJson(text)) as T;
}

function textOf(response: Response): Promise<string> {
  return response.text().catch((error: unknown) => {
    throw new ServerUnreachable(error);
  });
}

async function send(path: string, init: RequestInit): Promise<Response> {
  try {
    return await fetch(path, init);
  } catch (error) {
    if ((error as Error).name !== 'TimeoutError') init.signal?.throwIfAborted();
    throw new ServerUnreachable(error);
  }
}

function statusIn(text: string): Status {
  try {
    return JSON.parse(text) as Status;
  } catch {
    return {};
  }
}

/** Opens a WebSocket to a path of the API; arrays in the query become repeated parameters. */
export function openSocket(
  path: string,
  query: Readonly<Record<string, string | readonly string[]>>,
  protocol?: string,
): WebSocket {
  const url = new URL(path, location.origin);
  url.protocol = location.protocol === 'http:' ? 'ws:' : 'wss:';
  for (const [name, value] of Object.entries(query))
    for (const each of [value].flat()) url.searchParams.append(name, each);
  return new WebSocket(url, protocol);
}
