// Serves agents of eb41f69, which open no direct connection and report no version.
import { ApiError } from '@berth/api';
import type { OpenTunnel } from '../http/tunnel-port.ts';

/** Such an agent sends its logs through the server that holds its session. */
export function withLogTunnel(openDirect: OpenTunnel, openTunnel: OpenTunnel): OpenTunnel {
  return (nodeName, request, signal) =>
    openDirect(nodeName, request, signal).catch((error: unknown) => {
      if (!(error instanceof ApiError) || error.reason !== 'NotImplemented') throw error;
      return openTunnel(nodeName, request, signal);
    });
}
