import { once } from 'node:events';
import { createServer, type Server } from 'node:https';
import type { AddressInfo } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { realWorld } from '@berth/world';
import type { CertificateAuthority } from '../../src/pki/certificate-authority.ts';
import { createCertificateAuthority } from '../../src/pki/certificate-authority.ts';
import { generateKeyPair } from '../../src/pki/x509.ts';

export const group = 'flunders.example.com';
const flunder = {
  name: 'flunders',
  singularName: 'flunder',
  namespaced: true,
  kind: 'Flunder',
  verbs: ['get', 'list', 'watch'],
};
const status = { name: 'flunders/status', singularName: '', namespaced: true, kind: 'Flunder', verbs: ['get'] };

/** A typical extension API server. It accepts requests only from its cluster's front proxy and echoes them. */
export class ExtensionServer implements AsyncDisposable {
  readonly caBundle: string;
  readonly #server: Server;

  private constructor(server: Server, caBundle: string) {
    this.#server = server;
    this.caBundle = caBundle;
  }

  static async open(cluster: CertificateAuthority, serviceName: string): Promise<ExtensionServer> {
    const [own, keys] = await Promise.all([createCertificateAuthority(realWorld), generateKeyPair()]);
    const cert = await own.issue({ kind: 'server', name: 'extension' }, keys.publicKey, [serviceName]);
    const options = { cert, key: keys.privateKey, ca: cluster.certificate, requestCert: true };
    const server = createServer(options, async (asked, answer) => {
      const { url = '' } = asked;
      const respond = (body: object): unknown =>
        answer.setHeader('content-type', 'application/json').end(JSON.stringify(body));
      if (url === `/apis/${group}/v1`)
        return respond({ kind: 'APIResourceList', groupVersion: `${group}/v1`, resources: [flunder, status] });
      if (url === `/apis/${group}/v2`) return respond({ kind: 'APIResourceList', resources: null });
      if (url === `/apis/${group}/v3`)
        return respond({ resources: [null, { namespaced: true }, { ...flunder, verbs: null }] });
      if (url === '/openapi/v3')
        return respond({
          paths: { [`apis/${group}/v1`]: { serverRelativeURL: `/openapi/v3/apis/${group}/v1?hash=AB` } },
        });
      const { CN } = (asked.socket as TLSSocket).getPeerCertificate().subject;
      const { authorization, 'impersonate-user': impersonateUser } = asked.headers;
      const remoteHeaders = Object.fromEntries(
        Object.entries(asked.headers).filter(([name]) => name.startsWith('x-remote-')),
      );
      const body = Buffer.concat(await asked.toArray()).toString();
      const event = { by: CN, method: asked.method, url, body, remoteHeaders, authorization, impersonateUser };
      if (!url.includes('watch=true')) return respond(event);
      if (url.includes('resourceVersion=')) return answer.flushHeaders();
      answer.write(`${JSON.stringify({ type: 'ADDED', object: event })}\n`);
    });
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    return new ExtensionServer(server, Buffer.from(own.certificate).toString('base64'));
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.closeAllConnections();
    this.#server.close();
    await once(this.#server, 'close');
  }
}
