import { createPrivateKey, X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { join } from 'node:path';
import type { World } from '@berth/world';
import type { CertificateAuthority } from './certificate-authority.ts';
import type { Identity } from './identity.ts';
import { readFileIfPresent, setAside, unlessUnreadable, writeSecretFile } from './secret-file.ts';
import { generateKeyPair, keyPairOf } from './x509.ts';

/** What a TLS endpoint needs, PEM. */
export interface TlsMaterial {
  readonly caCertificate: string;
  readonly certificate: string;
  readonly privateKey: string;
}

/** The certificate in use. Endpoints read `current` when they start and follow `onChange`. */
export interface TlsSource {
  readonly current: TlsMaterial;
  onChange(listener: (material: TlsMaterial) => void): Disposable;
}

export interface ServerCertificateOptions {
  readonly world: World;
  readonly directory: string;
  readonly ca: CertificateAuthority;
  readonly identity: Identity;
  readonly alternativeNames: readonly string[];
  /** Called for every successful or failed renewal, and for damaged files that were replaced. */
  report(event: { readonly kind: 'renewed' | 'repaired' | 'failed'; readonly detail: unknown }): void;
}

export function serverKeyPath(directory: string): string {
  return join(directory, 'server.key');
}

export function serverCertificatePath(directory: string): string {
  return join(directory, 'server.crt');
}

// Poll instead of using one long timer: polling survives suspension, clock corrections and the 24-day timer limit.
const renewalCheckMs = 60_000;

/**
 * Opens the server's own certificate, which it signs with the cluster CA. It is renewed after two thirds of its
 * lifetime, or immediately if it no longer matches the CA or the server's names.
 */
export async function openServerCertificate(options: ServerCertificateOptions): Promise<ServerCertificate> {
  const stored = await load(options);
  return new ServerCertificate(options, stored !== undefined && fits(stored, options) ? stored : await issue(options));
}

export class ServerCertificate implements TlsSource, Disposable {
  readonly #options: ServerCertificateOptions;
  readonly #listeners = new Set<(material: TlsMaterial) => void>();
  readonly #checks: Disposable;
  #current: TlsMaterial;
  #renewing = false;

  constructor(options: ServerCertificateOptions, current: TlsMaterial) {
    this.#options = options;
    this.#current = current;
    this.#checks = options.world.timers.every(renewalCheckMs, () => void this.renewIfDue());
  }

  get current(): TlsMaterial {
    return this.#current;
  }

  onChange(listener: (material: TlsMaterial) => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  /** Call when the CA has changed. */
  async follow(): Promise<void> {
    const { ca } = this.#options;
    const isOurs = new X509Certificate(this.#current.certificate).verify(new X509Certificate(ca.certificate).publicKey);
    if (!isOurs) this.#current = await issue(this.#options);
    else this.#current = { ...this.#current, caCertificate: ca.trusted };
    for (const listener of [...this.#listeners]) listener(this.#current);
  }

  /** Never rejects: a failure is reported and retried at the next check. */
  async renewIfDue(): Promise<void> {
    if (this.#renewing || !isRenewalDue(this.#current.certificate, this.#options.world.clock.wallMs())) return;
    this.#renewing = true;
    try {
      this.#current = await issue(this.#options);
      for (const listener of [...this.#listeners]) listener(this.#current);
      this.#options.report({
        kind: 'renewed',
        detail: { notAfter: new X509Certificate(this.#current.certificate).validTo },
      });
    } catch (error) {
      this.#options.report({ kind: 'failed', detail: error });
    } finally {
      this.#renewing = false;
    }
  }

  [Symbol.dispose](): void {
    this.#checks[Symbol.dispose]();
    this.#listeners.clear();
  }
}

/** True after two thirds of the lifetime, and also before `notBefore`, which means that the issuing clock was ahead. */
export function isRenewalDue(certificatePem: string, wallMs: number): boolean {
  const certificate = new X509Certificate(certificatePem);
  const notBefore = certificate.validFromDate.getTime();
  return wallMs < notBefore || wallMs >= notBefore + ((certificate.validToDate.getTime() - notBefore) * 2) / 3;
}

export function isNotYetValid(certificatePem: string, wallMs: number): boolean {
  return wallMs < new X509Certificate(certificatePem).validFromDate.getTime();
}

/**
 * Whether a stored certificate is still usable: signed by this CA, not due for renewal, and valid for all required
 * names.
 */
function fits(material: TlsMaterial, options: ServerCertificateOptions): boolean {
  const certificate = new X509Certificate(material.certificate);
  return (
    certificate.verify(new X509Certificate(options.ca.certificate).publicKey) &&
    !isRenewalDue(material.certificate, options.world.clock.wallMs()) &&
    options.alternativeNames.every((name) => isNamed(certificate, name))
  );
}

function isNamed(certificate: X509Certificate, name: string): boolean {
  // `checkIP` throws for a host name.
  return (isIP(name) === 0 ? certificate.checkHost(name) : certificate.checkIP(name)) !== undefined;
}

async function load(options: ServerCertificateOptions): Promise<TlsMaterial | undefined> {
  const [certificate, privateKey] = await Promise.all([
    readUnlessDamaged(serverCertificatePath(options.directory), (pem) => new X509Certificate(pem), options),
    readUnlessDamaged(serverKeyPath(options.directory), createPrivateKey, options),
  ]);
  if (certificate === undefined || privateKey === undefined) return undefined;
  const matches = new X509Certificate(certificate).checkPrivateKey(createPrivateKey(privateKey));
  return matches ? { caCertificate: options.ca.trusted, certificate, privateKey } : undefined;
}

/** A damaged file is set aside and counts as missing. */
async function readUnlessDamaged(
  path: string,
  parse: (pem: string) => object,
  { report }: ServerCertificateOptions,
): Promise<string | undefined> {
  const text = await readFileIfPresent(path);
  if (text === undefined || unlessUnreadable(() => parse(text)) !== undefined) return text;
  report({ kind: 'repaired', detail: { file: path, keptAs: await setAside(path) } });
  return undefined;
}

/** Reuses the existing key if it is readable, because the cluster has registered it. */
async function issue(options: ServerCertificateOptions): Promise<TlsMaterial> {
  const kept = await readFileIfPresent(serverKeyPath(options.directory));
  const keys = kept === undefined ? await generateKeyPair() : keyPairOf(kept);
  const certificate = await options.ca.issue(options.identity, keys.publicKey, options.alternativeNames);
  // A crash between the two writes leaves a mismatched pair, which `load` detects and which is then reissued.
  if (kept === undefined) await writeSecretFile(serverKeyPath(options.directory), keys.privateKey);
  await writeSecretFile(serverCertificatePath(options.directory), certificate);
  return { caCertificate: options.ca.trusted, certificate, privateKey: keys.privateKey };
}
