// The setting of `berth stack protect`, and the standby annotations that follow from it.

import type { ConfigMap } from '../core/v1/config-map.ts';
import { isFields, isText } from '../meta/json-annotation.ts';
import type { ObjectMeta } from '../meta/v1/object-meta.ts';
import { lastApplied } from '../patch/last-applied.ts';
import { recordedState } from '../text/recorded-state.ts';
import { durationSchema, standbyIntervalAnnotation, standbyPauseAnnotation } from '../volume/claim-requests.ts';

/** On the ConfigMap of the setting. It lacks the stack's own label, so that no deploy prunes it. */
export const protectionLabel = 'berth.dev/protection-of';
/** On a claim: `false` leaves it out of its stack's protection. */
const protectAnnotation = 'berth.dev/protect';
/** On a claim: a `ProtectionRecord`. */
const protectionRecordAnnotation = 'berth.dev/protected-by';

/** Without reflinks, each refresh copies the whole volume on its node, and pauses for the files that have changed. */
export const defaultIntervals = { withReflinks: '1m', withoutReflinks: '15m' } as const;
const defaultPause = '5s';
/** Coarse steps keep the claim from changing with each refresh. A refresh that needs more than the last is a problem. */
const expectedAgeMinutes = [2, 5, 10, 15, 30, 60];

/** Durations as in the annotations. An absent one has its default. */
export interface StackProtection {
  readonly interval?: string | undefined;
  readonly pause?: string | undefined;
}

export interface ProtectionRecord {
  readonly stack: string;
  /** The annotations that the claim has only because of the setting. */
  readonly added: Readonly<Record<string, string>>;
  /** The volume's node, if it has reported that it has no reflinks. */
  readonly nodeWithoutReflinks?: string;
  readonly hasReflinks?: true;
  /** The age that the copy reaches, if the data is too large for the default interval. */
  readonly expectedAgeSeconds?: number;
  /** For users who cannot read the volume. Absent while the copy has no node. */
  readonly standby?: { readonly nodeName: string; readonly isFailing: boolean } | undefined;
}

export function protectionName(stack: string): string {
  return `${stack}.protection`;
}

export function protectionObject(stack: string, { interval, pause }: StackProtection): ConfigMap {
  const metadata = { name: protectionName(stack), labels: { [protectionLabel]: stack } };
  return {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata,
    data: { ...(interval && { interval }), ...(pause && { pause }) },
  };
}

/** Anyone who may deploy can edit the ConfigMap, so an invalid duration counts as absent. */
export function protectionOf(object: ConfigMap | undefined): StackProtection | undefined {
  if (object?.metadata.labels?.[protectionLabel] === undefined) return undefined;
  const valid = (field: keyof StackProtection): string | undefined =>
    protectionFault(field, object.data?.[field] ?? '') === undefined ? object.data?.[field] : undefined;
  return { interval: valid('interval'), pause: valid('pause') };
}

/** An error of the form "must be …". */
export function protectionFault(field: keyof StackProtection, text: string): string | undefined {
  return durationSchema(field === 'interval' ? standbyIntervalAnnotation : standbyPauseAnnotation).validate(text);
}

type Annotated = { readonly metadata: ObjectMeta };

export function isLeftUnprotected({ metadata }: Annotated): boolean {
  return metadata.annotations?.[protectAnnotation] === 'false';
}

export function protectionRecordOf({ metadata }: Annotated): ProtectionRecord | undefined {
  return recordedState<ProtectionRecord>(
    metadata.annotations?.[protectionRecordAnnotation],
    ({ added, stack }) => isText(stack) && isFields(added),
  );
}

/** The age that the claim's copy should keep. Only an interval that nobody has chosen gives way to slow refreshes. */
export function expectedAgeSeconds(claim: Annotated, intervalSeconds: number): number {
  const stored = Number(protectionRecordOf(claim)?.expectedAgeSeconds) || 0;
  return Math.max(intervalSeconds, stored);
}

/** The annotations without those of the setting. A value that a user has changed or applied is the claim's own. */
function ownAnnotations(claim: Annotated): Readonly<Record<string, string>> {
  const added = protectionRecordOf(claim)?.added ?? {};
  const applied = (lastApplied(claim) as Partial<Annotated> | undefined)?.metadata?.annotations ?? {};
  const isAdded = (key: string, value: string): boolean => added[key] === value && applied[key] !== value;
  return Object.fromEntries(
    Object.entries(claim.metadata.annotations ?? {}).filter(
      ([key, value]) => key !== protectionRecordAnnotation && !isAdded(key, value),
    ),
  );
}

export interface ClaimProtection extends StackProtection, Pick<ProtectionRecord, 'standby'> {
  readonly stack: string;
  readonly nodeName: string | undefined;
  /** Undefined while the node has not reported it, as after a change of the leader. The last report then applies. */
  readonly hasReflinks: boolean | undefined;
  /** The age that the copy reaches because of the duration of the refreshes. */
  readonly ageMinMs: number;
}

/** All annotations that the claim should have with this protection, or without any. */
export function protectedAnnotations(
  claim: Annotated,
  protection: ClaimProtection | undefined,
): Readonly<Record<string, string>> {
  const own = ownAnnotations(claim);
  if (protection === undefined) return own;
  const { ageMinMs, hasReflinks, interval, nodeName, pause = defaultPause, stack, standby } = protection;
  const last = protectionRecordOf(claim);
  const facts =
    hasReflinks === undefined
      ? { hasReflinks: last?.hasReflinks, nodeWithoutReflinks: last?.nodeWithoutReflinks }
      : { hasReflinks: hasReflinks || undefined, nodeWithoutReflinks: hasReflinks ? undefined : nodeName };
  const wanted = {
    [standbyIntervalAnnotation]: interval ?? defaultIntervals[facts.hasReflinks ? 'withReflinks' : 'withoutReflinks'],
    [standbyPauseAnnotation]: pause,
  };
  const added = Object.fromEntries(Object.entries(wanted).filter(([key]) => own[key] === undefined));
  const isSlow = interval === undefined && standbyIntervalAnnotation in added && ageMinMs > 60_000;
  const minutes = expectedAgeMinutes.find((each) => 60_000 * each >= ageMinMs) ?? Math.max(...expectedAgeMinutes);
  const record = { stack, added, ...facts, standby, ...(isSlow && { expectedAgeSeconds: 60 * minutes }) };
  return { ...own, ...added, [protectionRecordAnnotation]: JSON.stringify(record) };
}
