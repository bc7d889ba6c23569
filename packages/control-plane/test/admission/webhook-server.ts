import { once } from 'node:events';
import { createServer, type Server } from 'node:https';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { realWorld } from '@berth/world';
import { createCertificateAuthority } from '../../src/pki/certificate-authority.ts';
import { generateKeyPair } from '../../src/pki/x509.ts';

/** The `request` of an AdmissionReview. */
// biome-ignore lint/suspicious/noExplicitAny: tests look into it by path.
export type ReviewRequest = any;

/** Returns the response without its uid. A promise that never resolves makes the webhook hang. */
type Answer = (review: ReviewRequest, path: string) => object | Promise<object>;

/** A real webhook server on a free local HTTPS port, with its own CA. */
export class WebhookServer implements AsyncDisposable {
  readonly asked: ReviewRequest[] = [];
  readonly caBundle: string;
  readonly #server: Server;

  private constructor(server: Server, caBundle: string) {
    this.#server = server;
    this.caBundle = caBundle;
  }

  /** `names` are the subject alternative names of its certificate. */
  static async open(answer: Answer, names: readonly string[] = ['127.0.0.1']): Promise<WebhookServer> {
    const [ca, keys] = await Promise.all([createCertificateAuthority(realWorld), generateKeyPair()]);
    const cert = await ca.issue({ kind: 'server', name: 'webhook' }, keys.publicKey, names);
    const server = createServer({ cert, key: keys.privateKey });
    const opened = new WebhookServer(server, Buffer.from(ca.certificate).toString('base64'));
    server.on('request', async (call, reply) => {
      const { apiVersion, request } = (await json(call)) as {
        readonly apiVersion: string;
        readonly request: ReviewRequest;
      };
      opened.asked.push(request);
      const response = { uid: request.uid, ...(await answer(request, call.url ?? '')) };
      reply.setHeader('content-type', 'application/json');
      reply.end(JSON.stringify({ apiVersion, kind: 'AdmissionReview', response }));
    });
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    return opened;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  /** For `clientConfig`. */
  get client(): object {
    return { url: `https://127.0.0.1:${this.port}/admit`, caBundle: this.caBundle };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.closeAllConnections();
    this.#server.close();
    await once(this.#server, 'close');
  }
}

/** A response that patches the object. */
export function patched(...steps: readonly object[]): object {
  return { allowed: true, patchType: 'JSONPatch', patch: Buffer.from(JSON.stringify(steps)).toString('base64') };
}
