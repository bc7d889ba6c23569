import { isIPv4 } from 'node:net';
import {
  cidrContains,
  type Kind,
  type Message,
  type Node,
  type NodeStatus,
  nodeIpv6Address,
  type Pod,
  type PodStatus,
  parseCidr,
  parseIpv4,
  removeAfterAnnotation,
  resources,
  type Stored,
} from '@berth/api';
import { providerIdError, removeAfterError } from '@berth/api/basics';
import { publicAddressAnnotation } from '@berth/api/overlay';
import type { ObjectCache } from '@berth/registry';
import type { agentV1 } from '@berth/wire';
import type { Logger } from 'pino';
import type { RecordEvent } from '../loops/event-recorder.ts';
import { parseNodeStatus, parsePodStatus } from './agent-message.ts';
import { isOwnLabel } from './node-labels.ts';
import { type OnDropped, validFields } from './valid-fields.ts';

/** The size limit for one JSON field of an agent's message. The largest, a status with 50 images, is a tenth of it. */
const reportBytesMax = 256 * 1024;
/** The maximum number of distinct errors per session that are recorded as events. */
const recordedMax = 20;
const reasonLengthMax = 128;
const messageLengthMax = 1_024;

const nodeMetadata: Message<Node['metadata']> = messageOf(resources.nodes, 'metadata');
const nodeSpec: Message<Node['spec']> = messageOf(resources.nodes, 'spec');
const nodeStatus: Message<NodeStatus> = messageOf(resources.nodes, 'status');
const podStatus: Message<PodStatus> = messageOf(resources.pods, 'status');

/** Enough for the 100 names that an agent lists. A longer value is dropped. */
const missingDirectoriesLengthMax = 32_000;

export interface ReportCheckOptions {
  readonly nodeName: string;
  readonly cache: Pick<ObjectCache, 'of'>;
  readonly log: Logger;
  readonly recordEvent: RecordEvent;
}

/**
 * Validates everything that one agent reports in a session. Forbidden or invalid values are dropped and recorded in a
 * warning event on the Node; the rest is accepted. So a faulty node can affect only its own objects.
 */
export class ReportCheck {
  readonly #options: ReportCheckOptions;
  readonly #recorded = new Set<string>();

  constructor(options: ReportCheckOptions) {
    this.#options = options;
  }

