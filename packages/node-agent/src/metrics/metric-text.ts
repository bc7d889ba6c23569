export type Labels = Readonly<Record<string, string>>;

/** Writes the text format of Prometheus. prom-client cannot: metrics-server needs a timestamp on each sample. */
export class MetricText {
  readonly #families = new Map<string, string[]>();
  readonly #written = new Set<string>();
  readonly #suffix: string;

  /** `atMs`: the timestamp of all samples; without it the scraper uses its own time. */
  constructor(atMs?: number) {
    this.#suffix = atMs === undefined ? '' : ` ${atMs}`;
  }

  /** A name that ends in `_total` is a counter, any other a gauge. A value of NaN, or a second one for the same labels, is left out. */
  add(name: string, help: string, labels: Labels, value: number): void {
    if (Number.isNaN(value)) return;
    const pairs = Object.keys(labels)
      .sort()
      .map((key) => `${key}="${escaped(labels[key] ?? '')}"`);
    const series = pairs.length === 0 ? name : `${name}{${pairs.join(',')}}`;
    if (this.#written.has(series)) return;
    this.#written.add(series);
    const lines = this.#families.get(name) ?? [
      `# HELP ${name} ${help}`,
      `# TYPE ${name} ${name.endsWith('_total') ? 'counter' : 'gauge'}`,
    ];
    this.#families.set(name, lines);
    lines.push(`${series} ${value}${this.#suffix}`);
  }

  toString(): string {
    return [...this.#families.values()].map((lines) => `${lines.join('\n')}\n`).join('');
  }
}

function escaped(value: string): string {
  return value.replace(/[\\"\n]/g, (character) => (character === '\n' ? '\\n' : `\\${character}`));
}
