import type { Pod, PodCertificateProjection, Volume } from '@berth/api';
import type { agentV1 } from '@berth/wire';
import type { World } from '@berth/world';
import { messageOf } from '../engine/engine-error.ts';
import { newPodKey, podKeyProof } from '../identity/pod-key.ts';
import type { ConfigView } from '../pod-spec/config-store.ts';
import { type Credential, type IssuedCertificate, lostMs, needsRequest, nextCredential } from './certificate-plan.ts';
import { mountError } from './volume-payload.ts';

/** Requests a certificate through a server. Resolves to the request's name, or rejects with a readable message. */
export type RequestCertificate = (proof: agentV1.PodKeyProof) => Promise<string>;

export interface PodCertificateManagerOptions {
  readonly ask: RequestCertificate;
  readonly config: ConfigView;
  readonly world: Pick<World, 'clock' | 'timers' | 'random'>;
  /** Called when a certificate of this pod needs attention, so that its volumes must be prepared again. */
  readonly onDue: (podUid: string) => void;
}

/** Keyed by the volume's projection. */
export type VolumeCertificates = ReadonlyMap<PodCertificateProjection, IssuedCertificate>;

interface CertificateEntry {
  readonly podUid: string;
  credential: Credential;
  timer: Disposable | undefined;
}

/** Jitter, so that a node with many pods does not renew all certificates at once. */
const spreadMs = 5 * 60_000;
/** Timers cannot wait for a month. */
const dayMs = 24 * 3_600_000;

/**
 * Manages the certificates in the volumes of this node's pods. Keys are generated here and kept only in memory. A
 * restarted agent requests new certificates, and the pods keep their files until those are issued.
 */
export class PodCertificateManager implements Disposable {
  readonly #options: PodCertificateManagerOptions;
  readonly #kept = new Map<string, CertificateEntry>();

  constructor(options: PodCertificateManagerOptions) {
    this.#options = options;
  }

  [Symbol.dispose](): void {
    for (const { timer } of this.#kept.values()) timer?.[Symbol.dispose]();
    this.#kept.clear();
  }

  /** Returns all certificates that a volume projects. Rejects while one is missing. */
  async forVolume(pod: Pod, { name, projected }: Volume): Promise<VolumeCertificates> {
    const certificates = new Map<PodCertificateProjection, IssuedCertificate>();
    for (const [source, { podCertificate: wanted }] of (projected?.sources ?? []).entries()) {
      if (wanted !== undefined) certificates.set(wanted, await this.#issued(pod, name, source, wanted));
    }
    return certificates;
  }

  /** Drops the certificates of a deleted pod. */
  forget(podUid: string): void {
    for (const [key, kept] of this.#kept) {
      if (kept.podUid !== podUid) continue;
      kept.timer?.[Symbol.dispose]();
      this.#kept.delete(key);
    }
  }

  async #issued(
    pod: Pod,
    volume: string,
    source: number,
    wanted: PodCertificateProjection,
  ): Promise<IssuedCertificate> {
    const { uid: podUid = '' } = pod.metadata;
    const key = JSON.stringify([podUid, volume, source]);
    const kept = this.#kept.get(key) ?? { podUid, credential: { kind: 'none' }, timer: undefined };
    this.#kept.set(key, kept);
    this.#follow(pod, kept);
    if (needsRequest(kept.credential, this.#options.world.clock.wallMs())) {
      try {
        await this.#ask(kept, { podUid, volume, source }, wanted);
      } catch (error) {
        if (kept.credential.kind === 'none')
          throw mountError(volume, `cannot request a certificate: ${messageOf(error)}`);
      }
      this.#follow(pod, kept);
    }
    this.#scheduleRenewal(kept);
    const { credential } = kept;
    if (credential.kind === 'issued' || credential.kind === 'renewing') return credential.issued;
    const why = credential.kind === 'rejected' ? credential.why : `${wanted.signerName} has not issued it yet`;
    throw mountError(volume, `no certificate: ${why}`);
  }

  #follow({ metadata: { namespace = '' } }: Pod, kept: CertificateEntry): void {
    const { config, world } = this.#options;
    const { credential } = kept;
    if (!('asked' in credential)) return;
    const request = config.get('PodCertificateRequest', namespace, credential.asked.request);
    kept.credential = nextCredential(credential, request, world.clock.wallMs());
  }

  async #ask(
    kept: CertificateEntry,
    place: Omit<agentV1.PodKeyProof, 'request'>,
    { keyType }: PodCertificateProjection,
  ): Promise<void> {
    const privateKey = await newPodKey(keyType);
    const request = await this.#options.ask({ ...place, request: podKeyProof(privateKey) });
    const text = privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
    const asked = { privateKey: text, request, askedAtMs: this.#options.world.clock.wallMs() };
    const { credential } = kept;
    kept.credential =
      credential.kind === 'issued' ? { kind: 'renewing', issued: credential.issued, asked } : { kind: 'asked', asked };
  }

  /** Schedules the renewal. A pending certificate needs no timer, because its volume is retried anyway. */
  #scheduleRenewal(kept: CertificateEntry): void {
    const { onDue, random, timers, clock } = { ...this.#options, ...this.#options.world };
    kept.timer?.[Symbol.dispose]();
    kept.timer = undefined;
    const { credential } = kept;
    if (!('issued' in credential)) return;
    const leftMs = credential.issued.renewAtMs - clock.wallMs();
    const afterMs = leftMs > 0 ? leftMs + random.integer(spreadMs) : lostMs;
    kept.timer = timers.after(Math.min(afterMs, dayMs), () => onDue(kept.podUid));
  }
}
