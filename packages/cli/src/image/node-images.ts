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

/**
 * `image`: an archive as `docker save` writes it. `partial`: the same without some layers of an image that the node has
 * listed. `known`: only the content ID of an image that the node has listed. `files`: a tar archive that becomes the only
 * layer of an image.
 */
export type ArchiveContent = 'image' | 'partial' | 'known' | 'files';

/** The images on the nodes of a cluster, either those of one namespace or all of them. */
export interface NodeImages {
  nodes(): Promise<readonly ImageNode[]>;
  list(node: string): Promise<readonly ListedImage[]>;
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
      return (await client.json<{ readonly items: readonly ListedImage[] }>({ path: pathAt(node) })).items;
    },
    async load(node, name, stream, content) {
      const query = content === 'image' ? {} : { name, content };
      await client.text({ method: 'POST', path: pathAt(node), query, contentType, stream });
    },
  };
}

/** The images of one namespace. */
export class NamespaceImages implements NodeImages {
  readonly #client: ApiClient;
  readonly #path: string;
  readonly #stack: string | undefined;

  /** `stack` is the stack whose deploy sends the images. */
  constructor(client: ApiClient, namespace: string, stack?: string) {
    this.#stack = stack;
    this.#client = client;
    this.#path = `/apis/${nodeImages.group}/v1/namespaces/${namespace}/${nodeImages.plural}`;
  }

  async nodes(): Promise<readonly ImageNode[]> {
    return (await this.#client.json<{ readonly items: readonly ImageNode[] }>({ path: this.#path })).items;
  }

  async list(node: string): Promise<readonly ListedImage[]> {
    return (await this.#client.json<{ readonly items: readonly ListedImage[] }>({ path: this.#at(node) })).items;
  }

  async load(node: string, name: string, stream: Readable, content: ArchiveContent): Promise<void> {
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
