import { type CSSProperties, memo, type ReactElement } from 'react';
import { type FleetNode, type Measure, type Site, shareOf } from '../model/fleet.ts';
import { moveFocus } from '../shell/arrow-keys.ts';
import type { Routing } from '../shell/routing.ts';

/** What the size of a node shows. */
export interface Size {
  readonly measure: Measure;
  of(node: FleetNode): number;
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
  readonly use: number;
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
  const percent = `${Math.round(use * 100)}%`;
  const pods = node.pods.length === 1 ? '1 pod' : `${node.pods.length} pods`;
  return (
    <a
      className="node"
      href={href}
      tabIndex={isTabStop || isChosen ? 0 : -1}
      data-health={node.health}
      data-cordoned={node.isCordoned}
      data-faded={isFaded}
      aria-current={isChosen}
      {...(isTile ? {} : { 'aria-label': `${node.name} ${percent} in use, ${node.label}, ${pods}` })}
      title={`${node.name} · ${node.label} · ${percent} · ${pods}`}
      style={{ '--use': use } as CSSProperties}
    >
      {isTile ? <NodeLoad node={node} measure={measure} percent={percent} pods={pods} /> : null}
    </a>
  );
}, isSameMark);

interface NodeLoadProps extends Pick<NodeMarkProps, 'measure' | 'node'> {
  readonly percent: string;
  readonly pods: string;
}

/** The pods of a node, each as large as its share. */
function NodeLoad({ measure, node, percent, pods }: NodeLoadProps): ReactElement {
  return (
    <>
      <span className="name">{node.name}</span>
      <span className="load" aria-hidden="true">
        {node.pods.map((pod) => (
          <i
            key={pod.uid}
            className="mark"
            data-health={pod.health}
            style={{ '--share': shareOf(pod.requests[measure], node.available[measure]) } as CSSProperties}
          />
        ))}
      </span>
      <span className="figure">
        {percent}
        <span className="unseen">
          {' '}
          in use, {node.label}, {pods}
        </span>
      </span>
    </>
  );
}

function isSameMark(before: NodeMarkProps, after: NodeMarkProps): boolean {
  return (
    before.href === after.href &&
    before.isChosen === after.isChosen &&
    before.isFaded === after.isFaded &&
    before.isTile === after.isTile &&
    before.isTabStop === after.isTabStop &&
    before.measure === after.measure &&
    before.use === after.use &&
    before.node.label === after.node.label &&
    before.node.health === after.node.health &&
    before.node.available === after.node.available &&
    before.node.pods.length === after.node.pods.length &&
    before.node.pods.every((pod, place) => pod === after.node.pods[place])
  );
}
