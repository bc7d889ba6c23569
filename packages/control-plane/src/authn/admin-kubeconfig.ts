import { X509Certificate } from 'node:crypto';
import { join } from 'node:path';
import { readYaml } from '@berth/api/basics';
import { WorkStatus, type World } from '@berth/world';
import type { CertificateAuthority } from '../pki/certificate-authority.ts';
import { adminIdentity, type Identity, identityOf, requesterOf } from '../pki/identity.ts';
import { printKubeconfig } from '../pki/kubeconfig.ts';
import { readFileIfPresent, writeSecretFile } from '../pki/secret-file.ts';
import { isRenewalDue } from '../pki/server-certificate.ts';
import { certifiedKeyHash, generateKeyPair, keyPairOf } from '../pki/x509.ts';
import type { IdentityCache } from './identity-cache.ts';
import { serversOwnAdmin } from './identity-records.ts';
import { type IdentityRegistrar, untilWritten } from './identity-registrar.ts';

export interface AdminKubeconfigOptions {
  readonly world: World;
  readonly dataDir: string;
  readonly ca: CertificateAuthority;
  readonly identityCache: Pick<IdentityCache, 'validity' | 'onChange'>;
  readonly registrar: Pick<IdentityRegistrar, 'enter' | 'extend'>;
  readonly serverName: string;
  /** `https://host:port` of this server. */
  readonly server: string;
}

export interface AdminKubeconfig extends AsyncDisposable {
  readonly path: string;
  /** Resolves when the file matches the currently trusted CAs. */
  follow(): Promise<void>;
  /** Whether this server accepts the file. A new key is rejected until it is registered. */
  isAccepted(): boolean;
}

const checkIntervalMs = 3_600_000;

/**
 * Maintains an admin kubeconfig in the data directory, readable only by its owner, and checks it every hour. It is
 * rewritten when the certificate is past two thirds of its lifetime or the server address changes, and immediately when
 * it is revoked.
 */
export async function manageAdminKubeconfig(
  options: AdminKubeconfigOptions,
  report: (error: unknown) => void,
): Promise<AdminKubeconfig> {
  const kept = new ManagedKubeconfig(options, report);
  await kept.renewIfDue();
  kept.begin();
  return kept;
}

export function adminKubeconfigPath(dataDir: string): string {
  return join(dataDir, 'admin.kubeconfig');
}

/** The parsed contents of the admin kubeconfig. */
interface Contents {
  readonly server: string;
  readonly trusted: string;
  readonly identity: Identity | undefined;
  readonly certificate: string;
  readonly privateKey: string;
}

class ManagedKubeconfig implements AdminKubeconfig {
  readonly path: string;
  readonly #options: AdminKubeconfigOptions;
  readonly #report: (error: unknown) => void;
  readonly #closing = new AbortController();
  readonly #following = new DisposableStack();
  readonly #status: WorkStatus;
  #present: Contents | undefined;
  #working: Promise<void> = Promise.resolve();

