import type { ImageInspection, InspectedImage } from '@berth/api';
import { ApiFailure } from '@berth/api/basics';
import { ApiClient, type ApiRequest } from '../src/client/api-client.ts';
import type { ClusterAccess } from '../src/client/kubeconfig.ts';

interface NodeWithImages {
  state: 'ready' | 'not ready' | 'unreachable' | 'offline';
  /** Absent: it has every image. */
  readonly present?: Set<string>;
}

/** Responds in place of the agents. Every pod appears to run on n1. An `offline` node cannot reach the registry. */
export class ClientWithImages extends ApiClient {
  readonly images: Map<string, InspectedImage> = new Map();
  readonly inspections: ImageInspection[] = [];
  nodes: Readonly<Record<string, NodeWithImages>> = { n1: { state: 'ready' } };
  /** Of every node. By default, they are other machines. */
  address = '192.0.2.1';
  /** Of every agent. Without it, a deploy assumes an earlier release. */
  version: string | undefined;
  /** The images that no registry has. */
  readonly unpublished: Set<string> = new Set();
  /** The images that their registry serves only with a login. */
  closed: RegExp | undefined;

  /** The paths of the LoadedImages that exist. */
  readonly records: Set<string> = new Set();
  readonly #cluster: ApiClient | undefined;

  /** With a client, such as that of a VirtualCluster, the other requests go to that client. */
  constructor(cluster: ClusterAccess | ApiClient) {
    super(cluster instanceof ApiClient ? cluster.access : cluster);
    this.#cluster = cluster instanceof ApiClient ? cluster : undefined;
  }

  override asOf(moment: string): ApiClient {
    return this.#cluster?.asOf(moment) ?? super.asOf(moment);
  }

  override open(wanted: ApiRequest): ReturnType<ApiClient['open']> {
    return this.#cluster?.open(wanted) ?? super.open(wanted);
  }

  override withRetries(): ApiClient {
    return this;
  }

  override async text(wanted: ApiRequest): Promise<string> {
    if (wanted.path.endsWith('/nodeimages')) {
      const common = { address: this.address, schedulable: true, architecture: 'amd64', version: this.version };
      const nodes = Object.entries(this.nodes);
      return JSON.stringify({
        items: nodes.map(([name, { state }]) => ({ name, ready: state !== 'not ready', ...common })),
      });
    }
    if (this.records.has(wanted.path)) return '{}';
    const node = this.nodes[/\/nodeimages\/(.+)\/inspect$/.exec(wanted.path)?.[1] ?? ''];
    if (node !== undefined) return this.#inspect(node, wanted.body as ImageInspection);
    const text = await (this.#cluster?.text(wanted) ?? super.text(wanted));
    return wanted.path.endsWith('/pods') ? text.replaceAll('"containers":', '"nodeName":"n1","containers":') : text;
  }

  #inspect({ present, state }: NodeWithImages, inspection: ImageInspection): string {
    const { name, pull } = inspection;
    this.inspections.push(inspection);
    if (state === 'unreachable') throw new ApiFailure(503, 'ServiceUnavailable', 'error trying to reach the agent');
    if (pull === 'never' && present?.has(name) === false) return '';
    if (pull !== 'never') {
      if (state === 'offline') throw new ApiFailure(400, 'BadRequest', 'no route to host');
      if (this.unpublished.has(name)) throw new ApiFailure(400, 'BadRequest', 'manifest unknown');
      if (this.closed?.test(name) && inspection.pullSecrets.length === 0)
        throw new ApiFailure(400, 'BadRequest', 'denied');
      if (pull !== 'resolve') present?.add(name);
    }
    return JSON.stringify(this.images.get(name) ?? { id: name, digests: [], volumes: [] });
  }
}
