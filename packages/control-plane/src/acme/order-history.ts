/** The recent orders of one namespace. It is stored, so that a new leader keeps the delays. */
export interface OrderHistory {
  /** When the orders of the last hour began. */
  readonly orderedAtMs: readonly number[];
  /** By the name of the Secret: the attempts since its last success. */
  readonly attempts: readonly Attempts[];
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

/** Drops what no longer delays an order. Text that cannot be read counts as no history. */
export function parseHistory(text: string | undefined, nowMs: number): OrderHistory {
  try {
    const { attempts, orderedAtMs } = JSON.parse(text ?? '') as OrderHistory;
    return {
      orderedAtMs: orderedAtMs.filter((atMs) => Math.abs(nowMs - atMs) < hourMs),
      attempts: attempts.filter(({ retryAtMs }) => Math.abs(nowMs - retryAtMs) <= delayMsMax),
    };
  } catch {
    return { orderedAtMs: [], attempts: [] };
  }
}

function attemptsOf({ attempts }: OrderHistory, { secretName, subject }: OrderIdentity): Attempts | undefined {
  return attempts.find((each) => each.secretName === secretName && each.subject === subject);
}

export function earliestOrderMs(history: OrderHistory, order: OrderIdentity): number {
  const limitEndsMs = (history.orderedAtMs.at(-ordersPerHourMax) ?? -hourMs) + hourMs;
  return Math.max(attemptsOf(history, order)?.retryAtMs ?? 0, limitEndsMs);
}

/** An order counts as failed from its start, so that a crash or a change of leader cannot repeat it without delay. */
export function withOrder(history: OrderHistory, order: OrderIdentity, nowMs: number): OrderHistory {
  const count = (attemptsOf(history, order)?.count ?? 0) + 1;
  const retryAtMs = nowMs + Math.min(retryMs.first * 2 ** (count - 1), retryMs.longest);
  return {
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
