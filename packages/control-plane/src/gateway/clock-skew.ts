/** Clocks that differ by this much are reported. Certificates tolerate 5 minutes, but history, events and schedules are wrong long before. */
export const clockSkewMsMax = 5_000;

const units: readonly (readonly [name: string, ms: number])[] = [
  ['days', 86_400_000],
  ['hours', 3_600_000],
  ['minutes', 60_000],
];

/** For example `12 seconds ahead of` or `3 days behind`. */
export function offsetText(offsetMs: number): string {
  const size = Math.abs(offsetMs);
  const [unit, unitMs] = units.find(([, ms]) => size >= 2 * ms) ?? ['seconds', 1_000];
  return `${Math.round(size / unitMs)} ${unit} ${offsetMs > 0 ? 'ahead of' : 'behind'}`;
}
