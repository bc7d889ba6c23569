import { createHash } from 'node:crypto';
import type { Secret } from '@berth/api';
import type { Clock } from '@berth/world';
import { renewalIdOf } from '../pki/x509.ts';
import type { AcmeClient } from './acme-client.ts';
import { certificateIn, directoryAnnotation } from './certificate-secrets.ts';

const hourMs = 3_600_000;
/** The time between two questions about one certificate. The authority chooses it within these bounds. */
const intervalMs = { shortest: hourMs, usual: 6 * hourMs, longest: 24 * hourMs };
const ids = new WeakMap<Secret, string | undefined>();

/** The identifier of a Secret's certificate, if Berth ordered it from this directory. */
export function issuedIdOf(secret: Secret | undefined, directory: string): string | undefined {
  if (secret?.metadata.annotations?.[directoryAnnotation] !== directory) return undefined;
  const certificate = certificateIn(secret);
  if (!ids.has(secret)) ids.set(secret, certificate && renewalIdOf(certificate.raw));
  return ids.get(secret);
}

/** When the authority wants certificates to be renewed (RFC 9773). A new leader asks again. */
export class RenewalAdvice {
  readonly #clock: Clock;
  readonly #known = new Map<string, { readonly renewalMs: number; readonly askAtMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Infinite without advice. */
  renewalMs(id = ''): number {
    return this.#known.get(id)?.renewalMs ?? Number.POSITIVE_INFINITY;
  }

  /** Forgets all other certificates, and returns those to ask about now. */
  outdated(inUse: ReadonlySet<string>): readonly string[] {
    for (const id of this.#known.keys()) if (!inUse.has(id)) this.#known.delete(id);
    return [...inUse].filter((id) => (this.#known.get(id)?.askAtMs ?? 0) <= this.#clock.wallMs());
  }

  /** After a failure, the earlier advice stays. */
  async ask(client: Pick<AcmeClient, 'renewalWindow'>, id: string): Promise<void> {
    const nowMs = this.#clock.wallMs();
    this.#known.set(id, { renewalMs: this.renewalMs(id), askAtMs: nowMs + intervalMs.usual });
    const window = await client.renewalWindow(id);
    if (window === undefined) return;
    // Renewals spread over the window, and every leader chooses the same time.
    const share = createHash('sha256').update(id).digest().readUInt16BE() / 2 ** 16;
    const waitMs = Math.min(Math.max(window.retryAfterMs || intervalMs.usual, intervalMs.shortest), intervalMs.longest);
    this.#known.set(id, {
      renewalMs: window.startMs + share * (window.endMs - window.startMs),
      askAtMs: nowMs + waitMs,
    });
  }
}
