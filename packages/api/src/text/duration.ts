const unitMs: Readonly<Record<string, number>> = {
  ns: 1e-6,
  us: 1e-3,
  µs: 1e-3,
  ms: 1,
  s: 1_000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
  w: 604_800_000,
};

/**
 * Parses a duration of a flag or a Compose file, such as `500ms`, `2.5s`, `1h30m`, `7d` or `0`: the syntax of Go without
 * a sign, plus days and weeks. Returns undefined for any other text. CEL has its own parser, with exact nanoseconds.
 */
export function parseDurationMs(text: string): number | undefined {
  if (text === '0') return 0;
  const parts = [...text.matchAll(/(\d{1,15}(?:\.\d+)?)(ns|us|µs|ms|s|m|h|d|w)/gy)];
  if (parts.length === 0 || parts.map(([whole]) => whole).join('') !== text) return undefined;
  return parts.reduce((sum, [, count, unit = '']) => sum + Number(count) * (unitMs[unit] ?? 0), 0);
}
