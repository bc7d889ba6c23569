// What the watch of a release's traffic has found, in the words of problems, commands and the timeline.
import type { StackRelease } from '../berth/v1/stack-release.ts';
import type { FailingPath, TrafficWatch } from '../berth/v1/traffic-watch.ts';
import { type HealthProblem, healthProblem } from './health-problem.ts';

/**
 * Of the releases of one stack, the one whose watch describes the present state. Its own withdrawal does not replace
 * it, and neither does a deploy that was refused or has changed nothing.
 */
export function watchedRelease<T extends StackRelease>(releases: readonly T[]): T | undefined {
  const all = releases.toSorted((one, other) => one.spec.sequence - other.spec.sequence);
  const watched = all.findLast(({ status }) => status?.traffic !== undefined);
  const withdrawal = all.find(({ metadata }) => metadata.name === watched?.status?.traffic?.withdrawal);
  const newest = Math.max(...[watched, withdrawal].map((each) => each?.status?.release ?? 0));
  return all.some(({ status }) => (status?.release ?? 0) > newest) ? undefined : watched;
}

/** The end of a sentence whose subject is the release. */
export function trafficText({ earlierRelease, message, obstacle, paths = [], state }: TrafficWatch): string {
  const figures = paths.length === 0 ? '' : ` (${paths.map(pathText).join('; ')})`;
  const cause = `requests that worked before it have failed${figures}`;
  const texts: Readonly<Record<TrafficWatch['state'], string>> = {
    Watching: 'has served for less than ten minutes, so the cluster still watches its requests',
    Withdrawing: `is being withdrawn, because ${cause}`,
    Withdrawn: `was withdrawn, because ${cause}. The stack has returned to release ${earlierRelease}`,
    Failing: `breaks the site: ${cause}. The stack has not returned to release ${earlierRelease}, because ${obstacle}`,
    Passed: `has passed the watch of its requests: ${message}`,
    NotJudged: `was not judged by its requests: ${message}`,
    Superseded: 'was replaced before the watch of its requests had ended',
  };
  return texts[state];
}

function pathText({ earlierErrors, earlierRequests, errors, request, requests }: FailingPath): string {
  return `${request}: ${errors} of ${requests}, and ${earlierErrors} of ${earlierRequests} before`;
}

/** `releases` are those of one stack. */
export function trafficProblem(releases: readonly StackRelease[]): HealthProblem | undefined {
  const { metadata, spec, status } = watchedRelease(releases) ?? {};
  const traffic = status?.traffic;
  if (traffic?.state !== 'Withdrawn' && traffic?.state !== 'Failing') return undefined;
  const subject = { kind: 'StackRelease', namespace: metadata?.namespace ?? '', name: metadata?.name ?? '' };
  const text = `release ${status?.release} by ${spec?.author?.user} of the stack ${spec?.stack} ${trafficText(traffic)}`;
  const code = traffic.state === 'Failing' ? 'ReleaseFailing' : 'ReleaseWithdrawn';
  const problem = healthProblem(code, subject, text, traffic.endedAt);
  const action = problem.action
    .replace(/berth stack rollback [^"]*/, (general) => traffic.command ?? general)
    .replaceAll('STACK', spec?.stack ?? '');
  return { ...problem, action };
}
