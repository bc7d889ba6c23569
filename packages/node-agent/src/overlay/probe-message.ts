import { isIPv4 } from 'node:net';
import type { PathId } from './overlay-topology.ts';

export interface ProbeMessage {
  readonly type: 'request' | 'reply';
  /** A reply returns over the path of its request. */
  readonly path: PathId;
  readonly sequence: number;
  /** The size of a padded request as an IP packet, and 0 for other probes. Replies are never padded. */
  readonly size: number;
  /** `ip:port` or empty. In a request, where other sites see the sender. In a reply, where the sender sees the receiver. */
  readonly endpoint: string;
}

const headerBytes = 28;

/** A JSON array, padded with spaces. Later versions may append elements. */
export function encodeProbe({ type, path, sequence, size, endpoint }: ProbeMessage): string {
  const text = JSON.stringify([type, path, sequence, size, endpoint]);
  return type === 'request' ? text.padEnd(size - headerBytes) : text;
}

export function decodeProbe(text: string): ProbeMessage | undefined {
  try {
    const [type, path, sequence, size, endpoint] = JSON.parse(text) as readonly unknown[];
    if ((type !== 'request' && type !== 'reply') || typeof path !== 'string') return undefined;
    if (typeof sequence !== 'number' || typeof size !== 'number') return undefined;
    return { type, path: path as PathId, sequence, size, endpoint: isEndpoint(endpoint) ? endpoint : '' };
  } catch {
    return undefined;
  }
}

export function isEndpoint(value: unknown): value is string {
  if (typeof value !== 'string') return false;
  const [, address = '', port] = /^([\d.]+):([1-9]\d{0,4})$/.exec(value) ?? [];
  return isIPv4(address) && Number(port) <= 65_535;
}
