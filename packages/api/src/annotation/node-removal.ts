import type { ObjectMeta } from '../meta/v1/object-meta.ts';
import { parseDurationMs } from '../text/duration.ts';
import type { AnnotationRule } from './annotation-rule.ts';

export const removeAfterAnnotation = 'berth.dev/remove-after';

export function removeAfterError(text: string): string | undefined {
  const ms = parseDurationMs(text) ?? 0;
  return ms >= 60_000 && ms <= 365 * 86_400_000 ? undefined : 'must be a duration from 1m to 365d, such as 15m';
}

export const removeAfterRule: AnnotationRule = {
  key: removeAfterAnnotation,
  kinds: ['Node'],
  schema: { description: 'a duration from `1m` to `365d`', validate: removeAfterError },
  effect:
    "The node is [removed](../operations/adding-nodes.md#nodes-that-come-and-go) once it has been lost this long. While its agent is connected, it follows the agent's `--remove-after`.",
  onInvalid: 'refuse',
  setBy: 'writer',
};

/** Undefined if the node has no valid annotation, and is never removed by itself. */
export function removeAfterMs({ annotations }: ObjectMeta): number | undefined {
  const text = annotations?.[removeAfterAnnotation];
  return text === undefined || removeAfterError(text) !== undefined ? undefined : parseDurationMs(text);
}

/** For the provider IDs that agents report. As in Kubernetes, the API accepts any text. */
export function providerIdError(text: string): string | undefined {
  return /^[!-~]{1,512}$/.test(text)
    ? undefined
    : 'must be 1 to 512 printable ASCII characters without spaces, such as hcloud://4711';
}
