import { createSocket, type RemoteInfo, type Socket } from 'node:dgram';

/** Binds a socket that sends only to IPv4 addresses. Errors of sends go to their callbacks. */
export function bindUdp(
  address: string,
  port: number,
  receive: (text: string, from: RemoteInfo) => void,
): Promise<Socket> {
  const { promise, resolve, reject } = Promise.withResolvers<Socket>();
  // The default look-up defers every send.
  const socket = createSocket({ type: 'udp4', lookup: (ip, _options, found) => found(null, ip, 4) });
  socket.on('message', (data, from) => receive(data.toString('latin1'), from));
  const fail = (cause: Error): void => {
    socket.close();
    reject(new Error(`cannot listen on UDP port ${port} at ${address}: ${cause.message}`, { cause }));
  };
  socket.once('error', fail);
  socket.bind(port, address, () => {
    socket.off('error', fail).on('error', () => undefined);
    resolve(socket);
  });
  return promise;
}
