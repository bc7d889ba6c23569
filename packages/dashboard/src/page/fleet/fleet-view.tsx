import { type ReactElement, type ReactNode, useMemo, useState } from 'react';
import { type ObjectOf, pathOfKind } from '../cluster/kinds.ts';
import { useApiQuery } from '../cluster/use-api-query.ts';
import { useObjects, useObjectsAt, useViewing } from '../cluster/viewing.ts';
import { type Fleet, type FleetNode, fleetOf, fleetSummary, requestedShare } from '../model/fleet.ts';
import { type Health, healths } from '../model/health.ts';
import { type Known, mapKnown, unknown, unlessStale } from '../model/known.ts';
import { type NodeUsageList, type Usage, usageOf, usedShare } from '../model/usage.ts';
import { Mark } from '../shell/mark.tsx';
import { Empty } from '../shell/notice.tsx';
import { onDemand } from '../shell/on-demand.tsx';
import type { Routing } from '../shell/routing.ts';
import { FailureNote, StaleNote, UnknownView } from '../shell/when-known.tsx';
import { SiteChart, type Size } from './site-chart.tsx';

const NodeDetail = onDemand('the node', async () => (await import('./node-detail.tsx')).NodeDetail);

/** Shows all nodes and their pods. Colour and shape show health; size shows utilization. */
export function FleetView({ routing }: { readonly routing: Routing }): ReactElement {
  const nodes = useObjects('nodes', 'summary');
  // The load of a node includes the pods of every namespace.
  const pods = useObjectsAt<ObjectOf<'pods'>>({ path: pathOfKind('pods', undefined), detail: 'summary' });
  const fleet = useMemo(() => mapKnown(nodes, (all) => fleetOf(all, pods)), [nodes, pods]);
  if (fleet.state !== 'known')
    return (
      <UnknownView data={fleet} what="the nodes">
        The workloads of your namespace are under Applications.
      </UnknownView>
    );
  if (fleet.value.nodes.length === 0)
    return (
      <Empty title="No node has joined yet">
        <p>
          On a server, <code>berth token create --role agent</code> creates a token. A machine then joins with{' '}
          <code>berth agent --server … --token …</code>
        </p>
      </Empty>
    );
  return (
    <FleetChart fleet={fleet.value} routing={routing}>
      <StaleNote data={nodes} what="the nodes" />
      <FailureNote data={pods} what="the pods of all namespaces" />
    </FleetChart>
  );
}

const noUsageHistory = unknown('expired', 'usage is measured only for the present');

function FleetChart({
  children,
  fleet,
  routing,
}: {
  readonly fleet: Fleet;
  readonly routing: Routing;
  readonly children: ReactNode;
}): ReactElement {
  const { moment, namespace } = useViewing();
  const [sizeName, setSizeName] = useState<SizeName>('cpu');
  const [isMeasured, isNow] = [sizeName.endsWith('used'), moment.kind === 'now'];
  const used = useApiQuery<NodeUsageList>(isMeasured && isNow ? nodeUsagePath : undefined, { everyMs: usageEveryMs });
  const usage = useMemo(() => (isNow ? mapKnown(unlessStale(used), usageOf) : noUsageHistory), [isNow, used]);
  const size = useMemo(() => sizeOf(sizeName, usage), [sizeName, usage]);
  const [searchText, setSearchText] = useState('');
  const found = useMemo(() => foundIn(fleet.nodes, searchText), [fleet.nodes, searchText]);
  const [kind, name] = routing.route.chosen;
  const chosen = kind === 'node' ? fleet.nodes.find((node) => node.name === name) : undefined;
  return (
    <div className="fleet" data-has-detail={chosen !== undefined}>
      <header className="opening">
        <h1>{fleetSummary(fleet)}</h1>
        <div className="tools">
          <SizeChoice chosen={sizeName} onChoose={setSizeName} />
          <input
            type="search"
            aria-label="Find nodes and pods"
            placeholder="Find a node or pod"
            value={searchText}
            onChange={(event) => setSearchText(event.currentTarget.value)}
          />
          <Legend />
        </div>
        {namespace !== undefined && (
          <p className="hint">This view shows all namespaces, because they share the nodes.</p>
        )}
        {children}
        {isMeasured && <FailureNote data={usage} what="the usage of the nodes" />}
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

function sizeOf(name: SizeName, usage: Known<Usage>): Size {
  if (name !== 'cpu used' && name !== 'memory used') return { measure: name, of: (node) => requestedShare(node, name) };
  const measure = name === 'cpu used' ? 'cpu' : 'memory';
  return { measure, of: (node) => usedShare(usage, node, measure) };
}

interface SizeChoiceProps {
  readonly chosen: SizeName;
  onChoose(name: SizeName): void;
}

function SizeChoice({ chosen, onChoose }: SizeChoiceProps): ReactElement {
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

/** The names of the nodes that match the search by their own name or a pod's; undefined for an empty search. */
function foundIn(nodes: readonly FleetNode[], searchText: string): ReadonlySet<string> | undefined {
  const text = searchText.trim().toLowerCase();
  if (text === '') return undefined;
  const fits = ({ name }: { readonly name: string }): boolean => name.toLowerCase().includes(text);
  return new Set(
    nodes
      .filter((node) => fits(node) || (node.load.state === 'known' && node.load.value.pods.some(fits)))
      .map(({ name }) => name),
  );
}
