import type { Draft } from '../../schema/message.ts';
import type { Container } from './container.ts';
import { imageTag, isImageReference } from './image-reference.ts';

/** Images that may change under the same name are pulled each time. */
export function fillContainer(container: Pick<Draft<Container>, 'image' | 'imagePullPolicy'>): void {
  const { image = '' } = container;
  container.imagePullPolicy ??= imageTag(image) === 'latest' && isImageReference(image) ? 'Always' : 'IfNotPresent';
}
