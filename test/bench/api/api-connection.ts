import { readFileSync } from 'node:fs';
import { Agent, request } from 'node:https';
import { decodeYamlText, readYaml } from '@berth/api/basics';

interface Sent {
  readonly body?: object;
  readonly type?: string;
  readonly accept?: string;
}

interface Kubeconfig {
  readonly clusters: readonly [
    {
      readonly cluster: { readonly server: string; readonly 'insecure-skip-tls-verify'?: boolean } & Readonly<
        Partial<Record<'certificate-authority' | 'certificate-authority-data', string>>
      >;
    },
  ];
  readonly users: readonly [
    {
      readonly user: Readonly<
        Partial<Record<`client-${'certificate' | 'key'}` | `client-${'certificate' | 'key'}-data`, string>>
      >;
    },
  ];
}

/** Requests to one server, as the administrator of a kubeconfig. */
export class ApiConnection implements Disposable {
  readonly #agent: Agent;
  readonly #server: URL;

  constructor(kubeconfigPath: string) {
    const [document] = readYaml(decodeYamlText(readFileSync(kubeconfigPath)), { depth: 100, entries: 1_000 }, 'text');
    if (document === undefined) throw new Error(`${kubeconfigPath} is empty`);
    const { clusters, users } = document.value as Kubeconfig;
    const [{ cluster }] = clusters;
    const [{ user }] = users;
    const held = (data: string | undefined, path: string | undefined): Buffer | undefined =>
      data !== undefined ? Buffer.from(data, 'base64') : path === undefined ? undefined : readFileSync(path);
    this.#server = new URL(cluster.server);
    this.#agent = new Agent({
      keepAlive: true,
      ca: held(cluster['certificate-authority-data'], cluster['certificate-authority']),
      cert: held(user['client-certificate-data'], user['client-certificate']),
      key: held(user['client-key-data'], user['client-key']),
      rejectUnauthorized: cluster['insecure-skip-tls-verify'] !== true,
    });
  }

  /** Returns the response body as text. Rejects for any status code except 2xx. */
  async send(method: string, path: string, sent: Sent = {}): Promise<string> {
    const parts: Buffer[] = [];
    const code = await this.#follow(method, path, sent, (part) => parts.push(part));
    const text = Buffer.concat(parts).toString();
    if (code >= 300) throw new Error(`${method} ${path}: ${code} ${text.slice(0, 300)}`);
    return text;
  }

  /** Counts the events of a watch until the connection is closed. */
  watch(path: string, onEvents: (count: number) => void): void {
    const count = (part: Buffer): void => onEvents(part.reduce((lines, byte) => lines + (byte === 10 ? 1 : 0), 0));
    // The watch fails when the connection is closed.
    this.#follow('GET', path, {}, count).catch(() => undefined);
  }

  #follow(
    method: string,
    path: string,
    { accept = 'application/json', body, type = 'application/json' }: Sent,
    onPart: (part: Buffer) => void,
  ): Promise<number> {
    const { promise, reject, resolve } = Promise.withResolvers<number>();
    const text = body === undefined ? undefined : JSON.stringify(body);
    const headers = text === undefined ? { accept } : { accept, 'content-type': type };
    const { hostname, port } = this.#server;
    const call = request({ agent: this.#agent, hostname, port, method, path, headers }, (answer) => {
      answer.on('data', onPart).on('error', reject);
      answer.on('end', () => resolve(answer.statusCode ?? 0));
    });
    call.on('error', reject).end(text);
    return promise;
  }

  [Symbol.dispose](): void {
    this.#agent.destroy();
  }
}
