import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { realWorld } from '@berth/world';
import { createApiAuthenticator } from '../../src/authn/authentication.ts';
import { createCertificateAuthority } from '../../src/pki/certificate-authority.ts';
import type { Identity } from '../../src/pki/identity.ts';
import { printKubeconfig } from '../../src/pki/kubeconfig.ts';
import { generateKeyPair } from '../../src/pki/x509.ts';
import type { ApiServerOptions, TlsOptions } from '../../src/rest/server-options.ts';
import { noRecords, noTokens, trustAll } from '../security/no-records.ts';
import { openServer, type ServerFixture } from './server-fixture.ts';

export interface TlsServer extends AsyncDisposable {
  readonly server: ServerFixture;
  readonly address: { readonly host: string; readonly port: number };
  /** Created for this test and removed afterwards. */
  readonly directory: string;
  readonly kubeconfig: string;
  readonly ca: string;
  readonly admin: ClientCertificate;
  /** Another client of the same cluster. */
  issue(identity: Identity): Promise<ClientCertificate>;
}

interface ClientCertificate {
  readonly cert: string;
  readonly key: string;
}

/** A realistic server: TLS on a free loopback port, client certificates, and a kubeconfig in its own directory. */
export async function openTlsServer(
  options: Partial<ApiServerOptions> = {},
  tlsOptions: Partial<TlsOptions> = {},
): Promise<TlsServer> {
  const ca = await createCertificateAuthority(realWorld);
  const issue = async (identity: Identity, names: readonly string[] = []): Promise<ClientCertificate> => {
    const keys = await generateKeyPair();
    return { cert: await ca.issue(identity, keys.publicKey, names), key: keys.privateKey };
  };
  const own = await issue({ kind: 'server', name: 'server-1' }, ['localhost', '127.0.0.1']);
  const admin = await issue({ kind: 'admin', name: 'berth-admin' });
  const authenticator = createApiAuthenticator({
    identityCache: noRecords,
    trust: trustAll,
    reviewToken: noTokens,
    clock: realWorld.clock,
  });
  const server = await openServer({
    world: realWorld,
    authenticate: async (credentials) =>
      (await authenticator.authenticate(credentials)) ??
      (credentials.authorization === 'Bearer admin' ? { user: 'test', groups: ['system:masters'] } : undefined),
    authorize: async ({ groups }) => ({ allowed: groups.includes('system:masters') }),
    tls: { ...own, ca: ca.certificate, ...tlsOptions },
    ...options,
  });
  const address = await server.listen('127.0.0.1', 0);
  const directory = await mkdtemp(join(tmpdir(), 'berth-http-'));
  const kubeconfig = join(directory, 'kubeconfig');
  await writeFile(
    kubeconfig,
    printKubeconfig({
      server: `https://127.0.0.1:${address.port}`,
      clusterName: 'test',
      userName: 'berth-admin',
      caCertificate: ca.certificate,
      clientCertificate: admin.cert,
      clientKey: admin.key,
    }),
    { mode: 0o600 },
  );
  return {
    server,
    address,
    directory,
    kubeconfig,
    ca: ca.certificate,
    admin,
    issue,
    async [Symbol.asyncDispose]() {
      await server[Symbol.asyncDispose]();
      authenticator[Symbol.dispose]();
      await rm(directory, { recursive: true, force: true });
    },
  };
}
