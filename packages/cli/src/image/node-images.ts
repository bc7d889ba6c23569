import type { Readable } from 'node:stream';
import {
  type ImageInspection,
  type ImageNode,
  type InspectedImage,
  imageNodeOf,
  type ListedImage,
  type Node,
  nodeImages,
} from '@berth/api';
import { type ApiClient, ApiFailure } from '../client/api-client.ts';
import { retryForCluster } from '../earlier-releases/image-fallback.ts';

/**
 * `image`: an archive as `docker save` writes it. `partial`: the same without some layers of an image that the node has
 * listed. `known`: only the content ID of an image that the node has listed. `files`: a tar archive that becomes the only
 * layer of an image.
 */
export type ArchiveContent = 'image' | 'partial' | 'known' | 'files';

/** The images on the nodes of a cluster, either those of one namespace or all of them. */
export interface NodeImages {
  nodes(): Promise<readonly ImageNode[]>;
  /** Undefined when the agent is too old to list its images. */
  list(node: string): Promise<readonly ListedImage[] | undefined>;
  load(node: string, name: string, archive: Readable, content: ArchiveContent): Promise<void>;
}

export function isForbidden(error: unknown): error is ApiFailure {
  return error instanceof ApiFailure && error.code === 403;
}

const contentType = 'application/x-tar';

/** All images, under any name. It needs the permissions `list nodes` and `nodes/proxy`. */
export function clusterImages(client: ApiClient): NodeImages {
  const pathAt = (node: string): string => `/api/v1/nodes/${encodeURIComponent(node)}/proxy/images`;
  return {
    async nodes() {
      const { items } = await client.json<{ readonly items: readonly Node[] }>({ path: '/api/v1/nodes' });
      return items.map(imageNodeOf);
    },
    async list(node) {
      try {
        return (await client.json<{ readonly items: readonly ListedImage[] }>({ path: pathAt(node) })).items;
      } catch (error) {
        if (error instanceof ApiFailure && error.code === 400) return undefined;
        throw error;
      }
    },
    async load(node, name, stream, content) {
      if (content === 'files')
        throw new Error(`the agent of ${node} is too old to receive directories: upgrade it first`);
      const query = content === 'image' ? {} : { name, content };
      await client.text({ method: 'POST', path: pathAt(node), query, contentType, stream });
    },
  };
}

/** The images of one namespace. Where a server or agent is too old for that, an administrator's permissions still work. */
export class NamespaceImages implements NodeImages {
  readonly #client: ApiClient;
  readonly #path: string;
  readonly #stack: string | undefined;
  readonly #cluster: NodeImages;
  readonly #outdated = new Set<string>();

  /** `stack` is the stack whose deploy sends the images. */
  constructor(client: ApiClient, namespace: string, stack?: string) {
    this.#stack = stack;
    this.#client = client;
    this.#path = `/apis/${nodeImages.group}/v1/namespaces/${namespace}/${nodeImages.plural}`;
    this.#cluster = clusterImages(client);
  }

  async nodes(): Promise<readonly ImageNode[]> {
    try {
      return (await this.#client.json<{ readonly items: readonly ImageNode[] }>({ path: this.#path })).items;
    } catch (error) {
      return await retryForCluster(error, () => this.#cluster.nodes());
    }
  }

  async list(node: string): Promise<readonly ListedImage[] | undefined> {
    try {
      return (await this.#client.json<{ readonly items: readonly ListedImage[] }>({ path: this.#at(node) })).items;
    } catch (error) {
      await retryForCluster(error, () => this.#cluster.list(node), node);
      this.#outdated.add(node);
      return undefined;
    }
  }

  /** Call `list` first, because an archive cannot be sent twice. */
  async load(node: string, name: string, stream: Readable, content: ArchiveContent): Promise<void> {
    if (this.#outdated.has(node)) return await this.#cluster.load(node, name, stream, content);
    const query = { name, content, ...(this.#stack && { stack: this.#stack }) };
    await this.#client.text({ method: 'POST', path: `${this.#at(node)}/load`, query, contentType, stream });
  }

  /** Undefined when the node does not have the image and was not asked to pull it. */
  async inspect(node: string, body: ImageInspection, signal?: AbortSignal): Promise<InspectedImage | undefined> {
    const request = { method: 'POST', path: `${this.#at(node)}/inspect`, body, ...(signal && { signal }) } as const;
    const text = await this.#client.text(request);
    return text === '' ? undefined : (JSON.parse(text) as InspectedImage);
  }

  #at(node: string): string {
    return `${this.#path}/${encodeURIComponent(node)}`;
  }
}
