import { isDeepStrictEqual } from 'node:util';
import { hostnameLabel, type Node, type NodeCondition, type NodeStatus } from '@berth/api';
import { agentWorkReasons } from '@berth/api/health';
import { withLabelsOfAgent } from './node-labels.ts';

/** An agent's description of its node, from its hello and later messages. */
export interface NodeReport {
  readonly node: Node;
  /** Later status messages, merged over `node.status` field by field. */
  readonly status: NodeStatus;
  /**
   * Conditions that the server observes. A `False` one only replaces an existing one, so that a healthy node causes no
   * write.
   */
  readonly observed?: readonly NodeCondition[];
}

/** The Node object for a joining node. It includes only the fields that an agent may set. */
export function newNode(name: string, report: NodeReport): Node {
  const { providerID, taints } = report.node.spec ?? {};
  return {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: {
      name,
      ...withLabelsOfAgent({}, metadataFrom(name, report)),
    },
    spec: { ...(providerID !== undefined && { providerID }), ...(taints && { taints }) },
  };
}

/** Merges the agent's labels, annotations and first provider ID into `current`; undefined if nothing changes. */
export function mergedNode<T extends Node>(current: T, report: NodeReport): T | undefined {
  const { metadata } = current;
  const { labels, annotations } = withLabelsOfAgent(metadata, metadataFrom(metadata.name ?? '', report));
  const providerID = current.spec.providerID ?? report.node.spec?.providerID;
  const spec = providerID === undefined ? current.spec : { ...current.spec, providerID };
  const isSame =
    providerID === current.spec.providerID &&
    isDeepStrictEqual(labels, current.metadata.labels ?? {}) &&
    isDeepStrictEqual(annotations, current.metadata.annotations ?? {});
  return isSame ? undefined : { ...current, metadata: { ...current.metadata, labels, annotations }, spec };
}

/** `current` with the agent's status and Ready=True; undefined when nothing changes. `wallTime` is RFC 3339. */
export function mergedNodeStatus<T extends Node>(current: T, report: NodeReport, wallTime: string): T | undefined {
  const { conditions: reported = [], ...fields } = { ...report.node.status, ...report.status };
  const wanted = reported.some((condition) => condition.type === 'Ready') ? reported : [...reported, agentReady];
  // After a downgrade, the agent no longer reports these conditions, and nothing else would clear them.
  // A restarted agent omits only `NetworkUnavailable`, which stays until it has applied its rules.
  const isAboutWork = ({ reason }: NodeCondition): boolean =>
    Object.values(agentWorkReasons).some((own) => own === reason);
  const isLeftBehind = (condition: NodeCondition): boolean => isAboutWork(condition) && !reported.some(isAboutWork);
  const stored = (current.status?.conditions ?? []).filter((condition) => !isLeftBehind(condition));
  const observed = (report.observed ?? []).filter(
    ({ status, type }) => status === 'True' || stored.some((condition) => condition.type === type),
  );
  const others = wanted.filter(({ type }) => !observed.some((condition) => condition.type === type));
  const conditions = mergeConditions(stored, [...others, ...observed], wallTime);
  // A downgraded agent no longer has the features that it reported.
  const { declaredFeatures: _declared, features: _features, ...kept } = current.status ?? {};
  const status: NodeStatus = {
    ...kept,
    ...fields,
    ...withDevices('capacity', current.status, fields),
    ...withDevices('allocatable', current.status, fields),
    conditions,
  };
  return isDeepStrictEqual(status, current.status) ? undefined : { ...current, status };
}

/** Keeps extended resources such as `example.com/gpu` that a client wrote to the status, because agents report none. */
function withDevices(
  field: 'capacity' | 'allocatable',
  current: NodeStatus | undefined,
  reported: NodeStatus,
): Pick<NodeStatus, 'capacity' | 'allocatable'> {
  const devices = Object.entries(current?.[field] ?? {}).filter(([name]) => name.includes('/'));
  return devices.length === 0 ? {} : { [field]: { ...Object.fromEntries(devices), ...reported[field] } };
}

// The message does not name the server, so that switching servers causes no write.
const agentReady: NodeCondition = {
  type: 'Ready',
  status: 'True',
  reason: 'AgentReady',
  message: "the node's agent is connected",
};

/** An unchanged condition keeps its timestamps, so that a heartbeat alone causes no write. */
function mergeConditions(
  current: readonly NodeCondition[],
  wanted: readonly NodeCondition[],
  wallTime: string,
): readonly NodeCondition[] {
  const untouched = current.filter(({ type }) => !wanted.some((condition) => condition.type === type));
  const merged = wanted.map((condition): NodeCondition => {
    const before = current.find(({ type }) => type === condition.type);
    if (before !== undefined && sameStatement(before, condition)) return before;
    const lastTransitionTime = before?.status === condition.status ? (before.lastTransitionTime ?? wallTime) : wallTime;
    return { ...condition, lastHeartbeatTime: wallTime, lastTransitionTime };
  });
  return [...untouched, ...merged].sort((a, b) => (a.type < b.type ? -1 : a.type > b.type ? 1 : 0));
}

function sameStatement(a: NodeCondition, b: NodeCondition): boolean {
  return a.status === b.status && a.reason === b.reason && a.message === b.message;
}

function metadataFrom(name: string, { node: { metadata } }: NodeReport) {
  return { labels: { [hostnameLabel]: name, ...metadata.labels }, annotations: metadata.annotations };
}
