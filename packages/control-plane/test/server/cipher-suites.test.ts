import { connect } from 'node:tls';
import { expect, test } from 'vitest';
import {
  adminIdentity,
  freePorts,
  startTestServer,
  temporaryDirectory,
} from '../../../../test/support/control-plane/running-server.ts';

test('the API, gateway and peer listeners negotiate only AEAD cipher suites', async () => {
  await using directory = await temporaryDirectory();
  const ports = await freePorts(3);
  await using server = await startTestServer({ name: 's1', dataDir: directory.path, ports });
  await server.ready();
  const { caCertificate: ca, certificate: cert, privateKey: key } = await adminIdentity(server.kubeconfigPath);
  const negotiate = (port: number, ciphers: string): Promise<string> =>
    new Promise((resolve) => {
      const options = { host: '127.0.0.1', port, ca, cert, key, ciphers, maxVersion: 'TLSv1.2' } as const;
      const socket = connect({ ...options, ALPNProtocols: ['h2', 'http/1.1'] }, () => {
        resolve(socket.getCipher().name);
        socket.destroy();
      });
      socket.on('error', (error: NodeJS.ErrnoException) => resolve(error.code ?? ''));
    });
  for (const port of ports) {
    expect(await negotiate(port, 'ECDHE-ECDSA-AES128-GCM-SHA256')).toBe('ECDHE-ECDSA-AES128-GCM-SHA256');
    expect(await negotiate(port, 'ALL:!AESGCM:!CHACHA20')).toMatch(/HANDSHAKE_FAILURE/);
  }
});
