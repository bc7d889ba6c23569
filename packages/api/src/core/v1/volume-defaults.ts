import type { Draft } from '../../schema/message.ts';
import { imageTag } from './image-reference.ts';
import type { Volume } from './volume.ts';

/** A volume without a source is an empty directory. An image volume has the default pull policy of a container. */
export function fillVolume(volume: Draft<Volume>): void {
  if (Object.keys(volume).every((field) => field === 'name')) volume.emptyDir = {};
  const { image } = volume;
  if (image === undefined || image.pullPolicy !== undefined) return;
  volume.image = { ...image, pullPolicy: imageTag(image.reference ?? '') === 'latest' ? 'Always' : 'IfNotPresent' };
}
