import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { eventually, freePort, temporaryDirectory } from '@berth/testing';
import { realWorld } from '@berth/world';
import { createCaCertificate, generateKeyPair, issueCertificate } from '../../packages/control-plane/src/pki/x509.ts';
import { RunningCommand, run } from '../system/support/command.ts';

export interface Registry extends AsyncDisposable {
  /** `address:port` */
  readonly host: string;
  readonly ca: string;
  /** What `docker login` writes to `config.json` for the only valid token. */
  login(): string;
  expireToken(): void;
  /** Publishes an image of this machine's engine as `name`. */
  push(image: string, name: string): Promise<void>;
}

/** A private registry: the distribution's program, behind HTTPS and a token that can expire. */
export async function startRegistry(address: string): Promise<Registry> {
  await using stack = new AsyncDisposableStack();
  const { path } = stack.use(await temporaryDirectory('registry'));
  const local = `127.0.0.1:${await freePort()}`;
  const config = {
    version: 0.1,
    log: { level: 'error', accesslog: { disabled: true } },
    storage: { filesystem: { rootdirectory: join(path, 'images') } },
    http: { addr: local },
  };
  writeFileSync(join(path, 'config.json'), JSON.stringify(config));
  stack.use(new RunningCommand('docker-registry', ['serve', join(path, 'config.json')]));
  await eventually(async () => await (await fetch(`http://${local}/v2/`)).text());

  let tokenNumber = 1;
  const auth = (): string => btoa(`team:token-${tokenNumber}`);
  const { ca, ...tls } = await certificateFor(address);
  const server = createServer(tls, ({ headers, method, url }, response) => {
    if (headers.authorization === `Basic ${auth()}`) {
      request(`http://${local}${url}`, { headers, method }, (answer) =>
        pipeline(answer, response.writeHead(answer.statusCode ?? 502, answer.headers), () => undefined),
      )
        .on('error', () => response.destroy())
        .end();
      return;
    }
    response.writeHead(401, { 'www-authenticate': 'Basic realm="registry"', 'content-type': 'application/json' });
    response.end(JSON.stringify({ errors: [{ code: 'UNAUTHORIZED', message: 'authentication required' }] }));
  });
  await once(server.listen(0, address), 'listening');
  stack.defer(() => server.close().closeAllConnections());
  const host = `${address}:${(server.address() as AddressInfo).port}`;
  const resources = stack.move();
  return {
    host,
    ca,
    login: () => JSON.stringify({ auths: { [host]: { auth: auth() } } }),
    expireToken: () => void tokenNumber++,
    push: async (image, name) => {
      const script = 'docker tag "$0" "$1"; trap \'docker rmi "$1"\' EXIT; docker push "$1"';
      await run('sh', ['-ec', script, image, `${local}/${name}`]);
    },
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}

async function certificateFor(address: string): Promise<Readonly<Record<'ca' | 'cert' | 'key', string>>> {
  const [caKeys, keys] = [await generateKeyPair(), await generateKeyPair()];
  const lifetimeMs = 86_400_000;
  const ca = await createCaCertificate(realWorld, caKeys, { commonName: 'registry-ca', lifetimeMs });
  const cert = await issueCertificate(realWorld, { ...caKeys, certificate: ca }, keys.publicKey, {
    ...{ commonName: 'registry', lifetimeMs, organizations: [] },
    ...{ usages: ['serverAuth'], alternativeNames: [address] },
  });
  return { ca, cert, key: keys.privateKey };
}
