import { type CSSProperties, memo, type ReactElement } from 'react';
import { type FleetNode, type FleetPod, type Measure, type Site, shareOf } from '../model/fleet.ts';
import type { Known } from '../model/known.ts';
import { moveFocus } from '../shell/arrow-keys.ts';
import { ConditionText } from '../shell/mark.tsx';
import type { Routing } from '../shell/routing.ts';

/** What the size of a node shows. */
export interface Size {
  readonly measure: Measure;
  of(node: FleetNode): Known<number>;
}

interface SiteChartProps {
  readonly site: Site;
  readonly size: Size;
  /** The names of the nodes that match the search; undefined without a search. */
  readonly found: ReadonlySet<string> | undefined;
  readonly chosen: string | undefined;
  /** Whether nodes are drawn large enough to show their pods. */
  readonly areTiles: boolean;
  readonly routing: Routing;
}

/** One site with its racks, and the nodes in them. */
export function SiteChart({ areTiles, chosen, found, routing, site, size }: SiteChartProps): ReactElement {
  const { racks, region, zone } = site;
  const count = racks.reduce((sum, { nodes }) => sum + nodes.length, 0);
  const title = zone === '' ? 'Nodes without a zone' : zone;
  return (
    <section className="site" aria-label={title}>
      <h2>
        {title}
        <small>
          {region === '' ? '' : `${region}, `}
          {count === 1 ? '1 node' : `${count.toLocaleString('en')} nodes`}
        </small>
      </h2>
      <div className="racks">
        {racks.map(({ name, nodes }, rack) => (
          <div className="rack" key={name}>
            {name === '' ? null : <h3>{name}</h3>}
            <ul
              onKeyDown={(event) => moveFocus(event, 'a.node')}
              style={{ '--columns': racks.length === 1 ? undefined : columnsFor(nodes.length) } as CSSProperties}
            >
              {nodes.map((node, place) => (
                <li key={node.name}>
                  <NodeMark
                    node={node}
                    measure={size.measure}
                    use={size.of(node)}
                    isFaded={found !== undefined && !found.has(node.name)}
                    isChosen={node.name === chosen}
                    isTile={areTiles}
                    isTabStop={rack === 0 && place === 0}
                    href={routing.href({ view: 'fleet', chosen: node.name === chosen ? [] : ['node', node.name] })}
                  />
                </li>
              ))}
            </ul>
          </div>
        ))}
      </div>
    </section>
  );
}

/** Makes a rack roughly square, so that many fit side by side. */
function columnsFor(nodes: number): number {
  return Math.ceil(Math.sqrt(nodes));
}

interface NodeMarkProps {
  readonly node: FleetNode;
  readonly measure: Measure;
  /** Utilization from 0 to 1. */
  readonly use: Known<number>;
  readonly isFaded: boolean;
  readonly isChosen: boolean;
  readonly isTile: boolean;
  /** Whether the Tab key stops at this node. The arrow keys reach all others. */
  readonly isTabStop: boolean;
  readonly href: string;
}

/** A node. It is memoized, because there may be a thousand. */
const NodeMark = memo(function NodeMark(props: NodeMarkProps): ReactElement {
  const { href, isChosen, isTabStop, isFaded, isTile, measure, node, use } = props;
  const percent = use.state === 'known' ? `${Math.round(use.value * 100)}%` : undefined;
  const count = podsOf(node)?.length;
  const pods = count === undefined ? 'pods unknown' : count === 1 ? '1 pod' : `${count} pods`;
  const useText = percent === undefined ? 'load unknown' : `${percent} in use`;
  return (
    <a
      className="node"
      href={href}
      tabIndex={isTabStop || isChosen ? 0 : -1}
      data-health={node.health}
      data-cordoned={node.isCordoned}
      data-faded={isFaded}
      aria-current={isChosen}
      {...(isTile ? {} : { 'aria-label': `${node.name} ${useText}, ${node.label}, ${pods}` })}
      title={`${node.name} · ${node.label} · ${useText} · ${pods}`}
      data-measured={use.state === 'known'}
      style={{ '--use': use.state === 'known' ? use.value : 0.5 } as CSSProperties}
    >
      {isTile ? <NodeLoad node={node} measure={measure} percent={percent} pods={pods} /> : null}
    </a>
  );
}, isSameMark);

interface NodeLoadProps extends Pick<NodeMarkProps, 'measure' | 'node'> {
  /** Undefined if the load is unknown. */
  readonly percent: string | undefined;
  readonly pods: string;
}

/** The pods of a node, each as large as its share. */
function NodeLoad({ measure, node, percent, pods }: NodeLoadProps): ReactElement {
  return (
    <>
      <span className="name">{node.name}</span>
      <span className="load" aria-hidden="true">
        {podsOf(node)?.map((pod) => (
          <i
            key={pod.uid}
            className="mark"
            data-health={pod.health}
            style={{ '--share': shareOf(pod.requests[measure], node.available[measure]) } as CSSProperties}
          />
        ))}
      </span>
      <span className="figure">
        <span>{percent ?? 'Load unknown'}</span>
        <span className="unseen">{percent === undefined ? ', ' : ' in use, '}</span>
        {node.health === 'good' ? (
          <span className="unseen">{node.label}</span>
        ) : (
          <ConditionText health={node.health} label={node.label} />
        )}
        <span className="unseen">, {pods}</span>
      </span>
    </>
  );
}

function podsOf({ load }: FleetNode): readonly FleetPod[] | undefined {
  return load.state === 'known' ? load.value.pods : undefined;
}

function isSameMark(before: NodeMarkProps, after: NodeMarkProps): boolean {
  const [oldUse, use] = [before.use, after.use].map((each) => (each.state === 'known' ? each.value : undefined));
  const [oldPods, pods] = [podsOf(before.node), podsOf(after.node)];
  return (
    before.href === after.href &&
    before.isChosen === after.isChosen &&
    before.isFaded === after.isFaded &&
    before.isTile === after.isTile &&
    before.isTabStop === after.isTabStop &&
    before.measure === after.measure &&
    oldUse === use &&
    before.node.label === after.node.label &&
    before.node.health === after.node.health &&
    before.node.available === after.node.available &&
    oldPods?.length === pods?.length &&
    oldPods?.every((pod, place) => pod === pods?.[place]) !== false
  );
}