  constructor(options: AdminKubeconfigOptions, report: (error: unknown) => void) {
    this.path = adminKubeconfigPath(options.dataDir);
    this.#options = options;
    this.#status = new WorkStatus('adminKubeconfig', { world: options.world });
    this.#report = (error) => {
      this.#status.failed(error);
      report(error);
    };
  }

  begin(): void {
    const { identityCache, world } = this.#options;
    this.#following.use(world.timers.every(checkIntervalMs, () => this.#check()));
    this.#following.use(
      identityCache.onChange(() => {
        if (this.#present !== undefined && !this.#isValid(this.#present)) this.#check();
      }),
    );
    this.#then(() => this.#record());
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closing.abort(new Error('the server is shutting down'));
    this.#following[Symbol.dispose]();
    await this.#working;
  }

  async renewIfDue(): Promise<void> {
    const { ca, server, serverName } = this.#options;
    const present = contentsOf(await readFileIfPresent(this.path));
    if (present?.identity?.name === adminIdentity.name) this.#then(() => this.#recordFormer(present));
    const own = present !== undefined && this.#isOwn(present) ? present : undefined;
    if (own !== undefined && own.server === server && this.#isFresh(own)) {
      this.#present = own;
      return;
    }
    // Reuse the registered key while it is valid, so that the new file works immediately, even without a quorum.
    const keys = own === undefined ? await generateKeyPair() : keyPairOf(own.privateKey);
    const identity = serversOwnAdmin(serverName);
    const certificate = await ca.issue(identity, keys.publicKey);
    const kubeconfig = printKubeconfig({
      server,
      clusterName: 'berth',
      userName: adminIdentity.name,
      caCertificate: ca.trusted,
      clientCertificate: certificate,
      clientKey: keys.privateKey,
    });
    await writeSecretFile(this.path, kubeconfig);
    this.#present = { server, identity, trusted: ca.trusted, certificate, privateKey: keys.privateKey };
  }

  follow(): Promise<void> {
    this.#check();
    return this.#working;
  }

  isAccepted(): boolean {
    const present = this.#present;
    if (present?.identity === undefined) return false;
    return (
      this.#options.identityCache.validity(present.identity, certifiedKeyHash(present.certificate)).kind === 'valid'
    );
  }

  #check(): void {
    this.#then(async () => {
      await this.renewIfDue();
      await this.#record();
      this.#status.succeeded();
    });
  }

  #then(work: () => Promise<void>): void {
    this.#working = this.#working.then(async () => {
      if (!this.#closing.signal.aborted) await work().catch(this.#report);
    });
  }

  /** Registers the key as soon as there is a quorum. */
  async #record(): Promise<void> {
    const present = this.#present;
    if (present === undefined) return;
    const endsMs = new X509Certificate(present.certificate).validToDate.getTime();
    const identity = serversOwnAdmin(this.#options.serverName);
    await this.#persist(() => this.#options.registrar.enter(identity, certifiedKeyHash(present.certificate), endsMs));
  }

  /**
   * Earlier versions used one name for the kubeconfigs of all servers. Registering the key keeps copies valid until
   * they expire, and revocable.
   */
  async #recordFormer({ certificate }: Contents): Promise<void> {
    const key = certifiedKeyHash(certificate);
    await this.#persist(() => this.#options.registrar.extend(adminIdentity, key, key));
  }

  #persist(write: () => Promise<unknown>): Promise<void> {
    return untilWritten(this.#options.world, this.#closing.signal, write);
  }

  #isOwn(contents: Contents): boolean {
    return contents.identity?.name === serversOwnAdmin(this.#options.serverName).name && this.#isValid(contents);
  }

  #isValid({ certificate, identity }: Contents): boolean {
    if (identity === undefined) return false;
    const validity = this.#options.identityCache.validity(identity, certifiedKeyHash(certificate));
    // An unregistered key is about to be registered.
    return validity.kind === 'valid' || !validity.isRevoked;
  }

  #isFresh({ certificate, trusted }: Contents): boolean {
    const { ca, world } = this.#options;
    return (
      trusted === ca.trusted &&
      new X509Certificate(certificate).verify(new X509Certificate(ca.certificate).publicKey) &&
      !isRenewalDue(certificate, world.clock.wallMs())
    );
  }
}

interface Kubeconfig {
  readonly clusters: readonly {
    readonly cluster: { readonly server: string; readonly 'certificate-authority-data': string };
  }[];
  readonly users: readonly {
    readonly user: { readonly 'client-certificate-data': string; readonly 'client-key-data': string };
  }[];
}

/** Returns undefined if the file is damaged or was not written by Berth, so that it is replaced. */
function contentsOf(text: string | undefined): Contents | undefined {
  if (text === undefined) return undefined;
  try {
    const [document] = readYaml(text, { depth: 10, entries: 1_000 }, 'text');
    if (document === undefined) return undefined;
    const { clusters, users } = document.value as Kubeconfig;
    const user = users[0]?.user;
    const certificate = decoded(user?.['client-certificate-data']);
    const privateKey = keyPairOf(decoded(user?.['client-key-data'])).privateKey;
    const requester = requesterOf(new X509Certificate(certificate).toLegacyObject());
    const identity = requester === undefined ? undefined : identityOf(requester);
    const { 'certificate-authority-data': trusted, server = '' } = clusters[0]?.cluster ?? {};
    return { server, trusted: decoded(trusted), identity, certificate, privateKey };
  } catch {
    return undefined;
  }
}

function decoded(base64 = ''): string {
  return Buffer.from(base64, 'base64').toString();
}
