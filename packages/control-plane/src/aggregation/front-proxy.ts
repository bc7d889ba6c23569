import type { OutgoingHttpHeaders } from 'node:http';
import { frontProxyName } from '@berth/api';
import type { Requester } from '@berth/registry';
import type { World } from '@berth/world';
import { toHeaderValue } from '../http/header-text.ts';
import type { CertificateAuthority } from '../pki/certificate-authority.ts';
import { generateKeyPair, issueCertificate } from '../pki/x509.ts';

/** PEM. */
export interface ClientCertificate {
  readonly cert: string;
  readonly key: string;
}

const lifetimeMs = 24 * 3_600_000;

/**
 * Issues the client certificate with which extension API servers verify the `X-Remote-*` headers. It is valid for a
 * day, kept in memory and renewed before it expires.
 */
export class FrontProxy {
  readonly #ca: () => CertificateAuthority;
  readonly #world: World;
  #made: { readonly by: string; readonly atMs: number; readonly certificate: Promise<ClientCertificate> } | undefined;

  constructor(ca: () => CertificateAuthority, world: World) {
    this.#ca = ca;
    this.#world = world;
  }

  certificate(): Promise<ClientCertificate> {
    const ca = this.#ca();
    const nowMs = this.#world.clock.wallMs();
    if (this.#made?.by !== ca.hash || nowMs > this.#made.atMs + lifetimeMs / 2)
      this.#made = { by: ca.hash, atMs: nowMs, certificate: this.#make(ca) };
    return this.#made.certificate;
  }

  async #make(ca: CertificateAuthority): Promise<ClientCertificate> {
    const keys = await generateKeyPair();
    const cert = await issueCertificate(this.#world, ca, keys.publicKey, {
      organizations: [],
      commonName: frontProxyName,
      usages: ['clientAuth'],
      alternativeNames: [],
      lifetimeMs,
    });
    return { cert, key: keys.privateKey };
  }
}

const identityHeaders = /^(x-remote-|impersonate-)/;

/** Replaces the client's identity and impersonation headers with those of the authenticated requester. */
export function withRequesterHeaders<T extends OutgoingHttpHeaders>(
  headers: T,
  requester: Requester,
): OutgoingHttpHeaders {
  const { extra = {}, groups, uid, user } = requester;
  const others = Object.entries(headers).filter(([name]) => !identityHeaders.test(name.toLowerCase()));
  return {
    ...Object.fromEntries(others),
    'x-remote-user': toHeaderValue(user),
    'x-remote-group': groups.map(toHeaderValue),
    ...(uid === undefined ? {} : { 'x-remote-uid': toHeaderValue(uid) }),
    ...Object.fromEntries(
      Object.entries(extra).map(([key, values]) => [
        `x-remote-extra-${encodeURIComponent(key)}`,
        values.map(toHeaderValue),
      ]),
    ),
  };
}
