import { createPrivateKey, X509Certificate } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { World } from '@berth/world';
import { type CertificateAuthority, certificateAuthority } from './certificate-authority.ts';
import { readFileIfPresent, unlessUnreadable, writeSecretFile } from './secret-file.ts';
import type { Issuer } from './x509.ts';

/**
 * The phases of a CA rotation:
 * - `spreading`: the new CA is distributed to all servers. It signs nothing yet.
 * - `overlapping`: nodes and administrators get certificates from the new CA. Serving certificates are still from the
 *   old CA, which all clients trust.
 * - `ending`: serving certificates are from the new CA.
 * - `ended`: only the new CA is trusted.
 */
export type RotationPhase = 'spreading' | 'overlapping' | 'ending' | 'ended';

const openPhases = ['spreading', 'overlapping', 'ending'] as const;

type Listener = () => Promise<void> | void;

/**
 * The CAs that this server trusts and signs with: one, or two during a rotation. They are stored in the data directory.
 */
export class ClusterTrust {
  readonly #world: World;
  readonly #directory: string;
  readonly #listeners = new Set<Listener>();
  /** The CAs against which a certificate was verified. Every open stream is checked again whenever a node joins. */
  readonly #verified = new WeakMap<Buffer, string>();
  #present: Issuer;
  #next: Issuer | undefined;
  #phase: Exclude<RotationPhase, 'ended'> | undefined;

  private constructor(world: World, directory: string, present: Issuer) {
    this.#world = world;
    this.#directory = directory;
    this.#present = present;
  }

  /** The directory holds `ca.crt` and `ca.key`, which are `present`, and the files of an unfinished rotation. */
  static async open(world: World, directory: string, present: Issuer): Promise<ClusterTrust> {
    const trust = new ClusterTrust(world, directory, present);
    trust.#next = await readIssuer(join(directory, 'next-ca.crt'), join(directory, 'next-ca.key'));
    if (trust.#next === undefined) return trust;
    const phase = await readFileIfPresent(join(directory, 'rotation'));
    if (phase === 'ended') await trust.#finish(trust.#next);
    else trust.#phase = openPhases.find((known) => known === phase);
    return trust;
  }

  /** Signs the certificates of nodes and administrators. */
  get issuer(): CertificateAuthority {
    return this.#ca(this.#phase === 'overlapping' || this.#phase === 'ending');
  }

  /** Signs the certificates of servers. Join tokens pin it. */
  get servingCa(): CertificateAuthority {
    return this.#ca(this.#phase === 'ending');
  }

  /** All trusted CAs with their keys. The first one signs client certificates. */
  get authorities(): readonly Issuer[] {
    if (this.#phase === undefined || this.#next === undefined) return [this.#present];
    return this.#phase === 'spreading' ? [this.#present, this.#next] : [this.#next, this.#present];
  }

  /** The new CA during a rotation, otherwise undefined. */
  get next(): CertificateAuthority | undefined {
    return this.#next === undefined ? undefined : certificateAuthority(this.#world, this.#next);
  }

  get phase(): RotationPhase | undefined {
    return this.#phase;
  }

  /** The PEM bundle of all trusted CAs. The first one signs. */
  get trusted(): string {
    const [first, ...others] = this.authorities.map(({ certificate }) => certificate);
    if (first === undefined || others.length === 0) return first ?? '';
    return [first, ...others].map((pem) => `${pem.trimEnd()}\n`).join('');
  }

  /** Whether a certificate (DER or PEM) was signed by a trusted CA. */
  trusts(certificate: Buffer | string): boolean {
    const { trusted } = this;
    if (typeof certificate === 'string') return isSignedBy(certificate, trusted);
    if (this.#verified.get(certificate) === trusted) return true;
    if (!isSignedBy(certificate, trusted)) return false;
    this.#verified.set(certificate, trusted);
    return true;
  }

  /** Listeners are awaited before the server reports that it has reached a phase. */
  onChange(listener: Listener): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  /** Stores a candidate for the new CA. It is not trusted yet. */
  async learn(next: Issuer): Promise<void> {
    await writeSecretFile(this.#path('rotation'), '');
    await writeSecretFile(this.#path('next-ca.key'), next.privateKey);
    await writeSecretFile(this.#path('next-ca.crt'), next.certificate);
    this.#next = next;
    this.#phase = undefined;
  }

  async enter(phase: RotationPhase): Promise<void> {
    const next = this.#next;
    if (next === undefined) throw new Error(`cannot enter the CA rotation phase ${phase}: this server has no new CA`);
    await writeSecretFile(this.#path('rotation'), phase);
    if (phase === 'ended') await this.#finish(next);
    else this.#phase = phase;
    await Promise.all([...this.#listeners].map((listener) => listener()));
  }

  /** Repeated from the start after a crash, because the `rotation` file is removed last. */
  async #finish(next: Issuer): Promise<void> {
    await writeSecretFile(this.#path('ca.key'), next.privateKey);
    await writeSecretFile(this.#path('ca.crt'), next.certificate);
    for (const name of ['next-ca.key', 'next-ca.crt', 'rotation']) await rm(this.#path(name), { force: true });
    this.#present = next;
    this.#next = undefined;
    this.#phase = undefined;
  }

  #ca(isNext: boolean): CertificateAuthority {
    const issuer = isNext && this.#next !== undefined ? this.#next : this.#present;
    return { ...certificateAuthority(this.#world, issuer), trusted: this.trusted };
  }

  #path(name: string): string {
    return join(this.#directory, name);
  }
}

/**
 * Reads the certificate and key of a CA. Resolves to undefined if a file is missing, and throws an error that names a
 * damaged file.
 */
export async function readIssuer(certificatePath: string, keyPath: string): Promise<Issuer | undefined> {
  const [certificate, privateKey] = await Promise.all([certificatePath, keyPath].map(readFileIfPresent));
  if (certificate === undefined || privateKey === undefined) return undefined;
  const advice = 'copy it from another server of the cluster, or from a backup';
  if (unlessUnreadable(() => new X509Certificate(certificate)) === undefined)
    throw new Error(`${certificatePath} is damaged and contains no certificate: ${advice}`);
  if (unlessUnreadable(() => createPrivateKey(privateKey)) === undefined)
    throw new Error(`${keyPath} is damaged and contains no private key: ${advice}`);
  return { certificate, privateKey };
}

/** `authorities`: one or several certificates, PEM. */
export function isSignedBy(certificate: Buffer | string, authorities: string): boolean {
  const signed = new X509Certificate(certificate);
  return certificatesIn(authorities).some((pem) => signed.verify(new X509Certificate(pem).publicKey));
}

function certificatesIn(text: string): readonly string[] {
  return text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
}
