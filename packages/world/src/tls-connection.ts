import { type ConnectionOptions, connect, type TLSSocket } from 'node:tls';

interface WithHandle {
  readonly _handle?: { hasPendingRead?(): boolean } | null;
}

/**
 * `tls.connect`, for a socket that is passed to the HTTP client of Node.js. That client takes unread bytes for a
 * response to an earlier request, and fails with "socket hang up". It looks below TLS, so it also sees the handshake
 * and session tickets. Here its check applies only once something has been sent.
 *
 * This replaces a private member of Node.js. It can go when `certificate-bundles.test.ts` passes with `tls.connect`.
 */
export function connectTls(options: ConnectionOptions): TLSSocket {
  const socket = connect(options);
  const ignoreHandshake = (): void => {
    const { _handle: handle } = socket as WithHandle;
    const hasPendingRead = handle?.hasPendingRead?.bind(handle);
    if (handle && hasPendingRead) handle.hasPendingRead = () => socket.bytesWritten > 0 && hasPendingRead();
  };
  ignoreHandshake();
  // Each attempt at another address of the host has its own handle.
  return socket.once('connect', ignoreHandshake);
}
