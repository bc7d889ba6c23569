import { resources } from '@berth/api';
import type { AnyObject, Write } from '../controller.ts';

/** On a revision, so that the wait for a response outlasts its pods, its traffic figures and a pause. */
export const unansweredAnnotation = 'berth.dev/unanswered';

export function awaitsResponse(revision: AnyObject | undefined): boolean {
  return revision?.metadata.annotations?.[unansweredAnnotation] !== undefined;
}

/** Only the monitored revision keeps its mark, so a new attempt at another one begins without it. */
export function unansweredWrites(
  revisions: readonly AnyObject[],
  monitored: AnyObject | undefined,
  isUnanswered: boolean = awaitsResponse(monitored),
): readonly Write[] {
  return revisions.flatMap((revision): readonly Write[] => {
    const isMarked = revision === monitored && isUnanswered;
    if (isMarked === awaitsResponse(revision)) return [];
    const { metadata } = revision;
    const { [unansweredAnnotation]: _mark, ...others } = metadata.annotations ?? {};
    const annotations = isMarked ? { ...others, [unansweredAnnotation]: 'true' } : others;
    const { resource } = 'revision' in revision ? resources.controllerRevisions : resources.replicaSets;
    return [{ kind: 'update', resource, object: { ...revision, metadata: { ...metadata, annotations } } }];
  });
}
