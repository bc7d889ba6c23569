import { untilResult } from '@berth/testing';
import { agentMetrics } from '../../../packages/node-agent/src/metrics/agent-metrics.ts';
import { registerNetworkMetrics } from '../../../packages/node-agent/src/metrics/network-metrics.ts';
import { registerOfflineMetrics } from '../../../packages/node-agent/src/node-offline-start.ts';
import { freePorts, startTestServer, temporaryDirectory } from '../../support/control-plane/running-server.ts';
import type { PageTable } from '../markdown.ts';
import { code, type PageRow, type TableSource } from './page-rows.ts';

/** The default metrics of prom-client, which the page mentions as a group. */
const processMetrics = /^(?:process|nodejs)_/;
/** The last metric to appear: a server registers it when it becomes the leader. */
const leaderMetric = 'berth_scheduler_binding_seconds';

const page = 'docs/reference/metrics.md';

export const metricTables: readonly TableSource[] = [
  { page, heading: 'Server metrics', rows: async (existing) => metricRows(existing, await scrapeLeader()) },
  { page, heading: 'Agent metrics', rows: async (existing) => metricRows(existing, await scrapeAgent()) },
];

/** Internal Raft metrics. They share one row, because their help texts explain them to the few users who need them. */
const raftInternals =
  /^berth_raft_(?:\w+_index|term|is_leader|leader_id|feature_level|messages_\w+|peer_\w+|batch_entries|loop_\w+)$/;

export interface Metric {
  readonly name: string;
  readonly labels: readonly string[];
  readonly isHistogram: boolean;
}

/** Parses the metrics of a row: `` `NAME{LABEL,LABEL}` `` in the first cell, and the histogram marker in the second. */
export function metricsOf([cell = '', meaning = '']: PageRow): readonly Metric[] {
  return [...cell.matchAll(/`([a-z0-9_]+)(?:\{(.*?)\})?`/g)].map(([, name = '', labels = '']) => {
    return { name, labels: labels === '' ? [] : labels.split(','), isHistogram: meaning.endsWith(histogramMark) };
  });
}

const histogramMark = '(histogram)';

/** A label that has no value yet is missing from the scrape, so labels that the page already lists are kept. */
function metricRows(existing: PageTable, exposition: string): readonly PageRow[] {
  const before = new Map(existing.rows.flatMap(metricsOf).map(({ labels, name }) => [name, labels]));
  const help = new Map([...exposition.matchAll(/^# HELP (\S+) (.*)$/gm)].map(([, name, text]) => [name, text]));
  const rows = [...exposition.matchAll(/^# TYPE (\S+) (\S+)$/gm)]
    .filter(([, name = '']) => !processMetrics.test(name))
    .map(([, name = '', type]) => {
      const labels = [...new Set([...(before.get(name) ?? []), ...labelsIn(exposition, name)])];
      const text = (help.get(name) ?? '').replace(/\.$/, '');
      return [
        code(labels.length === 0 ? name : `${name}{${labels.join(',')}}`),
        type === 'histogram' ? `${text} ${histogramMark}` : text,
      ];
    })
    .sort(([a = ''], [b = '']) => (a < b ? -1 : 1));
  const isRaftInternal = ([cell = '']: PageRow): boolean => raftInternals.test(/`(\w+)/.exec(cell)?.[1] ?? '');
  const core = rows.filter(isRaftInternal).map(([cell]) => cell);
  return [
    ...rows.filter((row) => !isRaftInternal(row)),
    ...(core.length === 0 ? [] : [[core.join(' '), 'Internal state of Raft']]),
  ];
}

function labelsIn(exposition: string, name: string): readonly string[] {
  const series = exposition.matchAll(new RegExp(`^${name}(?:_bucket|_sum|_count)?\\{([^}]*)\\}`, 'gm'));
  const labels = [...series].flatMap(([, text = '']) => [...text.matchAll(/(\w+)="/g)].map(([, label = '']) => label));
  return [...new Set(labels)].filter((label) => label !== 'le');
}

async function scrapeLeader(): Promise<string> {
  await using directory = await temporaryDirectory();
  const ports = await freePorts(3);
  const flags = ['--metrics-listen', '127.0.0.1:0'];
  await using server = await startTestServer({ name: 's1', dataDir: directory.path, ports, flags });
  await server.ready();
  const scrape = async (): Promise<string> => (await fetch(`http://127.0.0.1:${server.metricsPort}/metrics`)).text();
  return await untilResult(scrape, (exposition) => exposition.includes(leaderMetric));
}

function scrapeAgent(): Promise<string> {
  const zero = (): number => 0;
  const no = (): boolean => false;
  const { podStepSeconds, probes, registry } = agentMetrics({
    pods: zero,
    containers: zero,
    connected: no,
    reportsWaiting: zero,
    engineResponds: no,
    policies: {
      mode: 'audit',
      counters: async () => ({ denied: [{ namespace: 'a', direction: 'egress', packets: 1 }], spoofedFrames: 1 }),
    },
  });
  const peer = {
    node: 'n2',
    path: 'wireguard',
    encrypted: true,
    reachable: true,
    roundTripMs: 1,
    lossRatio: 0,
    mtu: 1420,
  } as const;
  registerNetworkMetrics(registry, () => ({ problems: [], peers: [peer], addresses: [{ address: '', pool: '' }] }));
  const omitted = [{ uid: '', namespace: '', name: '', reason: 'Ended' } as const];
  registerOfflineMetrics(registry, { run: { startedMs: 0, contactMs: 0, startedPods: 0, omitted } });
  podStepSeconds.observe({ operation_type: 'create' }, 1);
  probes.inc({ kind: 'startup', outcome: 'success' });
  return registry.metrics();
}
