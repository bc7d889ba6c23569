import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';

export interface TestReceiver extends Disposable {
  readonly url: string;
  readonly requests: (Pick<IncomingMessage, 'headers' | 'method' | 'url'> & { readonly body: string })[];
  /** The status of the following responses. With 0, it does not respond. */
  status: number;
  /** Such a request gets 400, and is not recorded. */
  rejects?: (body: string) => boolean;
}

/** A receiver of notifications. Its responses repeat the path and never end. */
export async function startReceiver(host = '127.0.0.1'): Promise<TestReceiver> {
  const server = createServer(async (request, response) => {
    const { headers, method, url } = request;
    const body = await text(request);
    if (receiver.rejects?.(body)) return void response.writeHead(400).end();
    receiver.requests.push({ headers, method, url, body });
    if (receiver.status !== 0) response.writeHead(receiver.status, url, { location: '/moved' }).write(url);
  });
  await once(server.listen(0, host), 'listening');
  const receiver: TestReceiver = {
    url: `http://${host}:${(server.address() as AddressInfo).port}`,
    requests: [],
    status: 200,
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  };
  return receiver;
}
