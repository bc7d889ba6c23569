import { canaryAnnotation, canaryError, canaryPreviewAnnotation, previewHeaderError } from '@berth/api/rollout';
import type { Fields } from '../document/fields.ts';

export const canaryKey = 'x-berth-canary';
const previewKey = 'x-berth-canary-preview';

/** `stopsFirst`: the old pod has to hand over the data of a volume. */
export function canaryAnnotations(
  fields: Fields,
  { kind, stopsFirst }: { readonly kind: string; readonly stopsFirst: boolean },
): Readonly<Record<string, string>> {
  const [steps, preview] = [fields.text(canaryKey), fields.text(previewKey)];
  if (steps === undefined) {
    if (preview !== undefined) fields.error(previewKey, `has no effect without ${canaryKey}`);
    return {};
  }
  const update = fields.fields('deploy')?.fields('update_config');
  const action = update?.text('failure_action') ?? 'rollback';
  const both = 'runs two revisions at once, but';
  const error = [
    canaryError(steps),
    kind !== 'Deployment' && `needs a replicated service that keeps running, but this one becomes a ${kind}`,
    stopsFirst && `${both} the old pod must first hand over a volume; deploy once without this key`,
    update?.text('order') === 'stop-first' && `${both} deploy.update_config.order is stop-first; use start-first`,
    action !== 'rollback' && `rolls a failed update back, but deploy.update_config.failure_action is ${action}`,
  ].find((each) => typeof each === 'string');
  if (error !== undefined) fields.error(canaryKey, error);
  const previewError = preview === undefined ? undefined : previewHeaderError(preview);
  if (previewError !== undefined) fields.error(previewKey, previewError);
  return { [canaryAnnotation]: steps, ...(preview !== undefined && { [canaryPreviewAnnotation]: preview }) };
}