  /** The node as the hello describes it. */
  node(given: Node): Node {
    const { metadata, spec, status } = given;
    const { labels = {}, annotations } = validFields(nodeMetadata, { ...metadata }, this.#onDropped);
    const { providerID, taints } = validFields(
      nodeSpec,
      { providerID: spec.providerID, taints: spec.taints },
      this.#onDropped,
    );
    return {
      apiVersion: 'v1',
      kind: 'Node',
      metadata: {
        labels: this.#ownLabels(labels),
        ...(annotations === undefined ? {} : { annotations: this.#ownAnnotations(annotations) }),
      },
      spec: {
        ...(taints && { taints }),
        ...(providerID !== undefined && this.#isOwnProviderId(providerID) && { providerID }),
      },
      status: this.#status(status ?? {}),
    };
  }

  nodeStatus(bytes: Uint8Array): NodeStatus | undefined {
    const status = this.#isTooLong(bytes, 'status of the node') ? undefined : parseNodeStatus(bytes);
    return status === undefined ? undefined : this.#status(status);
  }

  missingDirectories({ missingDirectories: text }: agentV1.NodeStatus): string | undefined {
    if (text === undefined || text.length <= missingDirectoriesLengthMax) return text;
    this.#onDropped(
      `list of missing directories: it has ${text.length} characters, the limit is ${missingDirectoriesLengthMax}`,
    );
    return undefined;
  }

  podStatus(
    { name, namespace, uid }: Pick<agentV1.PodStatus, 'namespace' | 'name' | 'uid'>,
    bytes: Uint8Array,
  ): PodStatus | undefined {
    if (bytes.length === 0 || this.#isTooLong(bytes, `status of pod ${uid}`)) return undefined;
    const given = parsePodStatus(bytes);
    if (given === undefined) return undefined;
    const status = validFields(podStatus, { ...given }, this.#onDropped);
    const { podIP, podIPs = [], ...rest } = status;
    const found = this.#options.cache.of(resources.pods).get(`${namespace}/${name}`);
    const pod = found?.metadata.uid === uid && found.spec.nodeName === this.#options.nodeName ? found : undefined;
    const isGood = (ip: string): boolean => this.#isPodAddress(ip, pod);
    const addresses = podIPs.filter(({ ip = '' }) => isGood(ip));
    return {
      ...rest,
      ...(podIP !== undefined && isGood(podIP) ? { podIP } : {}),
      ...(addresses.length === 0 ? {} : { podIPs: addresses }),
    };
  }

  event(event: agentV1.AgentEvent): agentV1.AgentEvent {
    return {
      ...event,
      reason: event.reason.slice(0, reasonLengthMax),
      message: event.message.slice(0, messageLengthMax),
      fieldPath: event.fieldPath.slice(0, messageLengthMax),
    };
  }

  #status(given: NodeStatus): NodeStatus {
    const { addresses, ...status } = validFields(nodeStatus, { ...given }, this.#onDropped);
    if (addresses === undefined) return status;
    const bootId = status.nodeInfo?.bootID ?? this.#self()?.status?.nodeInfo?.bootID ?? '';
    // Readers take the first InternalIP as the IPv4 address, also in earlier releases.
    let hasIpv4 = false;
    const good = addresses.filter(({ type, address }) => {
      if (type !== 'InternalIP' && type !== 'ExternalIP') return true;
      const isValid = isIPv4(address) || (hasIpv4 && type === 'InternalIP' && nodeIpv6Address(address) === address);
      const problem = isValid
        ? this.#holder(address, bootId)
        : 'it is not an IPv4 address, or an IPv6 address after one';
      hasIpv4 ||= type === 'InternalIP' && problem === undefined;
      if (problem !== undefined) this.#onDropped(`address ${JSON.stringify(address)}: ${problem}`);
      return problem === undefined;
    });
    // Without a valid address, the node keeps its current ones.
    return good.length === 0 ? status : { ...status, addresses: good };
  }

  /**
   * Reports another node that owns the address. Nodes on one machine may share it; they are recognized by their common
   * boot ID.
   */
  #holder(address: string, bootId: string): string | undefined {
    const { cache, nodeName } = this.#options;
    if (hasAddress(this.#self(), address)) return undefined;
    const other = cache
      .of(resources.nodes)
      .list()
      .find((node) => node.metadata.name !== nodeName && isReady(node) && hasAddress(node, address));
    const isNeighbour = bootId !== '' && other?.status?.nodeInfo?.bootID === bootId;
    return other === undefined || isNeighbour ? undefined : `it belongs to node ${other.metadata.name}`;
  }

  /** An autoscaler deletes the machine that the ID names. A lost node may be an earlier name of the same machine. */
  #isOwnProviderId(id: string): boolean {
    const stored = this.#self()?.spec.providerID;
    if (stored === id) return true;
    const other = this.#options.cache
      .of(resources.nodes)
      .list()
      .find((node) => node.spec.providerID === id && isReady(node));
    const problem =
      stored === undefined
        ? (providerIdError(id) ?? (other && `it belongs to node ${other.metadata.name}`))
        : `the node has ${JSON.stringify(stored)}, which cannot be changed; remove the node and join it again`;
    if (problem !== undefined) this.#onDropped(`provider ID ${JSON.stringify(id.slice(0, 200))}: ${problem}`);
    return problem === undefined;
  }

  #isPodAddress(ip: string, pod: Stored<Pod> | undefined): boolean {
    const node = this.#self();
    const block = node?.spec.podCIDR;
    const isOwn = pod?.spec.hostNetwork === true && hasAddress(node, ip);
    const isInBlock = isIPv4(ip) && (block === undefined || cidrContains(parseCidr(block), parseIpv4(ip)));
    if (isOwn || isInBlock) return true;
    this.#onDropped(`pod address ${JSON.stringify(ip)}: it is not in the node's pod CIDR ${block}`);
    return false;
  }

  #ownLabels(labels: Readonly<Record<string, string>>): Readonly<Record<string, string>> {
    const entries = Object.entries(labels).filter(([key, value]) => {
      const isOwn = isOwnLabel(key, value);
      if (!isOwn) this.#onDropped(`label ${key}: only an administrator may set this label`);
      return isOwn;
    });
    return Object.fromEntries(entries);
  }

  #ownAnnotations(annotations: Readonly<Record<string, string>>): Readonly<Record<string, string>> {
    const { [publicAddressAnnotation]: address, ...own } = annotations;
    if (address !== undefined)
      this.#onDropped(`annotation ${publicAddressAnnotation}: only an administrator may set it`);
    const { [removeAfterAnnotation]: removeAfter, ...others } = own;
    const error = removeAfter === undefined ? undefined : removeAfterError(removeAfter);
    if (error !== undefined) this.#onDropped(`annotation ${removeAfterAnnotation}: ${error}`);
    return error === undefined ? own : others;
  }

  #isTooLong(bytes: Uint8Array, what: string): boolean {
    if (bytes.length <= reportBytesMax) return false;
    this.#onDropped(`${what}: it has ${bytes.length} bytes, the limit is ${reportBytesMax}`);
    return true;
  }

  #self(): Stored<Node> | undefined {
    return this.#options.cache.of(resources.nodes).get(this.#options.nodeName);
  }

  readonly #onDropped: OnDropped = (what) => {
    const { log, nodeName, recordEvent } = this.#options;
    if (this.#recorded.has(what) || this.#recorded.size >= recordedMax) return;
    if (this.#recorded.size === 0)
      log.warn(
        { node: nodeName, first: what },
        'the node reported invalid or forbidden values; its Node events list what was dropped',
      );
    this.#recorded.add(what);
    const about = { kind: 'Node', apiVersion: 'v1', name: nodeName, uid: this.#self()?.metadata.uid ?? nodeName };
    const message = `dropped from the node's report: ${what}`.slice(0, messageLengthMax);
    recordEvent({ about, type: 'Warning', reason: 'ReportLeftOut', message, component: 'berth-server' });
  };
}

function messageOf<T extends object>({ kind, message }: Pick<Kind, 'kind' | 'message'>, part: string): Message<T> {
  const type = message.fieldsByName.get(part)?.type;
  if (type?.kind !== 'message') throw new Error(`${kind}.${part} is not a message`);
  return type.message as Message<T>;
}

function hasAddress(node: Node | undefined, address: string): boolean {
  return node?.status?.addresses?.some((known) => known.address === address) === true;
}

function isReady({ status }: Node): boolean {
  return status?.conditions?.some(({ type, status: value }) => type === 'Ready' && value === 'True') === true;
}
