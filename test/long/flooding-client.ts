import { once } from 'node:events';
import { connect, createSecureContext, type TLSSocket } from 'node:tls';
import { parentPort, workerData } from 'node:worker_threads';

/** A worker thread that floods a server, so that the test's thread stays free to simulate a node. */

export interface Flood {
  readonly url: string;
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
  /** The number of requests in flight at any time. */
  readonly requests: number;
  /**
   * `hold`: each request has its own connection and never finishes its body. `send`: requests are pipelined, and each
   * response triggers a new request.
   */
  readonly mode: 'hold' | 'send';
  readonly path: string;
}

const { mode, requests, path, url, ...tls } = workerData as Flood;
const { hostname: host, port } = new URL(url);
const secureContext = createSecureContext(tls);
/** Fewer than the server's listen backlog, so that no connection waits for a repeated SYN. */
const handshakesAtOnce = 100;

const pipelined = mode === 'hold' ? 1 : 10;
const head = `${path} HTTP/1.1\r\nHost: ${host}\r\n`;

const sockets: TLSSocket[] = [];
let begun = 0;
await Promise.all(
  Array.from({ length: handshakesAtOnce }, async () => {
    while (begun++ < requests / pipelined) {
      const socket = connect({ host, port: Number(port), secureContext }).on('error', () => undefined);
      await once(socket, 'secureConnect');
      if (mode === 'send') sockets.push(socket);
      else socket.resume().write(`POST ${head}Content-Type: application/json\r\nContent-Length: 100\r\n\r\n{`);
    }
  }),
);

for (const socket of sockets) {
  const send = (count: number): void => void socket.write(`GET ${head}\r\n`.repeat(count));
  socket.on('data', (bytes: Buffer) => send(bytes.toString('latin1').split('HTTP/1.1 ').length - 1));
  send(pipelined);
}
parentPort?.postMessage('all requests are sent');
