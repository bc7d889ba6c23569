import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, proxySubresource, statusSubresource } from '../../kind/kind.ts';
import { deepEqual } from '../../schema/deep-equal.ts';
import { filled } from '../../schema/field.ts';
import { flag, list, nested, text, texts } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { addressText } from '../../schema/text-formats.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { nodeColumns } from './node-columns.ts';
import { fillNodeSpec } from './node-defaults.ts';
import { type NodeConfigSource, type NodeStatus, nodeConfigSource, nodeStatus } from './node-status.ts';
import { checkNodeSpec, checkNodeStatus, warnOfNodeSpec } from './node-validation.ts';
import { type Taint, taint } from './taint.ts';
import { zoneLabel } from './topology-labels.ts';

export interface NodeSpec {
  readonly podCIDR?: string;
  readonly externalID?: string;
  readonly providerID?: string;
  readonly unschedulable?: boolean;
  readonly taints?: readonly Taint[];
  readonly configSource?: NodeConfigSource;
  readonly podCIDRs?: readonly string[];
}

const nodeSpec: Message<NodeSpec> = message({
  name: 'core.v1.NodeSpec',
  description: 'The configuration of a Node.',
  fields: {
    podCIDR: text(1, 'The IP range for pods on this node. Assigned by the server.', { format: addressText }),
    externalID: text(2, 'Deprecated and unused.'),
    providerID: text(3, 'The ID of the machine at its cloud provider.'),
    unschedulable: flag(4, 'Whether the node is cordoned, so that no new pods are scheduled on it.'),
    taints: list(5, 'Taints that repel pods without a matching toleration.', taint, atomicList),
    configSource: nested(6, 'Deprecated and unused.', nodeConfigSource, {
      unsupported: 'configuring nodes through the API is not served by Berth yet',
    }),
    podCIDRs: texts(7, 'All IP ranges for pods on this node. The first equals podCIDR.', {
      listType: 'set',
      each: { format: addressText },
      patchStrategy: 'merge',
    }),
  },
  fill: fillNodeSpec,
  check: checkNodeSpec,
  warn: warnOfNodeSpec,
});

export interface Node extends ApiObject {
  readonly spec: NodeSpec;
  readonly status?: NodeStatus;
}

const nodeMessage: Message<Node> = message({
  name: 'core.v1.Node',
  description: 'A machine that runs pods.',
  fields: {
    ...apiObjectFields,
    spec: filled(nested(2, 'The configuration of the node.', nodeSpec)),
    status: nested(3, 'The observed state of the node.', nodeStatus, { default: {} }),
  },
});

/** A node's pod CIDR cannot change once it is assigned, because its pods have addresses from it. */
function checkUpdate({ spec }: Node, old: Node, errors: FieldErrorList): void {
  const given = old.spec.podCIDRs ?? [];
  if (given.length > 0 && !deepEqual(spec.podCIDRs ?? [], given)) {
    errors.forbidden('spec.podCIDRs', 'node updates may not change podCIDR except from "" to valid');
  }
  if (spec.externalID !== old.spec.externalID) errors.forbidden('spec.externalID', 'may not be updated');
  const provider = old.spec.providerID;
  if (provider !== undefined && spec.providerID !== provider) {
    errors.forbidden('spec.providerID', 'node updates may not change providerID except from "" to valid');
  }
}

export const node: Kind<Node> = kind({
  group: '',
  version: 'v1',
  kind: 'Node',
  plural: 'nodes',
  singular: 'node',
  shortNames: ['no'],
  namespaced: false,
  message: nodeMessage,
  verbs: allVerbs,
  subresources: [statusSubresource, proxySubresource('NodeProxyOptions')],
  nameError: checkDnsSubdomain,
  prepareForUpdate: ({ spec }, old) => {
    if (spec.podCIDR === undefined && old.spec.podCIDR !== undefined) spec.podCIDR = old.spec.podCIDR;
    if (spec.podCIDRs === undefined && old.spec.podCIDRs !== undefined) spec.podCIDRs = [...old.spec.podCIDRs];
  },
  checkUpdate,
  checkClientStatus: checkNodeStatus,
  columns: nodeColumns,
  selectableFields: { 'spec.unschedulable': ({ spec }) => String(spec.unschedulable === true) },
});

export function zoneOfNode({ metadata }: Node): string {
  return metadata.labels?.[zoneLabel] ?? '';
}

export function isNodeReady(node: Node): boolean {
  return readyCondition(node)?.status === 'True';
}

export function readyCondition({
  status,
}: Node): NonNullable<NonNullable<Node['status']>['conditions']>[number] | undefined {
  return status?.conditions?.find(({ type }) => type === 'Ready');
}
