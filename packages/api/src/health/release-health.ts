import { currentRelease, type StackRelease } from '../berth/v1/stack-release.ts';
import type { StackReleaseStatus } from '../berth/v1/stack-release-status.ts';
import * as resources from '../resources.ts';
import { type HealthProblem, healthProblem, type ListObjects } from './health-problem.ts';
import { trafficProblem } from './traffic-health.ts';

/** The problems of the current release of each stack. */
export function releaseProblems(list: ListObjects): readonly HealthProblem[] {
  const stacks = Map.groupBy(list(resources.stackReleases), (each) => `${each.metadata.namespace}/${each.spec.stack}`);
  return [...stacks.values()].flatMap((releases) =>
    [releaseProblem(currentRelease(releases)) ?? [], trafficProblem(releases) ?? []].flat(),
  );
}

/** `berth status`, notifications and `berth stack ps` all report this. */
export function releaseProblem(release: StackRelease | undefined): HealthProblem | undefined {
  if (release === undefined) return undefined;
  const { metadata, spec, status = {} } = release;
  const { finishedAt, message, migration, overdue, phase, rolloutStartedAt } = status;
  const subject = { kind: 'StackRelease', namespace: metadata.namespace ?? '', name: metadata.name ?? '' };
  const title = `${releaseTitle(release)} of the stack ${spec.stack}`;
  // A release that was cancelled after its first change has left the stack partly updated.
  const problem =
    phase === 'Failed' || phase === 'RolledBack' || (phase === 'Cancelled' && status.release !== undefined)
      ? healthProblem('ReleaseFailed', subject, withLastLine(`${title} has failed: ${message}`, status), finishedAt)
      : phase === 'RollingOut' && overdue && migration !== undefined
        ? healthProblem('ReleaseStalled', subject, `${title} still waits for ${migration}`, rolloutStartedAt)
        : undefined;
  return problem && { ...problem, action: problem.action.replaceAll('STACK', spec.stack) };
}

/** Adds the last line of a failed migration to a text about its release. */
export function withLastLine(text: string, { lastLine }: Pick<StackReleaseStatus, 'lastLine'> = {}): string {
  return lastLine === undefined ? text : `${text}; its last line: ${lastLine}`;
}

/** For example `release 5 by ann`. A release gets its number with its first change. */
export function releaseTitle({ spec, status }: StackRelease): string {
  return `${status?.release === undefined ? 'a release' : `release ${status.release}`} by ${spec.author?.user}`;
}
