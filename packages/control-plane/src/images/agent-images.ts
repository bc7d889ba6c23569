import type { IncomingMessage } from 'node:http';
import { finished, type Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { recordNamespace, resources } from '@berth/api';
import { type ImageBackup, imageSources, type LoadedImage, type LoadedImageSpec } from '@berth/api/images';
import type { ObjectCache } from '@berth/registry';
import { messageOf, type World } from '@berth/world';
import type { Outbound } from '../http/outbound-port.ts';
import { exchange } from '../streams/proxy/proxy-exchange.ts';

export interface ImageAgents {
  readonly cache: Pick<ObjectCache, 'of' | 'onChange'>;
  readonly outbound: Pick<Outbound, 'connectToTarget'>;
  readonly world: World;
}

export type ReadImageBackup = (backup: ImageBackup, signal: AbortSignal) => Readable;

/** A copy fails after this time plus its size at the lowest rate. The engines are silent while they pack and unpack. */
const copyMsMin = 10 * 60_000;
const bytesPerMsMin = 100;
/** Further nodes are not asked in one attempt. */
const sourcesMax = 3;

interface AgentRequest {
  /** With `copy`, it reads the image from the node, or stores the `body` there. */
  readonly action: '' | 'copy' | 'inspect' | 'layers';
  readonly body?: Readable;
  /** The number of the lowest layers that a copy lacks. */
  readonly omitted?: number;
}

/** The node checks the namespace and the ID. */
export async function askAboutImage(
  { outbound }: ImageAgents,
  nodeName: string,
  { contentId, image: name, namespaceUid: uid, sizeBytes = 0 }: LoadedImageSpec,
  signal: AbortSignal,
  { action, body, omitted = 0 }: AgentRequest,
): Promise<IncomingMessage> {
  const connection = await outbound.connectToTarget({ port: 0, route: { kind: 'node', nodeName, podUid: '' } }, signal);
  const query = new URLSearchParams({ uid, name, contentId, sizeBytes: String(sizeBytes), omitted: String(omitted) });
  const path = `/images/${recordNamespace(name)}/${action}?${query}`;
  const response = exchange(connection, 'localhost', { method: body ? 'POST' : 'GET', path, headers: {}, body });
  if (body !== undefined) finished(body, (error) => error && connection.destroy(error));
  const { message } = await response;
  if (message.statusCode !== 200) throw new Error((await text(message)).trim());
  return message;
}

/**
 * Calls `use` with the archive from one node after another, and last from `readBackup`, until it succeeds. With
 * `omittable`, an archive without that number of the lowest layers comes first.
 */
export async function withArchive<T>(
  agents: ImageAgents,
  image: LoadedImage,
  signal: AbortSignal,
  readBackup: ReadImageBackup,
  use: (archive: Readable, signal: AbortSignal, omitted: number) => Promise<T>,
  omittable?: (source: string, signal: AbortSignal) => Promise<number>,
): Promise<T> {
  const { cache, world } = agents;
  const nodes = () => imageSources(image, cache.of(resources.nodes).list());
  const { backup } = image.copies ?? {};
  const limitMs = Math.min(2 ** 30, copyMsMin + (image.spec.sizeBytes ?? 0) / bytesPerMsMin);
  let failure = 'no ready node has it';
  const partial = omittable ? nodes().slice(0, 1) : [];
  for (const [index, source] of [...partial, ...nodes().slice(0, sourcesMax), ...(backup ? [backup] : [])].entries()) {
    const isNode = typeof source === 'string';
    const ended = new AbortController();
    const own = AbortSignal.any([signal, ended.signal]);
    using _limit = world.timers.after(limitMs, () => ended.abort(new Error('the copy did not finish in time')));
    // The connection to a node that has lost its power stays open.
    using _watch = cache.onChange(
      ({ key }) => {
        if (key === source && !nodes().includes(key)) ended.abort(new Error('the source is no longer ready'));
      },
      { resources: [resources.nodes.resource] },
    );
    let archive: Readable | undefined;
    try {
      const isPartial = isNode && omittable !== undefined && index < partial.length;
      const omitted = isPartial ? await omittable(source, own) : 0;
      if (isPartial && omitted === 0) continue;
      const request = { action: 'copy', omitted } as const;
      archive = isNode ? await askAboutImage(agents, source, image.spec, own, request) : readBackup(source, own);
      return await use(archive, own, omitted);
    } catch (error) {
      signal.throwIfAborted();
      failure = `${messageOf(ended.signal.reason ?? error)} (from ${isNode ? source : 'the backup'})`;
    } finally {
      ended.abort();
      archive?.destroy();
    }
  }
  throw new Error(failure);
}
