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
  readonly folder: string;
  readonly authority: CertificateAuthority;
  readonly identity: Identity;
  readonly alternativeNames: readonly string[];
  /** Told of every renewal, and of every one that failed, and of damaged files that were replaced. */
  report(event: { readonly kind: 'renewed' | 'repaired' | 'failed'; readonly detail: unknown }): void;
}

export function serverKeyPath(folder: string): string {
  return join(folder, 'server.key');
}

export function serverCertificatePath(folder: string): string {
  return join(folder, 'server.crt');
}

// Frequent looks instead of one long timer: they survive a suspended machine, a clock set right, and timers' limit of 24 days.
const renewalCheckMs = 60_000;

/**
 * A server's own certificate, signed by the authority whose key every server holds, and replaced at two thirds of its
 * life, or at once when it does not fit any more.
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

  /** To be called when the authority has changed. */
  async follow(): Promise<void> {
    const { authority } = this.#options;
    const isOurs = new X509Certificate(this.#current.certificate).verify(
      new X509Certificate(authority.certificate).publicKey,
    );
    if (!isOurs) this.#current = await issue(this.#options);
    else this.#current = { ...this.#current, caCertificate: authority.trusted };
    for (const listener of [...this.#listeners]) listener(this.#current);
  }

  /** Never rejects: a failure is reported and tried again at the next look. */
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

/** After two thirds of a certificate's life, and before its beginning: it was then issued by a clock that was ahead. */
export function isRenewalDue(certificatePem: string, wallMs: number): boolean {
  const certificate = new X509Certificate(certificatePem);
  const notBefore = certificate.validFromDate.getTime();
  return wallMs < notBefore || wallMs >= notBefore + ((certificate.validToDate.getTime() - notBefore) * 2) / 3;
}

export function isNotYetValid(certificatePem: string, wallMs: number): boolean {
  return wallMs < new X509Certificate(certificatePem).validFromDate.getTime();
}

/** Whether a certificate found on disk can go on: of this authority, not due, and good for all names wanted now. */
function fits(material: TlsMaterial, options: ServerCertificateOptions): boolean {
  const certificate = new X509Certificate(material.certificate);
  return (
    certificate.verify(new X509Certificate(options.authority.certificate).publicKey) &&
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
    readUnlessDamaged(serverCertificatePath(options.folder), (pem) => new X509Certificate(pem), options),
    readUnlessDamaged(serverKeyPath(options.folder), createPrivateKey, options),
  ]);
  if (certificate === undefined || privateKey === undefined) return undefined;
  const matches = new X509Certificate(certificate).checkPrivateKey(createPrivateKey(privateKey));
  return matches ? { caCertificate: options.authority.trusted, certificate, privateKey } : undefined;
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

/** The key stays for as long as it can be read: the cluster has it on record. */
async function issue(options: ServerCertificateOptions): Promise<TlsMaterial> {
  const kept = await readFileIfPresent(serverKeyPath(options.folder));
  const keys = kept === undefined ? await generateKeyPair() : keyPairOf(kept);
  const certificate = await options.authority.issue(options.identity, keys.publicKey, options.alternativeNames);
  // A crash between the two files leaves a pair that does not match; `load` notices and a new one is made.
  if (kept === undefined) await writeSecretFile(serverKeyPath(options.folder), keys.privateKey);
  await writeSecretFile(serverCertificatePath(options.folder), certificate);
  return { caCertificate: options.authority.trusted, certificate, privateKey: keys.privateKey };
}
