import { parseExactJson, type Status } from '@berth/api';

/** The API has answered, and said no; the message is its own. */
export class Refusal extends Error {
  readonly code: number;
  readonly reason: string;

  constructor(code: number, { message, reason }: Status) {
    super(message ?? `the server answered ${code}`);
    this.name = 'Refusal';
    this.code = code;
    this.reason = reason ?? 'Unknown';
  }
}

/** Nobody has answered: the server is gone, or the way to it. */
class Silence extends Error {
  constructor(cause: unknown) {
    super('the server does not answer', { cause });
    this.name = 'Silence';
  }
}

export interface Asked {
  readonly method?: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  readonly body?: unknown;
  readonly contentType?: string;
  readonly signal?: AbortSignal;
}

/** Called when the session is over, whoever has noticed. */
type Leaver = () => void;
const leavers = new Set<Leaver>();

export function onSessionOver(leaver: Leaver): () => void {
  leavers.add(leaver);
  return () => leavers.delete(leaver);
}

/** Asks this very server. Rejects with a `Refusal` or a `Silence`. */
export async function ask<T>(path: string, { body, contentType, method = 'GET', signal }: Asked = {}): Promise<T> {
  const response = await send(path, {
    method,
    headers: {
      accept: 'application/json',
      ...(body === undefined ? {} : { 'content-type': contentType ?? 'application/json' }),
    },
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    ...(signal === undefined ? {} : { signal }),
  });
  const text = await response.text().catch((error: unknown) => {
    throw new Silence(error);
  });
  if (response.ok) return (text === '' ? undefined : parseExactJson(text)) as T;
  if (response.status === 401) for (const leave of leavers) leave();
  throw new Refusal(response.status, statusIn(text));
}

async function send(path: string, init: RequestInit): Promise<Response> {
  try {
    return await fetch(path, init);
  } catch (error) {
    init.signal?.throwIfAborted();
    throw new Silence(error);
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
