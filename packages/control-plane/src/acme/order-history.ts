import { createHash } from 'node:crypto';
import { backoffDelay } from '@berth/api';

/** The recent orders of one namespace. It is stored, so that a new leader keeps the delays. */
export interface OrderHistory {
  /** When the orders of the last hour began. */
  readonly orderedAtMs: readonly number[];
  /** By the name of the Secret: the attempts since its last success. */
  readonly attempts: readonly Attempts[];
  readonly issued: readonly Issued[];
  /** When the certificates of the last week were issued. Only the history of previews has it. */
  readonly previewsAtMs?: readonly number[];
}

/** The latest certificate for one Secret and subject. */
interface Issued {
  /** A hash, because the histories of all namespaces share one ConfigMap. */
  readonly id: string;
  /** How many certificates in a row were issued before the previous one was due for renewal. */
  readonly repeats: number;
  readonly atMs: number;
  readonly dueMs: number;
}

interface Attempts {
  readonly secretName: string;
  /** A hash of the settings and the hosts. If they change, the delay starts again. */
  readonly subject: string;
  readonly count: number;
  readonly retryAtMs: number;
}

export type OrderIdentity = Pick<Attempts, 'secretName' | 'subject'>;

const hourMs = 3_600_000;
/** All namespaces share the rate limits of one account. Further orders of a namespace wait. */
const ordersPerHourMax = 30;
/** The delays double, so a host fails at most five times in an hour, which is the limit of Let's Encrypt. */
const retryMs = { first: 120_000, longest: 12 * hourMs };
/** The longest delay that an authority can ask for. A later time was stored under a wrong clock. */
const delayMsMax = 24 * hourMs;
/** By the number of repeats. With these delays, a week has at most five certificates, which is the limit of Let's Encrypt. */
const repeatDelaysMs = [0, hourMs, 24 * hourMs, 72 * hourMs];
/** A certificate that stays for this time after its delay ends the series. */
const repeatMemoryMs = 36 * hourMs;
/** The oldest further certificates of a namespace are forgotten. */
const issuedMax = 100;

/** All previews share one history, which outlasts their namespaces. No namespace can have this name. */
export const previewHistoryKey = '_previews';
const weekMs = 7 * 24 * hourMs;
/** Let's Encrypt issues 50 new certificates for a domain in a week. Previews leave the rest to production. */
const previewCertificatesPerWeekMax = 30;

/** Drops what no longer delays an order. Text that cannot be read counts as no history. */
export function parseHistory(text: string | undefined, nowMs: number): OrderHistory {
  try {
    const { attempts, issued = [], orderedAtMs, previewsAtMs } = JSON.parse(text ?? '') as OrderHistory;
    return {
      ...(previewsAtMs && { previewsAtMs: previewsAtMs.filter((atMs) => Math.abs(nowMs - atMs) < weekMs) }),
      orderedAtMs: orderedAtMs.filter((atMs) => Math.abs(nowMs - atMs) < hourMs),
      attempts: attempts.filter(({ retryAtMs }) => Math.abs(nowMs - retryAtMs) <= delayMsMax),
      issued: issued.filter(
        (each) => each.atMs < nowMs + hourMs && nowMs < Math.min(each.dueMs, delayEndMs(each) + repeatMemoryMs),
      ),
    };
  } catch {
    return { orderedAtMs: [], attempts: [], issued: [] };
  }
}

function attemptsOf({ attempts }: OrderHistory, { secretName, subject }: OrderIdentity): Attempts | undefined {
  return attempts.find((each) => each.secretName === secretName && each.subject === subject);
}

/** The number of orders since the last success, including a running one. */
export function attemptCount(history: OrderHistory, order: OrderIdentity): number {
  return attemptsOf(history, order)?.count ?? 0;
}

export function earliestOrderMs(history: OrderHistory, order: OrderIdentity): number {
  const limitEndsMs = (history.orderedAtMs.at(-ordersPerHourMax) ?? -hourMs) + hourMs;
  return Math.max(
    attemptsOf(history, order)?.retryAtMs ?? 0,
    limitEndsMs,
    earliestRepeatMs(history, order),
    previewLimitEndMs(history),
  );
}

export function previewLimitEndMs({ previewsAtMs = [] }: OrderHistory): number {
  return (previewsAtMs.at(-previewCertificatesPerWeekMax) ?? -weekMs) + weekMs;
}

export function withPreviewCertificate(history: OrderHistory, atMs: number): OrderHistory {
  return { ...history, previewsAtMs: [...(history.previewsAtMs ?? []), atMs] };
}

/** An order counts as failed from its start, so that a crash or a change of leader cannot repeat it without delay. */
export function withOrder(history: OrderHistory, order: OrderIdentity, nowMs: number): OrderHistory {
  const count = (attemptsOf(history, order)?.count ?? 0) + 1;
  const retryAtMs = nowMs + backoffDelay(count - 1, retryMs.first, retryMs.longest);
  return {
    ...history,
    orderedAtMs: [...history.orderedAtMs, nowMs],
    attempts: [...withSuccess(history, order).attempts, { ...order, count, retryAtMs }],
  };
}

/** Applies the delay that the authority asked for. */
export function withDelay(history: OrderHistory, order: OrderIdentity, nowMs: number, delayMs: number): OrderHistory {
  const own = attemptsOf(history, order);
  const retryAtMs = Math.max(own?.retryAtMs ?? 0, nowMs + Math.min(delayMs, delayMsMax));
  return { ...history, attempts: history.attempts.map((each) => (each === own ? { ...own, retryAtMs } : each)) };
}

export function withSuccess(history: OrderHistory, { secretName }: OrderIdentity): OrderHistory {
  return { ...history, attempts: history.attempts.filter((each) => each.secretName !== secretName) };
}

function idOf({ secretName, subject }: OrderIdentity): string {
  return createHash('sha256').update(`${secretName} ${subject}`).digest('base64url').slice(0, 12);
}

function delayEndMs({ atMs, dueMs, repeats }: Issued): number {
  return Math.min(atMs + (repeatDelaysMs[Math.min(repeats, repeatDelaysMs.length - 1)] ?? 0), dueMs);
}

/** When a certificate may be replaced that was itself an early replacement. A regular renewal never waits. */
export function earliestRepeatMs({ issued }: OrderHistory, order: OrderIdentity): number {
  const id = idOf(order);
  const own = issued.find((each) => each.id === id && each.repeats > 0);
  return own === undefined ? 0 : delayEndMs(own);
}

/** Records a certificate that is due for renewal at `dueMs`. */
export function withCertificate(
  history: OrderHistory,
  order: OrderIdentity,
  atMs: number,
  dueMs: number,
): OrderHistory {
  const id = idOf(order);
  const repeats = (history.issued.find((each) => each.id === id)?.repeats ?? -1) + 1;
  const issued = [...history.issued.filter((each) => each.id !== id), { id, repeats, atMs, dueMs: Math.floor(dueMs) }];
  return { ...withSuccess(history, order), issued: issued.slice(-issuedMax) };
}
