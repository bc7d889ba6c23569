import { once } from 'node:events';
import { isIP } from 'node:net';
import { connect } from 'node:tls';
import { splitAddress } from '@berth/api';
import type { Timers } from '@berth/world';
import type { NodeIdentity } from '../identity/node-identity.ts';
import { checkServerCertificate } from '../identity/server-certificate.ts';

const handshakeMs = 5000;

/** Resolves with the IP address if the server of this name responds at `host:port`, and rejects with the cause if not. */
export type ServerHandshake = (name: string, address: string, signal: AbortSignal) => Promise<string>;

/** An open port proves nothing: a private address may belong to another machine in the node's own network. */
export function tlsHandshake(identity: () => NodeIdentity, timers: Timers): ServerHandshake {
  return async (name, address, signal) => {
    const { caCertificate: ca, certificate: cert, privateKey: key } = identity();
    const { host, port } = splitAddress(address);
    const socket = connect({
      // Pods are sent to the same address, and they have only IPv4.
      ...{ host, port, family: isIP(host) || 4, ca, cert, key },
      ALPNProtocols: ['h2', 'http/1.1'],
      checkServerIdentity: (_host, peer) => checkServerCertificate(peer),
    }).on('error', () => undefined);
    using _timeout = timers.after(handshakeMs, () =>
      socket.destroy(new Error(`no response within ${handshakeMs / 1000} s`)),
    );
    try {
      await once(socket, 'secureConnect', { signal });
      const found = socket.getPeerCertificate().subject.CN;
      if (found !== `system:server:${name}`) throw new Error(`it is the address of ${found}`);
      return socket.remoteAddress ?? host;
    } finally {
      socket.destroy();
    }
  };
}
