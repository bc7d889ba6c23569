import { connect } from 'node:net';
import type { HealthResult } from './health-check.ts';

/** Succeeds as soon as the connection is established. */
export function checkTcp(host: string, port: number, timeoutMs: number): Promise<HealthResult> {
  return new Promise((resolve) => {
    const socket = connect({ host, port });
    const end = (verdict: HealthResult) => {
      socket.destroy();
      resolve(verdict);
    };
    socket.setTimeout(timeoutMs, () => end({ ok: false, message: `dial tcp ${host}:${port}: i/o timeout` }));
    socket.once('connect', () => end({ ok: true }));
    socket.on('error', ({ message }) => end({ ok: false, message: `dial tcp ${host}:${port}: ${message}` }));
  });
}
