import { type ReactElement, useMemo, useState } from 'react';
import { useApiQuery } from '../cluster/use-api-query.ts';
import { useObjects, useViewing } from '../cluster/viewing.ts';
import { type Fleet, type FleetNode, fleetOf, shareInUse, shareOf } from '../model/fleet.ts';
import { type Health, healths } from '../model/health.ts';
import { type NodeUsageList, type Usage, usageOf } from '../model/usage.ts';
import { Mark } from '../shell/mark.tsx';
import { Empty, noticeOf } from '../shell/notice.tsx';
import { onDemand } from '../shell/on-demand.tsx';
import type { Routing } from '../shell/routing.ts';
import { SiteChart, type Size } from './site-chart.tsx';

const NodeDetail = onDemand('the node', async () => (await import('./node-detail.tsx')).NodeDetail);

/** Shows all nodes and their pods. Colour and shape show health; size shows utilization. */
export function FleetView({ routing }: { readonly routing: Routing }): ReactElement {
  const nodes = useObjects('nodes', 'summary');
  const pods = useObjects('pods', 'summary');
  const fleet = useMemo(() => fleetOf(nodes.items, pods.items), [nodes.items, pods.items]);
  const { moment } = useViewing();
  const [sizeName, setSizeName] = useState<SizeName>('cpu');
  const isMeasured = sizeName.endsWith('used') && moment.kind === 'now';
  const { problem, value: used } = useApiQuery<NodeUsageList>(isMeasured ? nodeUsagePath : undefined, {
    everyMs: usageEveryMs,
  });
  const usage = useMemo(() => usageOf(used), [used]);
  const size = useMemo(() => sizeOf(sizeName, usage), [sizeName, usage]);
  const [searchText, setSearchText] = useState('');
  const found = useMemo(() => foundIn(fleet.nodes, searchText), [fleet.nodes, searchText]);
  const notice = noticeOf('nodes', nodes);
  if (notice !== undefined) return notice;
  if (nodes.items.length === 0)
    return (
      <Empty title="No node has joined yet">
        <p>
          On a server, <code>berth token create --role agent</code> creates a token. A machine then joins with{' '}
          <code>berth agent --server … --token …</code>
        </p>
      </Empty>
    );
  const [kind, name] = routing.route.chosen;
  const chosen = kind === 'node' ? fleet.nodes.find((node) => node.name === name) : undefined;
  return (
    <div className="fleet" data-has-detail={chosen !== undefined}>
      <header className="opening">
        <h1>{summaryOf(fleet)}</h1>
        <div className="tools">
          <SizeChoice chosen={sizeName} onChoose={setSizeName} problem={problem} />
          <input
            type="search"
            aria-label="Find nodes and pods"
            placeholder="Find a node or pod"
            value={searchText}
            onChange={(event) => setSearchText(event.currentTarget.value)}
          />
          <Legend />
        </div>
      </header>
      <div className="sites" data-density={densityOf(fleet.nodes.length)}>
        {fleet.sites.map((site) => (
          <SiteChart
            key={`${site.region}/${site.zone}`}
            site={site}
            size={size}
            found={found}
            areTiles={fleet.nodes.length <= tilesMax}
            chosen={chosen?.name}
            routing={routing}
          />
        ))}
      </div>
      {chosen === undefined ? null : <NodeDetail node={chosen} routing={routing} />}
    </div>
  );
}

const healthWords: Readonly<Record<Health, string>> = {
  good: 'healthy',
  waiting: 'progressing',
  bad: 'failing',
  unknown: 'unknown',
  ended: 'completed',
};

const nodeUsagePath = '/apis/metrics.k8s.io/v1beta1/nodes';
const usageEveryMs = 15_000;

const sizeTexts = {
  cpu: 'CPU requested',
  memory: 'Memory requested',
  pods: 'Pods',
  'cpu used': 'CPU in use',
  'memory used': 'Memory in use',
} as const;
type SizeName = keyof typeof sizeTexts;
const sizeNames = Object.keys(sizeTexts) as SizeName[];

function sizeOf(name: SizeName, usage: Usage): Size {
  if (name !== 'cpu used' && name !== 'memory used') return { measure: name, of: (node) => shareInUse(node, name) };
  const measure = name === 'cpu used' ? 'cpu' : 'memory';
  return { measure, of: ({ name: node, available }) => shareOf(usage.get(node)?.[measure] ?? 0, available[measure]) };
}

interface SizeChoiceProps {
  readonly chosen: SizeName;
  /** Why node usage is unavailable. */
  readonly problem: string | undefined;
  onChoose(name: SizeName): void;
}

function SizeChoice({ chosen, onChoose, problem }: SizeChoiceProps): ReactElement {
  return (
    <label className="together">
      Size by
      <select
        value={chosen}
        onChange={(event) => onChoose(sizeNames.find((name) => name === event.currentTarget.value) ?? 'cpu')}
      >
        {sizeNames.map((name) => (
          <option key={name} value={name}>
            {sizeTexts[name]}
          </option>
        ))}
      </select>
      {problem === undefined ? null : <small role="status">{problem}</small>}
    </label>
  );
}

function Legend(): ReactElement {
  return (
    <ul className="legend" aria-label="Legend of colours and shapes">
      {healths.map((health) => (
        <li key={health}>
          <Mark health={health} />
          {healthWords[health]}
        </li>
      ))}
    </ul>
  );
}

const tilesMax = 40;

/** How much space a node gets: from a tile with its pods down to a dot. */
function densityOf(count: number): 'tiles' | 'marks' | 'dots' {
  if (count <= tilesMax) return 'tiles';
  return count <= 300 ? 'marks' : 'dots';
}

/** A one-sentence summary of nodes and pods. */
function summaryOf({ nodes, podHealth }: Fleet): string {
  const notReady = nodes.filter(({ health }) => health === 'bad' || health === 'unknown').length;
  const running = podHealth.good + podHealth.waiting;
  const unhealthy = podHealth.bad + podHealth.unknown;
  const ready =
    notReady === 0
      ? `${counted(nodes.length, 'node')} ready`
      : `${(nodes.length - notReady).toLocaleString('en')} of ${counted(nodes.length, 'node')} ready`;
  const pods =
    unhealthy === 0
      ? `${counted(running, 'pod')} running`
      : `${counted(running, 'pod')} running, ${unhealthy} unhealthy`;
  return `${ready}, ${pods}`;
}

function counted(count: number, noun: string): string {
  return `${count.toLocaleString('en')} ${noun}${count === 1 ? '' : 's'}`;
}

/** The names of the nodes that match the search by their own name or a pod's; undefined for an empty search. */
function foundIn(nodes: readonly FleetNode[], searchText: string): ReadonlySet<string> | undefined {
  const text = searchText.trim().toLowerCase();
  if (text === '') return undefined;
  const fits = ({ name }: { readonly name: string }): boolean => name.toLowerCase().includes(text);
  return new Set(nodes.filter((node) => fits(node) || node.pods.some(fits)).map(({ name }) => name));
}
