import {
  hasDigest,
  type ImageNode,
  imageNamespace,
  imageTag,
  type ListedImage,
  namespaceImage,
  runsOn,
  withDefaultTag,
} from '@berth/api';
import { inParallel, listLoadedImages } from '@berth/client';
import type { World } from '@berth/world';
import type { ApiClient } from '../client/api-client.ts';
import { type ListFlags, printJson } from '../terminal/list-output.ts';
import { cellText } from '../terminal/plain-text.ts';
import { formatTable } from '../terminal/table.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { architectureError, megabytes, outgoingImage, sendImages } from './image-transfer.ts';
import { LayerSource } from './layer-source.ts';
import { docker, localImage, shortId } from './local-images.ts';
import { clusterImages, isForbidden, NamespaceImages, type NodeImages } from './node-images.ts';

export interface ImageFlags extends ListFlags {
  readonly node?: readonly string[];
}

interface ImageContext {
  readonly client: ApiClient;
  readonly terminal: Terminal;
  readonly world: World;
}

interface Scope {
  /** Undefined: the whole cluster. */
  readonly namespace: string | undefined;
  readonly images: NodeImages;
  readonly nodes: readonly ImageNode[];
}

const listsAtOnce = 8;

/** `berth image load`: sends images of this machine's Docker Engine to the nodes, and prints the names that pods use for them. */
export async function loadImages(context: ImageContext, names: readonly string[], flags: ImageFlags): Promise<number> {
  await using source = new LayerSource();
  for (const given of names) {
    if (hasDigest(given)) throw new Error(`${given} has a digest, which an archive does not keep: use a tag`);
    const local = await localImage(given);
    const scope = await scopeOf(context.client, { ...flags, namespace: flags.namespace ?? imageNamespace(given) });
    if (!scope.nodes.some(({ ready }) => ready)) throw new Error('no node is ready: see `berth status`');
    const { architecture } = local;
    const others = scope.nodes.filter((node) => !runsOn(architecture, node.architecture));
    const count = scope.nodes.filter((node) => node.ready && !others.includes(node)).length;
    if (others.length > 0 && (count === 0 || flags.node !== undefined))
      throw new Error(architectureError({ name: given, architecture }, others));
    const tagged = withDefaultTag(given);
    const name = scope.namespace === undefined ? tagged : namespaceImage(scope.namespace, given);
    // Nodes that share this engine need only the tag.
    if (name !== tagged) await docker('tag', '--', given, name);
    await sendImages(context, scope.images, [{ ...outgoingImage(name, local, source), ids: local }], scope.nodes);
    const users = scope.namespace === undefined ? 'all namespaces' : `the namespace ${scope.namespace}`;
    context.terminal.line(`${name} is on ${count} ${count === 1 ? 'node' : 'nodes'}, for pods of ${users}`);
    if (scope.namespace === undefined && imageTag(name) === 'latest')
      context.terminal.error('Warning: pods pull the tag latest by default; set `imagePullPolicy: IfNotPresent`');
  }
  return 0;
}

/** `berth image ls`: one row for each name and content. Exit code 1 if a ready node did not respond. */
export async function listImages({ client, terminal }: ImageContext, flags: ImageFlags): Promise<number> {
  const { images, namespace, nodes } = await scopeOf(client, flags);
  const records = (await listLoadedImages(client, namespace)) ?? [];
  const found: (ListedImage & { readonly node: string })[] = [];
  let code = 0;
  await inParallel(nodes, listsAtOnce, async ({ name: node, ready }) => {
    const listed = ready ? await images.list(node).catch((error: Error) => error) : new Error('it is not ready');
    if (!(listed instanceof Error)) {
      found.push(...listed.map((image) => ({ ...image, node })));
      return;
    }
    terminal.error(`Warning: the images of ${node} are not listed: ${listed.message}`);
    if (ready) code = 1;
  });
  const items = [...Map.groupBy(found, ({ id, contentId = id, name }) => `${name} ${contentId}`)]
    .sort(([one], [other]) => (one < other ? -1 : 1))
    .flatMap(([, [first, ...others]]) => {
      if (first === undefined) return [];
      const { contentId, id, name, sizeBytes } = first;
      const named = records.filter(({ spec }) => spec.image === name);
      const own = named.find(({ spec }) => spec.contentId === contentId);
      const state = own === undefined && named.length > 0 ? 'Outdated' : own?.placement?.state;
      return [{ name, id, sizeBytes, nodes: [first, ...others].map(({ node }) => node).sort(), state }];
    });
  for (const { placement, spec } of records)
    if (placement?.message !== undefined) terminal.error(cellText(`Warning: ${spec.image}: ${placement.message}`));
  const rows = items.map(({ id, name, nodes: holders, sizeBytes, state = '' }) => {
    const where = holders.length === nodes.length && nodes.length > 1 ? `all ${nodes.length}` : holders.join(',');
    return [name, shortId(id), `${megabytes(sizeBytes)} MB`, where, state].map(cellText);
  });
  if (flags.output === 'json') printJson(terminal, { items });
  else if (rows.length === 0) terminal.error('No images found');
  else for (const line of formatTable([['IMAGE', 'ID', 'SIZE', 'NODES', 'COPIES'], ...rows])) terminal.line(line);
  return code;
}

/** Without a namespace: the whole cluster for users who may list nodes, and the namespace of the current context for others. */
async function scopeOf(
  client: ApiClient,
  {
    allNamespaces,
    namespace,
    node: chosen,
  }: Omit<ImageFlags, 'namespace'> & { readonly namespace?: string | undefined },
): Promise<Scope> {
  const images = namespace === undefined ? clusterImages(client) : new NamespaceImages(client, namespace);
  let all: readonly ImageNode[];
  try {
    all = await images.nodes();
  } catch (error) {
    if (namespace !== undefined || allNamespaces === true || !isForbidden(error)) throw error;
    return await scopeOf(client, { namespace: client.namespace, ...(chosen && { node: chosen }) });
  }
  const unknown = chosen?.find((wanted) => !all.some(({ name }) => name === wanted));
  if (unknown !== undefined) throw new Error(`--node: node ${unknown} not found`);
  return { namespace, images, nodes: all.filter(({ name }) => chosen?.includes(name) ?? true) };
}
