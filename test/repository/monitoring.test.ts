import { readYaml } from '@berth/api/basics';
import { expect, test } from 'vitest';
import { codeOf, tablesOf } from './markdown.ts';
import { readSource } from './source-tree.ts';
import { metricsOf } from './tables/metric-tables.ts';

// Another test compares docs/reference/metrics.md with what a real server and agent export. Dashboards and alerts may use only
// the metrics on that page.

/** Labels that Prometheus adds to every series, and the bucket label of histograms. */
const scrapeLabels = ['job', 'instance', 'node', 'zone', 'le'];

const labelsOf = new Map<string, readonly string[]>(
  tablesOf(readSource('docs/reference/metrics.md'))
    .filter(({ columns }) => columns[0] === 'metric')
    .flatMap(({ rows }) => rows.flatMap(metricsOf))
    .flatMap(({ isHistogram, labels, name }) =>
      (isHistogram ? ['_bucket', '_sum', '_count'] : ['']).map((ending) => [name + ending, labels] as const),
    ),
);
labelsOf.set('up', []);
for (const name of ['process_cpu_seconds_total', 'process_resident_memory_bytes']) labelsOf.set(name, []);

interface Expression {
  readonly text: string;
  /** Legends and alert annotations, which can refer to labels. */
  readonly template: string;
}

interface Dashboard {
  readonly panels: readonly {
    readonly targets?: readonly { readonly expr: string; readonly legendFormat: string }[];
  }[];
}
interface Alerts {
  readonly groups: readonly {
    readonly rules: readonly { readonly alert: string; readonly expr: string; readonly annotations: object }[];
  }[];
}

const dashboard = JSON.parse(readSource('deploy/monitoring/dashboard.json')) as Dashboard;
const [rules] = readYaml(readSource('deploy/monitoring/alerts.yml'), { depth: 20, entries: 10_000 });
const alerts = rules?.value as Alerts;
const expressions: readonly Expression[] = [
  ...dashboard.panels
    .flatMap(({ targets = [] }) => targets)
    .map(({ expr, legendFormat }) => ({ text: expr, template: legendFormat })),
  ...alerts.groups
    .flatMap(({ rules }) => rules)
    .map(({ annotations, expr }) => ({ text: expr, template: JSON.stringify(annotations) })),
];

test('dashboards and alerts use only existing metrics and labels', () => {
  expect(expressions.length).toBeGreaterThan(30);
  for (const { template, text } of expressions) {
    const plain = text.replaceAll(/"[^"]*"/g, '""');
    const metrics = plain.match(/\b(?:up|(?:berth|apiserver|process|nodejs)_\w+)\b/g) ?? [];
    expect(metrics, text).not.toEqual([]);
    expect(
      metrics.filter((name) => !labelsOf.has(name)),
      text,
    ).toEqual([]);
    const known = new Set([...scrapeLabels, ...metrics.flatMap((name) => labelsOf.get(name) ?? [])]);
    const named = [
      ...[...plain.matchAll(/(\w+)\s*(?:=~|!~|!=|=)\s*""/g)].map(([, label]) => label ?? ''),
      ...[...plain.matchAll(/\bby \(([^)]*)\)/g)].flatMap(([, list = '']) => list.split(/,\s*/)),
      ...[...template.matchAll(/\{\{\s*(?:\$labels\.)?(\w+)\s*\}\}/g)].map(([, label]) => label ?? ''),
    ];
    expect(
      named.filter((label) => !known.has(label)),
      text,
    ).toEqual([]);
  }
});

test('the monitoring page has a remedy for every alert', () => {
  const [listed] = tablesOf(readSource('docs/operations/monitoring.md')).filter(
    ({ columns }) => columns[0] === 'alert',
  );
  const names = alerts.groups.flatMap(({ rules }) => rules).map(({ alert }) => alert);
  expect(listed?.rows.map(([name = '']) => codeOf(name))).toEqual(names);
});
