import {
  freePorts,
  startTestServer,
  temporaryDirectory,
} from '../../../packages/control-plane/test/server/running-server.ts';
import { agentMetrics } from '../../../packages/node-agent/src/metrics/agent-metrics.ts';
import type { PageTable } from '../markdown.ts';
import { code, type PageRow, type TableSource } from './page-rows.ts';

/** Made by prom-client for every process; the page names them as a group. */
const ofTheProcess = /^(?:process|nodejs)_/;
/** The last ones to appear: a server registers them when it begins to lead. */
const ofLeaders = 'berth_scheduler_binding_seconds';

const page = 'docs/metrics.md';

export const metricTables: readonly TableSource[] = [
  { page, heading: 'Of a server', rows: async (present) => metricRows(present, await leadersExposition()) },
  { page, heading: 'Of an agent', rows: async (present) => metricRows(present, await agentExposition()) },
];

/** Of the consensus core: for whoever looks into it, and the texts of a scrape say what they are. */
const ofTheCore =
  /^berth_raft_(?:\w+_index|term|is_leader|leader_id|feature_level|messages_\w+|peer_\w+|batch_entries|loop_\w+)$/;

export interface Metric {
  readonly name: string;
  readonly labels: readonly string[];
  readonly isHistogram: boolean;
}

/** What a row says of its metrics: `` `NAME{LABEL,LABEL}` ``, and of histograms so in the second cell. */
export function metricsOf([cell = '', meaning = '']: PageRow): readonly Metric[] {
  return [...cell.matchAll(/`([a-z0-9_]+)(?:\{(.*?)\})?`/g)].map(([, name = '', labels = '']) => {
    return { name, labels: labels === '' ? [] : labels.split(','), isHistogram: meaning.endsWith(histogramMark) };
  });
}

const histogramMark = '(histogram)';

/** Labels that have no value yet are those that the page has already. */
function metricRows(present: PageTable, exposition: string): readonly PageRow[] {
  const before = new Map(present.rows.flatMap(metricsOf).map(({ labels, name }) => [name, labels]));
  const help = new Map([...exposition.matchAll(/^# HELP (\S+) (.*)$/gm)].map(([, name, text]) => [name, text]));
  const rows = [...exposition.matchAll(/^# TYPE (\S+) (\S+)$/gm)]
    .filter(([, name = '']) => !ofTheProcess.test(name))
    .map(([, name = '', type]) => {
      const labels = [...new Set([...(before.get(name) ?? []), ...labelsIn(exposition, name)])];
      const text = (help.get(name) ?? '').replace(/\.$/, '');
      return [
        code(labels.length === 0 ? name : `${name}{${labels.join(',')}}`),
        type === 'histogram' ? `${text} ${histogramMark}` : text,
      ];
    })
    .sort(([a = ''], [b = '']) => (a < b ? -1 : 1));
  const isOfCore = ([cell = '']: PageRow): boolean => ofTheCore.test(/`(\w+)/.exec(cell)?.[1] ?? '');
  const core = rows.filter(isOfCore).map(([cell]) => cell);
  return [
    ...rows.filter((row) => !isOfCore(row)),
    ...(core.length === 0 ? [] : [[core.join(' '), 'the state of the consensus core']]),
  ];
}

function labelsIn(exposition: string, name: string): readonly string[] {
  const series = exposition.matchAll(new RegExp(`^${name}(?:_bucket|_sum|_count)?\\{([^}]*)\\}`, 'gm'));
  const labels = [...series].flatMap(([, text = '']) => [...text.matchAll(/(\w+)="/g)].map(([, label = '']) => label));
  return [...new Set(labels)].filter((label) => label !== 'le');
}

async function leadersExposition(): Promise<string> {
  await using folder = await temporaryDirectory();
  const ports = await freePorts(3);
  const flags = ['--metrics-listen', '127.0.0.1:0'];
  await using server = await startTestServer({ name: 's1', dataDir: folder.path, ports, flags });
  await server.ready();
  for (;;) {
    const answer = await fetch(`http://127.0.0.1:${server.metricsPort}/metrics`);
    const exposition = await answer.text();
    if (exposition.includes(ofLeaders)) return exposition;
  }
}

function agentExposition(): Promise<string> {
  const zero = (): number => 0;
  const no = (): boolean => false;
  const { probes, registry } = agentMetrics({
    pods: zero,
    containers: zero,
    connected: no,
    reportsWaiting: zero,
    engineResponds: no,
  });
  probes.inc({ kind: 'startup', outcome: 'success' });
  return registry.metrics();
}
