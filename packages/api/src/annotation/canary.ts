import type { ObjectMeta } from '../meta/v1/object-meta.ts';
import { parseDurationMs } from '../text/duration.ts';

/** Deployment annotation: the steps in which a new revision gets traffic. */
export const canaryAnnotation = 'berth.dev/canary';
/** Deployment annotation: `HEADER=VALUE`. The ingress sends requests with this header to the new revision. */
export const canaryPreviewAnnotation = 'berth.dev/canary-preview';

const canaryStepsMax = 20;
const stepDaysMax = 7;

export interface CanaryStep {
  /** The new revision's share of the traffic. */
  readonly percent: number;
  /** Undefined for a step that waits for a promotion. */
  readonly durationMs: number | undefined;
}

export interface PreviewHeader {
  readonly name: string;
  readonly value: string;
}

/** Empty if the annotation is missing or invalid. */
export function canarySteps({ annotations }: ObjectMeta): readonly CanaryStep[] {
  const text = annotations?.[canaryAnnotation];
  const parsed = text === undefined ? [] : parseSteps(text);
  return typeof parsed === 'string' ? [] : parsed;
}

export function canaryError(text: string): string | undefined {
  const parsed = parseSteps(text);
  return typeof parsed === 'string' ? parsed : undefined;
}

function parseSteps(text: string): readonly CanaryStep[] | string {
  const parts = text.split(',', canaryStepsMax + 1);
  if (parts.length > canaryStepsMax) return `must have at most ${canaryStepsMax} steps`;
  const steps: CanaryStep[] = [];
  for (const part of parts.map((each) => each.trim())) {
    const found = `step ${steps.length + 1} is ${JSON.stringify(part.slice(0, 40))}`;
    const [, digits, time = ''] = /^(\d{1,3})%:(\S{1,20})$/.exec(part) ?? [];
    if (digits === undefined) return `must be steps such as "5%:2m, 50%:manual", but ${found}`;
    const [percent, least] = [Number(digits), steps.at(-1)?.percent ?? 0];
    if (percent > 100 || percent < least) return `must have shares that never fall and end by 100%, but ${found}`;
    const durationMs = time === 'manual' ? undefined : (parseDurationMs(time) ?? 0);
    if (durationMs !== undefined && (durationMs < 1_000 || durationMs > stepDaysMax * 86_400_000))
      return `must give each step "manual" or a time from 1s to ${stepDaysMax}d, but ${found}`;
    steps.push({ percent, durationMs });
  }
  return steps;
}

/** Undefined if the text is invalid. */
export function parsePreviewHeader(text: string | undefined): PreviewHeader | undefined {
  const [, name, value] = /^([A-Za-z0-9][\w-]{0,62})=([!-~]{1,128})$/.exec(text ?? '') ?? [];
  return name === undefined || value === undefined ? undefined : { name: name.toLowerCase(), value };
}

export function previewHeaderError(text: string): string | undefined {
  if (parsePreviewHeader(text) !== undefined) return undefined;
  return 'must be HEADER=VALUE, such as "x-preview=8f3a61", with a value of 1 to 128 visible ASCII characters';
}
