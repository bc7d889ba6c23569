import { channelOptions } from '@berth/wire';
import { Client, credentials, status } from '@grpc/grpc-js';
import type { HealthResult } from './health-check.ts';

/** grpc.health.v1.Health/Check; its two messages have one field each, so they are written by hand. */
const method = '/grpc.health.v1.Health/Check';
const serving = 1;

export function checkGrpc(host: string, port: number, service: string, timeoutMs: number): Promise<HealthResult> {
  const channel = channelOptions({ 'grpc.use_local_subchannel_pool': 1 });
  const client = new Client(`${host}:${port}`, credentials.createInsecure(), channel);
  return new Promise<HealthResult>((resolve) => {
    const options = { deadline: Date.now() + timeoutMs };
    client.makeUnaryRequest(method, encodeService, decodeStatus, service, options, (error, response) => {
      if (error !== null)
        resolve({ ok: false, message: `error: health rpc failed: ${status[error.code]}: ${error.details}` });
      else if (response === serving) resolve({ ok: true });
      else resolve({ ok: false, message: `service unhealthy (responded with status ${response})` });
    });
  }).finally(() => client.close());
}

/** Field 1, a string. */
function encodeService(service: string): Buffer {
  const text = Buffer.from(service, 'utf8');
  return text.length === 0 ? text : Buffer.concat([Buffer.from([0x0a, ...lengthOf(text)]), text]);
}

/** Encodes the length as a protobuf varint. */
function lengthOf(text: Buffer): readonly number[] {
  const bytes: number[] = [];
  let left = text.length;
  for (; left > 0x7f; left >>>= 7) bytes.push((left & 0x7f) | 0x80);
  return [...bytes, left];
}

/** Decodes field 1, a one-byte enum. If it is absent, the status is 0 (UNKNOWN). */
function decodeStatus(message: Buffer): number {
  return message[0] === 0x08 ? (message[1] ?? 0) : 0;
}
