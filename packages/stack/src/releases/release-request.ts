// What a client stores for the leader, who carries the release out.

import type { RestoreClaim } from '@berth/api/backup';
import { parseExactJson } from '@berth/api/basics';
import type { PartMoment } from '@berth/api/volume-copy';
import type { DeployContext } from '../cluster/deploy-context.ts';
import type { LiveService } from '../cluster/stack-view.ts';
import type { CheckedPlan } from '../planning/plan-checks.ts';
import type { StackPlan } from '../planning/stack-plan.ts';
import { type Release, type ReleaseDetails, summaryOf } from '../records/release-records.ts';
import type { ReportedFindings } from '../review/plan-review.ts';

/** The data that a rollback returns to. */
export interface DataReturn {
  /** Empty if an earlier attempt has restored the data. */
  readonly claims: readonly RestoredClaim[];
  /** The Restore of that attempt. */
  readonly restore?: string | undefined;
  /** The claims that have no data of their own. */
  readonly pins: readonly string[];
  /** With it, the release first has the nodes build the snapshots of the claims from their archives. */
  readonly at?: { readonly timeMs: number; readonly moments: Readonly<Record<string, PartMoment>> };
}

export interface RestoredClaim {
  readonly name: string;
  readonly uid: string;
  readonly snapshot: string;
  /** `snapshot` is the namespace of the copy that refills the stack. */
  readonly isCopy?: boolean;
  readonly directories: readonly string[];
}

/** The plan has the state before the release, so every leader makes the same decisions. */
export interface ReleaseRequest extends Pick<CheckedPlan, 'displaced' | 'plan' | 'unchanged'>, ReportedFindings {
  /** Whether the author's program follows the rollout. */
  readonly wait: boolean;
  readonly details?: ReleaseDetails | undefined;
  /** Take snapshots of the stack's data before the first change. */
  readonly snapshot?: boolean | undefined;
  readonly data?: DataReturn | undefined;
  /** Of the stored settings from which the plan was made. Absent if it does not depend on them, as for a rollback. */
  readonly settingsStamp?: string | undefined;
}

/** The restore of a stack. Only the directory `restore` reads its order. */
export interface RestoreRequest<Order = object> {
  readonly restore: Order;
  readonly details: ReleaseDetails;
}

/** An import into a volume of the stack. Its client sends the archive when the release has created the Restore. */
export interface ImportRequest {
  readonly upload: RestoreClaim;
  readonly details: ReleaseDetails;
}

export type AnyRequest = ReleaseRequest | RestoreRequest | ImportRequest;

interface StoredRequest extends Omit<ReleaseRequest, 'plan' | 'unchanged'> {
  readonly format: number;
  /** Anyone who can view the stack sees the digest, and could otherwise test guesses of a secret with it. */
  readonly salt: string;
  readonly unchanged: readonly string[];
  readonly plan: Omit<StackPlan, 'inactive' | 'live' | 'selected'> & {
    readonly live: readonly (readonly [string, LiveService])[];
    readonly inactive: readonly string[];
    readonly selected: readonly string[] | undefined;
  };
}

const format = 1;
const restoreFormat = 2;
const importFormat = 3;
/** A larger request is refused, before and after it is stored. */
export const requestBytesMax: number = 24 * 2 ** 20;
/** The leader's work grows with the square of this number, so a plan with more objects is refused. */
const objectsMax = 5_000;

const onlyForPlanning = { routers: [], builds: [], copies: [], expected: [], obstacles: [] };

export function requestText(request: AnyRequest, { clock, random }: DeployContext['world']): string {
  if ('restore' in request) return JSON.stringify({ format: restoreFormat, salt: random.uuid(), ...request });
  if ('upload' in request) return JSON.stringify({ format: importFormat, salt: random.uuid(), ...request });
  const { committed, data, details, displaced, findings, plan, settingsStamp, snapshot, unchanged, wait } = request;
  const { inactive, live, project: _project, fileFacts: _facts, returnsTo, selected, ...rest } = plan;
  const stored: StoredRequest = {
    ...{
      format,
      salt: random.uuid(),
      committed,
      data,
      details,
      displaced,
      findings,
      settingsStamp,
      snapshot,
      wait,
      unchanged: [...unchanged],
    },
    plan: {
      ...rest,
      ...onlyForPlanning,
      ...(returnsTo && { returnsTo: summaryOf(returnsTo as Release) }),
      plannedMs: clock.wallMs(),
      live: [...live],
      inactive: [...inactive],
      selected: selected && [...selected],
    },
  };
  return JSON.stringify(stored, (key, value) => (key === 'managedFields' && Array.isArray(value) ? undefined : value));
}

/** The server validates each object when it is written. */
export function parseRequest(text: string): AnyRequest {
  const { format: found, plan, salt: _salt, unchanged, ...rest } = parseExactJson(text) as StoredRequest;
  if (found === restoreFormat || found === importFormat) return rest as unknown as RestoreRequest | ImportRequest;
  if (found !== format)
    throw new Error(`the plan has the format ${found}, but the servers expect ${format}: run "berth upgrade"`);
  const { inactive, live, selected, ...others } = plan;
  const count = Math.max(plan.services.length + plan.shared.length, plan.members.length, live.length);
  if (count > objectsMax) throw new Error(`the stack has ${count} objects; expected at most ${objectsMax}`);
  return {
    ...rest,
    unchanged: new Set(unchanged),
    plan: {
      ...others,
      live: new Map(live),
      inactive: new Set(inactive),
      ...(selected && { selected: new Set(selected) }),
    },
  };
}
