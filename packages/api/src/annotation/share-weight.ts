import type { ObjectMeta } from '../meta/v1/object-meta.ts';
import { type AnnotationRule, integer } from './annotation-rule.ts';

const shareWeightAnnotation = 'berth.dev/share-weight';

export const shareWeightRule: AnnotationRule = {
  key: shareWeightAnnotation,
  kinds: ['Namespace'],
  schema: integer(1, 10_000),
  effect: "The weight of the namespace's [fair share](fair-shares.md). The default is 1.",
  onInvalid: 'refuse',
  setBy: 'administrator',
};

/** An invalid value, which an earlier release may have stored, counts as the default. */
export function shareWeightOf({ annotations }: ObjectMeta): number {
  const text = annotations?.[shareWeightAnnotation];
  return text === undefined || shareWeightRule.schema.validate(text) !== undefined ? 1 : Number(text);
}
