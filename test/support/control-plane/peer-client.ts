import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { serverV1 } from '@berth/wire';
import { credentials } from '@grpc/grpc-js';
import { ServerClients } from '../../../packages/control-plane/src/cluster/server-clients.ts';

/** Calls `AskNode` for an unknown node, with the certificate of the server that has this data directory. */
export async function askNodeAs(dataDir: string, gatewayAddress: string): Promise<serverV1.AskNodeResponse> {
  const read = (file: string): Buffer => readFileSync(join(dataDir, 'pki', file));
  using clients = new ServerClients(credentials.createSsl(read('ca.crt'), read('server.key'), read('server.crt')));
  const request = { nodeName: 'unknown', openTunnel: Buffer.alloc(0) };
  return await new Promise((resolve, reject) => {
    clients.to(gatewayAddress).askNode(request, (error, response) => (error ? reject(error) : resolve(response)));
  });
}
