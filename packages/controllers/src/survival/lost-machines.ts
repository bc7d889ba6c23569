import { type Kind, type Node, type Pod, resources, type Stored } from '@berth/api';
import type { KindView, View } from '../controller.ts';
import { isFinished } from '../pod-state.ts';
import { claimedVolume, isReady, lastingClaims } from '../volume-copy/claimed-volume.ts';

const { nodes, pods } = resources;

/** A voting server. It shares a machine with the node that has its name or its host as an address. */
export interface SurvivalServer {
  readonly name: string;
  readonly host?: string;
  readonly isDown?: boolean;
}

/** Machines that are lost together. */
export interface Loss {
  readonly nodes: readonly string[];
  /** Further servers, besides those on the nodes' machines. */
  readonly servers?: readonly string[];
  /** By the UID of a lost pod, where the scheduler would put its replacement. Undefined if it was not asked. */
  readonly replacements: ReadonlyMap<string, string> | undefined;
}

export function nodeOfServer({ host, name }: SurvivalServer, view: View): string | undefined {
  const hasHost = ({ status }: Node): boolean => status?.addresses?.some(({ address }) => address === host) === true;
  return (view.of(nodes).get(name) ?? view.of(nodes).list().find(hasHost))?.metadata.name;
}

/** A server that is down, or whose node is not ready, counts as lost already. */
export function losesQuorum(loss: Omit<Loss, 'replacements'>, servers: readonly SurvivalServer[], view: View): boolean {
  const left = servers.filter((server) => {
    const node = nodeOfServer(server, view);
    if (server.isDown === true || loss.servers?.includes(server.name)) return false;
    return node === undefined || (!loss.nodes.includes(node) && isReady(node, view));
  });
  return servers.length > 0 && 2 * left.length <= servers.length;
}

/**
 * The cluster as a failover would find it. The lost nodes supply no image. The replacements have taken their capacity,
 * and so have the pods of all other failovers, because nothing decides which comes first. `own` stay where they are.
 */
export function viewAfter(loss: Loss, own: readonly Stored<Pod>[], view: View): View {
  const arriving = Map.groupBy(
    loss.nodes
      .flatMap((name) => view.of(pods).by('node', name))
      .filter((pod) => !isFinished(pod) && !own.includes(pod)),
    (pod) => loss.replacements?.get(pod.metadata.uid) ?? standbyNodeOf(pod, view),
  );
  const remaining = view
    .of(nodes)
    .list()
    .filter(({ metadata }) => !loss.nodes.includes(metadata.name));
  const present = view.of(pods);
  const changed: Readonly<Record<string, unknown>> = {
    [nodes.resource]: { get: (key) => view.of(nodes).get(key), list: () => remaining } satisfies Partial<
      KindView<Node>
    >,
    [pods.resource]: {
      get: (key) => present.get(key),
      list: (namespace) => present.list(namespace),
      ownedBy: (uid) => present.ownedBy(uid),
      by: (index, value) => [...present.by(index, value), ...((index === 'node' && arriving.get(value)) || [])],
    } satisfies Partial<KindView<Pod>>,
  };
  const of = (kind: Kind | string): unknown => {
    const resource = typeof kind === 'string' ? kind : kind.resource;
    return changed[resource] ?? view.of(resource);
  };
  return { of } as View;
}

function standbyNodeOf(pod: Pod, view: View): string | undefined {
  const standbys = lastingClaims(pod, view).map((claim) => claimedVolume(claim, view)?.copies.standby);
  return standbys.every((standby) => standby?.complete !== undefined) ? standbys[0]?.nodeName : undefined;
}
