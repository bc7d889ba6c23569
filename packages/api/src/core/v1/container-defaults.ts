import type { Draft } from '../../schema/message.ts';
import type { Container } from './container.ts';
import { imageTag, isImageReference } from './image-reference.ts';

/** Defaults the pull policy to Always for the tag `latest`, whose image is expected to change. */
export function fillContainer(container: Pick<Draft<Container>, 'image' | 'imagePullPolicy'>): void {
  const { image = '' } = container;
  container.imagePullPolicy ??= imageTag(image) === 'latest' && isImageReference(image) ? 'Always' : 'IfNotPresent';
}
