import type { X509Certificate } from 'node:crypto';
import type { Secret } from '@berth/api';
import {
  type CertificateRequest,
  parsedKeyPair,
  servedCertificates,
  servedSecret,
  untilRoutesCompiled,
} from '@berth/controllers';
import type { ObjectCache } from '@berth/registry';
import { readKeyPair } from '@berth/world';
import { Gauge, type Registry } from 'prom-client';

/** On a Secret: the ACME directory that issued its certificate. */
export const directoryAnnotation = 'berth.dev/acme-directory';

/** The leaf certificate of a Secret. Undefined if it is missing, or if the proxy cannot serve it. */
export function certificateIn(secret: Secret | undefined): X509Certificate | undefined {
  const pair = secret && parsedKeyPair(secret, { readKeyPair });
  return typeof pair === 'object' ? (pair.leaf as X509Certificate) : undefined;
}

/**
 * When a Secret needs a new certificate: after two thirds of the lifetime of its present one. The result is 0 if that
 * lacks a host or came from another directory.
 */
export function renewalMs(secret: Secret | undefined, hosts: readonly string[], directory: string): number {
  const certificate = certificateIn(secret);
  const issuer = secret?.metadata.annotations?.[directoryAnnotation] ?? directory;
  if (certificate === undefined || issuer !== directory) return 0;
  if (hosts.some((host) => certificate.checkHost(host, { subject: 'never' }) === undefined)) return 0;
  const [fromMs, toMs] = [certificate.validFromDate.getTime(), certificate.validToDate.getTime()];
  return fromMs + ((toMs - fromMs) * 2) / 3;
}

/**
 * What to order when the wildcards of a request cannot be validated. A wildcard of the present certificate stays if that
 * is valid until `keptUntilMs`, so that a temporary failure does not take it away. Empty if nothing can be left out.
 */
export function fallbackHosts(
  { coveredHosts = [], hosts }: Pick<CertificateRequest, 'coveredHosts' | 'hosts'>,
  secret: Secret | undefined,
  keptUntilMs: number,
): readonly string[] {
  const certificate = certificateIn(secret);
  const isLasting = certificate !== undefined && certificate.validToDate.getTime() > keptUntilMs;
  const kept = new Set(
    hosts.filter((host) => !host.startsWith('*') || (isLasting && certificate.checkHost(host, { subject: 'never' }))),
  );
  if (kept.size === hosts.length) return [];
  return [...kept, ...coveredHosts.filter((host) => !kept.has(host.replace(/^[^.]+/, '*')))].sort();
}

/** Covers the certificates that users provide, too. */
export function certificateMetrics(registry: Registry, cache: Pick<ObjectCache, 'of'>): void {
  new Gauge({
    name: 'berth_ingress_certificate_expiry_timestamp_seconds',
    help: 'When a certificate of an Ingress or Gateway expires, in Unix time.',
    labelNames: ['namespace', 'secret'],
    registers: [registry],
    async collect() {
      await untilRoutesCompiled(cache);
      this.reset();
      for (const key of servedCertificates(cache)) {
        const [namespace = '', secret = ''] = key.split('/');
        const expiry = certificateIn(servedSecret(cache, key))?.validToDate;
        if (expiry !== undefined) this.set({ namespace, secret }, expiry.getTime() / 1_000);
      }
    },
  });
}
