/** One sample from an application's metrics endpoint. */
export interface Sample {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
  /** A counter starts at 0 and only increases. */
  readonly isCounter: boolean;
}

const line = /^([a-zA-Z_:][a-zA-Z0-9_:]*)(?:\{(.*)\})?\s+(\S+)/;
const label = /([a-zA-Z_][a-zA-Z0-9_]*)\s*=\s*"((?:[^"\\]|\\.)*)"/g;

/**
 * Parses the Prometheus text format and the compatible part of OpenMetrics. Of histograms and summaries it keeps only
 * sums and counts, because buckets and quantiles are numerous and not used for scaling. Invalid lines are skipped.
 */
export function* readExposition(text: string): Generator<Sample> {
  const types = new Map<string, string>();
  for (const row of text.split('\n')) {
    if (row.startsWith('#')) {
      const [, word, name = '', type = ''] = row.trim().split(/\s+/);
      if (word === 'TYPE') types.set(name, type);
      continue;
    }
    const [, name, labelText = '', valueText = ''] = line.exec(row) ?? [];
    const value = Number(valueText);
    if (name === undefined || valueText === '' || !Number.isFinite(value)) continue;
    const family = name.replace(/_(?:bucket|sum|count|total)$/, '');
    const type = types.get(name) ?? types.get(family);
    const isCompound = type === 'histogram' || type === 'summary';
    if (isCompound && (name === family || name.endsWith('_bucket'))) continue;
    const labels = Object.fromEntries(
      labelText.matchAll(label).map(([, key = '', quoted = '']) => [key, unescaped(quoted)]),
    );
    yield { name, labels, value, isCounter: isCompound || type === 'counter' || name.endsWith('_total') };
  }
}

function unescaped(text: string): string {
  return text.replace(/\\(.)/g, (_all, letter: string) => (letter === 'n' ? '\n' : letter));
}
