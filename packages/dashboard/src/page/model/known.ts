/** Why the page does not know something. `expired` means that the history no longer has the selected time. */
export type UnknownCause = 'failed' | 'forbidden' | 'expired' | 'unjudged' | 'cancelled';

export type Unknown =
  | { readonly state: 'loading' }
  | { readonly state: 'unknown'; readonly cause: UnknownCause; readonly message: string; readonly httpCode?: number };

/**
 * Data of the cluster. Only the state `known` has a value, so a view cannot show a failed request as zero, empty, off
 * or healthy. `staleBecause` says why the value is no longer updated.
 */
export type Known<T> = { readonly state: 'known'; readonly value: T; readonly staleBecause?: string } | Unknown;

export function known<T>(value: T, staleBecause?: string): Known<T> {
  return { state: 'known', value, ...(staleBecause === undefined ? {} : { staleBecause }) };
}

export const loading: Unknown = { state: 'loading' };

export function unknown(cause: UnknownCause, message: string): Unknown {
  return { state: 'unknown', cause, message };
}

export function isForbidden(data: Known<unknown>): boolean {
  return data.state === 'unknown' && data.cause === 'forbidden';
}

/** For measurements, whose old values must not look like present ones. */
export function unlessStale<T>(data: Known<T>): Known<T> {
  return data.state === 'known' && data.staleBecause !== undefined ? unknown('failed', data.staleBecause) : data;
}

export function mapKnown<T, U>(data: Known<T>, change: (value: T) => U): Known<U> {
  return data.state === 'known' ? known(change(data.value), data.staleBecause) : data;
}

/** Known if every part is. A part that has failed comes before one that is still loading. */
export function allKnown<T extends object>(parts: { readonly [K in keyof T]: Known<T[K]> }): Known<T> {
  const entries = Object.entries<Known<unknown>>(parts);
  const failed = entries.find(([, part]) => part.state === 'unknown')?.[1];
  if (failed?.state === 'unknown') return failed;
  const value: Record<string, unknown> = {};
  let staleBecause: string | undefined;
  for (const [name, part] of entries) {
    if (part.state !== 'known') return part;
    value[name] = part.value;
    staleBecause ??= part.staleBecause;
  }
  return known(value as T, staleBecause);
}
