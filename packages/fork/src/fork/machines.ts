import { hostnameLabel, type Node, resources, zoneLabel } from '@berth/api';
import type { WriteContext } from '@berth/registry';
import { nearestNames, ScenarioError, type Target } from '@berth/scenario';
import type { ModelledNode, NodePower } from '../model/modelled-node.ts';
import type { Fork } from './fork.ts';

export interface Machines {
  readonly nodes: readonly ModelledNode[];
  readonly servers: readonly string[];
}

/** For writes that stand for machines, which need no permission. */
export const modelContext: WriteContext = {
  requester: { user: 'berth:fork', groups: ['system:masters'] },
  cause: 'user:berth:fork',
};

export function zonesOf({ model, servers }: Fork): readonly string[] {
  const zones = new Set([...model.nodes.values(), ...servers.servers].map(({ zone }) => zone));
  return [...zones].filter((zone) => zone !== '').sort((a, b) => a.localeCompare(b, 'en', { numeric: true }));
}

/** Throws a `ScenarioError` if the fork has no such machine. */
export function machinesOf(fork: Fork, { kind, name }: Target): Machines {
  const { model, servers } = fork;
  const nodes = kind === 'zone' ? model.inZone(name) : kind === 'node' ? [model.nodes.get(name) ?? []].flat() : [];
  const found = servers.servers.filter(
    (server) => (kind === 'zone' ? server.zone : kind === 'server' && server.name) === name,
  );
  if (nodes.length + found.length > 0) return { nodes, servers: found.map((server) => server.name) };
  const known = {
    zone: zonesOf(fork),
    node: [...model.nodes.keys()],
    server: fork.state.header.servers.map((each) => each.name),
  }[kind];
  if (known.length > 10) throw new ScenarioError(`${kind} "${name}" not found${nearestNames(name, known)}`);
  const listed = known.join(', ');
  const none = kind === 'zone' ? `no node that you may list has the label ${zoneLabel}` : `you may list no ${kind}`;
  throw new ScenarioError(`${kind} "${name}" not found; ${known.length === 0 ? none : `the ${kind}s are ${listed}`}`);
}

/** A silent server counts as down. */
export function setPower({ model, servers }: Fork, machines: Machines, power: NodePower): void {
  for (const node of machines.nodes) model.setPower(node, power);
  servers.setPower(machines.servers, power === 'on');
}

/** Adds an empty, ready node with the labels, taints and capacity of another. Resolves to its name. */
export async function addNodeLike({ core, model }: Fork, { name: like, node }: ModelledNode): Promise<string> {
  let number = 1;
  while (model.nodes.has(`${like}-like-${number}`)) number++;
  const name = `${like}-like-${number}`;
  const { addresses: _addresses, conditions: _conditions, images: _images, ...status } = node.status ?? {};
  const taints = node.spec.taints?.filter(({ key }) => !key.startsWith('node.kubernetes.io/')) ?? [];
  const copy: Node = {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name, labels: { ...node.metadata.labels, [hostnameLabel]: name } },
    spec: { taints },
    status: { ...status, conditions: [{ type: 'Ready', status: 'True', reason: 'AgentReady' }] },
  };
  await core.registry.create(resources.nodes, undefined, copy, modelContext);
  return name;
}
