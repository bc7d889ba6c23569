// The pure decisions about releases: which one of a stack runs, and which phase follows.
import { watchedRelease } from '@berth/api/health';
import {
  currentRelease,
  isReleaseFinished,
  type ReleasePhase,
  type StackRelease,
  type StackReleaseStatus,
} from '@berth/api/stack';
import type { ReleaseRequest } from './release-request.ts';

export interface ReleaseOrder<T> {
  readonly running: T | undefined;
  /** Another release waits for the end of the running one. */
  readonly isReplaced: boolean;
  /** These were planned for a state that another release has changed, and must end without a change. */
  readonly outdated: readonly T[];
  readonly expired: readonly T[];
}

/** Clients read the result from a finished release, so the newest ones stay. */
const keptReleases = 5;

/** `releases` are those of one stack. */
export function releaseOrder<T extends StackRelease>(releases: readonly T[]): ReleaseOrder<T> {
  const all = releases.toSorted((one, other) => one.spec.sequence - other.spec.sequence);
  const begun = all.filter(({ status }) => status?.phase !== undefined && status.phase !== 'Outdated');
  const active = begun.find((each) => !isReleaseFinished(each));
  const isUpToDate = ({ spec: { replaces, sequence } }: T): boolean => {
    if (begun.some(({ spec }) => spec.sequence > sequence)) return false;
    if (active !== undefined) return active.metadata.name === replaces && active.status?.replaceable === true;
    const replaced = begun.find(({ metadata }) => metadata.name === replaces);
    return replaced === undefined || replaced.status?.phase === 'Superseded';
  };
  const waiting = all.filter(({ status }) => status?.phase === undefined);
  const next = waiting.find(isUpToDate);
  const needed = [currentRelease(all), watchedRelease(all)];
  return {
    running: active ?? next,
    isReplaced: active !== undefined && next !== undefined,
    outdated: waiting.filter((each) => each !== next),
    expired: all.slice(0, -keptReleases).filter((each) => isReleaseFinished(each) && !needed.includes(each)),
  };
}

/** The phase that follows the one in `status`, whose results the status already has. */
export function nextPhase({ data }: Pick<ReleaseRequest, 'data'>, status: StackReleaseStatus): ReleasePhase {
  const { error, judgedHosts = [], outcome, phase, reverted = [] } = status;
  if (error !== undefined) return outcome ?? 'Failed';
  const completion = outcome === 'Superseded' ? outcome : 'Completing';
  const recovery = outcome === 'Failed' && reverted.length > 0 ? 'Reverting' : completion;
  switch (phase) {
    case undefined:
      return 'Preparing';
    case 'Preparing':
      return outcome ?? (data === undefined ? 'Applying' : 'RestoringData');
    case 'RestoringData':
      return outcome ?? 'Applying';
    case 'Applying':
      return data === undefined ? 'RollingOut' : 'Unlocking';
    case 'Unlocking':
      return 'RollingOut';
    case 'RollingOut':
    case 'AwaitingApproval':
      return outcome === 'Succeeded' && judgedHosts.length > 0 ? 'CheckingHosts' : recovery;
    case 'CheckingHosts':
      return recovery;
    case 'Reverting':
      return completion;
    default:
      return outcome ?? 'Failed';
  }
}
