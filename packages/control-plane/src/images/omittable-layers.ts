import { Readable } from 'node:stream';
import { json } from 'node:stream/consumers';
import {
  type ImageInspection,
  type InspectedImage,
  imageNamespace,
  type ListedImage,
  resources,
  sharedLayers,
} from '@berth/api';
import type { CopiedLayers, LoadedImageSpec } from '@berth/api/images';
import { askAboutImage, type ImageAgents } from './agent-images.ts';

/**
 * How many of the lowest layers a copy can leave out: those that the namespace has on the target, or those of the base
 * image, which the target then pulls with the namespace's logins. The target checks that again.
 */
export async function omittableLayers(
  agents: ImageAgents,
  spec: LoadedImageSpec,
  { source, target }: Readonly<Record<'source' | 'target', string>>,
  signal: AbortSignal,
): Promise<number> {
  const namespace = imageNamespace(spec.image);
  if (namespace === undefined) return 0;
  const ask = async <T>(node: string, request: Parameters<typeof askAboutImage>[4]): Promise<T> =>
    (await json(await askAboutImage(agents, node, spec, signal, request))) as T;
  const [{ base, layers }, { items }] = await Promise.all([
    ask<CopiedLayers>(source, { action: 'layers' }),
    ask<{ readonly items: readonly ListedImage[] }>(target, { action: '' }),
  ]);
  const shared = Math.max(0, ...items.map((image) => sharedLayers(layers, image.layers)));
  if (base === undefined || base.layerCount <= shared) return shared;
  const pullSecrets = agents.cache
    .of(resources.secrets)
    .list(namespace)
    .flatMap(({ data = {}, type }) => (type === 'kubernetes.io/dockerconfigjson' ? [data] : []));
  const inspection: ImageInspection = { name: base.name, pull: 'base', pullSecrets };
  const body = Readable.from([Buffer.from(JSON.stringify(inspection))]);
  const pulled = await ask<InspectedImage>(target, { action: 'inspect', body }).catch(() => undefined);
  return Math.max(shared, sharedLayers(layers, pulled?.layers));
}
