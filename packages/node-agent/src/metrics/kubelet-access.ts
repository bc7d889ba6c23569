import { hash } from 'node:crypto';
import { BoundedMap } from '@berth/api';
import type { agentV1 } from '@berth/wire';
import type { Clock } from '@berth/world';
import { SharedSlots } from '../concurrency/shared-slots.ts';

/** A revoked permission or credential keeps working for this long. */
const allowedTtlMs = 30_000;
const deniedTtlMs = 5_000;
const reviewsKeptMax = 1_024;
/** Limits on concurrent reviews, in total and per client address. Any client that reaches the port can trigger one. */
const reviewSlots = { shared: 16, guaranteed: 4 };

export type AskReview = (request: agentV1.KubeletRequest) => Promise<agentV1.KubeletRequestReview>;

/** Has a server authenticate and authorize clients of the kubelet port, and caches the results briefly. */
export class KubeletAccess {
  readonly #ask: AskReview;
  readonly #clock: Clock;
  readonly #slots = new SharedSlots(reviewSlots);
  /** Oldest first. */
  readonly #reviews = new BoundedMap<
    string,
    { readonly review: agentV1.KubeletRequestReview; readonly untilMs: number }
  >(reviewsKeptMax);

  constructor(ask: AskReview, clock: Clock) {
    this.#ask = ask;
    this.#clock = clock;
  }

  /** Returns undefined if too many reviews are in progress. Rejects if no server responds. */
  async review(
    request: agentV1.KubeletRequest,
    clientAddress: string,
  ): Promise<agentV1.KubeletRequestReview | undefined> {
    const { authorization, certificate, subresources } = request;
    if (authorization === '' && certificate.length === 0) return { user: '', allowed: false };
    const key = hash(
      'sha256',
      JSON.stringify([authorization, Buffer.from(certificate).toString('base64'), subresources]),
    );
    const known = this.#reviews.get(key);
    if (known !== undefined && this.#clock.monotonicMs() < known.untilMs) return known.review;
    using slot = this.#slots.take(clientAddress);
    if (slot === undefined) return undefined;
    const review = await this.#ask(request);
    this.#reviews.set(key, {
      review,
      untilMs: this.#clock.monotonicMs() + (review.allowed ? allowedTtlMs : deniedTtlMs),
    });
    return review;
  }
}
