// Whether a site fails between releases, judged from the request logs of the nodes.
import { currentRelease, type StackRelease } from '../berth/v1/stack-release.ts';
import type { ApiObject } from '../kind/api-object.ts';
import type { Ingress } from '../networking/v1/ingress.ts';
import { type FailureMinute, failureMinutesMax, type RouteFailures } from '../requests/node-requests.ts';
import { percentEncoded } from '../requests/request-record.ts';
import { stackServiceOf } from '../stack/stack-names.ts';
import { formatTime, parseTime } from '../text/time.ts';

const minuteMs = 60_000;
/** A route fails if this share of its requests does, and one of its paths if that share does. */
const routeShareMin = 0.1;
const pathShareMin = 0.5;
/** It takes this many errors in this many different minutes, and half of that number outside the worst minute. */
const errorsMin = 10;
const errorMinutesMin = 3;
/** A failure has ended when the latest requests succeed: those since the previous minute, and at least this many. */
const latestRequestsMin = 5;
/** A message names this many paths, each with at most this many characters. */
const namedPathsMax = 3;
const pathLengthMax = 80;

interface Failure {
  readonly requests: number;
  readonly errors: number;
  readonly firstMinute: number;
}

export interface SiteVerdict {
  /** Its errors are a maintenance page, or the failure that a release has reported. */
  readonly isExplained: boolean;
  /** Absent unless the route, or one of its paths, keeps failing. */
  readonly failure?: { readonly message: string; readonly since: string };
  /** The end of a message that names the failing paths, or an empty text. */
  readonly pathsText: string;
}

/** `reports` are those of all nodes for this route, and `releases` those of its namespace. */
export function siteVerdict(
  route: ApiObject,
  reports: readonly RouteFailures[],
  releases: readonly StackRelease[],
  nowMs: number,
): SiteVerdict {
  const { service = '', stack } = stackServiceOf(route.metadata.labels) ?? {};
  const own = releases.filter(({ spec }) => spec.stack === stack);
  const nowMinute = Math.floor(nowMs / minuteMs);
  const failedTimes = own.filter(hasFailed).map(minutesOf);
  const counts = (minute: number): boolean =>
    minute > nowMinute - failureMinutesMax && !failedTimes.some(([first, last]) => minute >= first && minute <= last);
  const merged = (rows: readonly Pick<RouteFailures, 'minutes'>[]) =>
    sumByMinute(rows.flatMap(({ minutes }) => minutes.filter(([minute]) => counts(minute))));
  const paths = [
    ...Map.groupBy(
      reports.flatMap(({ paths: all }) => all),
      ({ path }) => path,
    ),
  ]
    .map(([path, rows]) => ({ path, minutes: merged(rows) }))
    .map(({ minutes, path }) => ({
      path,
      minutes,
      total: totalOf(minutes),
      failure: lastingFailure(minutes, pathShareMin, nowMinute),
    }))
    .filter(({ total }) => total.errors > 0)
    .sort(
      (a, b) => Number(b.failure !== undefined) - Number(a.failure !== undefined) || b.total.errors - a.total.errors,
    );
  const ofRoute = lastingFailure(merged(reports), routeShareMin, nowMinute);
  const failure = ofRoute ?? paths[0]?.failure;
  // Without a lasting failure, the problem is about the last seconds.
  const fromMinute = failure?.firstMinute ?? nowMinute - 1;
  const named = paths
    .filter((each) => ofRoute !== undefined || failure === undefined || each.failure !== undefined)
    .map((each) => ({
      path: inert(each.path),
      ...(each.failure ?? totalOf(each.minutes.filter(([minute]) => minute >= fromMinute))),
    }))
    .filter(({ errors }) => errors > 0)
    .slice(0, namedPathsMax)
    .map(({ errors, path, requests }) => `${path} (${errors} of ${requests})`);
  const { status = {} } = currentRelease(own.filter(({ status }) => status?.release !== undefined)) ?? {};
  const isMaintenance =
    reports.length > 0 &&
    status.unjudgedServices?.includes(service) === true &&
    reports.every(({ faultMinute }) => faultMinute < nowMinute - errorMinutesMin);
  const verdict = {
    isExplained: isMaintenance || (status.phase === 'Failed' && hasBrokenHost(route, status)),
    pathsText:
      named.length === 0 || reports.some(({ hidesPaths }) => hidesPaths) ? '' : `; failing: ${named.join(', ')}`,
  };
  if (failure === undefined) return verdict;
  const { errors, firstMinute, requests } = failure;
  const message = `${errors} of ${requests} requests${ofRoute ? '' : ' for one path'} failed in the last ${Math.max(1, nowMinute - firstMinute + 1)} minutes`;
  return { ...verdict, failure: { message, since: formatTime(firstMinute * minuteMs) } };
}

function hasFailed({ status }: StackRelease): boolean {
  return status?.phase === 'Failed' || status?.phase === 'RolledBack';
}

function minutesOf({ metadata, status }: StackRelease): readonly [first: number, last: number] {
  const minuteOf = (time = ''): number => Math.floor((parseTime(time) ?? 0) / minuteMs);
  return [minuteOf(metadata.creationTimestamp), minuteOf(status?.finishedAt)];
}

/** Whether a host of the route answered before the release, and has given only errors since. */
function hasBrokenHost(route: ApiObject, { failedHosts = [], workingHosts = [] }: NonNullable<StackRelease['status']>) {
  const keys = ((route as Ingress).spec?.rules ?? []).flatMap(({ host, http }) =>
    (http?.paths ?? []).map(({ path = '/' }) => host + path),
  );
  return keys.some((key) => failedHosts.includes(key) && workingHosts.includes(key));
}

/** The latest minute comes first. */
function sumByMinute(minutes: readonly FailureMinute[]): readonly FailureMinute[] {
  return [...Map.groupBy(minutes, ([minute]) => minute)]
    .map(([minute, same]): FailureMinute => [minute, totalOf(same).requests, totalOf(same).errors])
    .sort(([a], [b]) => b - a);
}

function totalOf(minutes: readonly FailureMinute[]): Omit<Failure, 'firstMinute'> {
  const sum = (at: 1 | 2): number => minutes.reduce((total, each) => total + each[at], 0);
  return { requests: sum(1), errors: sum(2) };
}

/** The longest time until now in which the share of errors is reached. A quiet site needs a longer one. */
function lastingFailure(minutes: readonly FailureMinute[], shareMin: number, nowMinute: number): Failure | undefined {
  const times = minutes.map(([firstMinute, , own], at) => {
    const part = minutes.slice(0, at + 1);
    return { firstMinute, own, ...totalOf(part), errorCounts: part.map(([, , errors]) => errors).filter(Boolean) };
  });
  const latest = times.find(({ firstMinute, requests }) => firstMinute < nowMinute && requests >= latestRequestsMin);
  if (latest === undefined || latest.errors < Math.max(2, (latest.requests * shareMin) / 2)) return undefined;
  return times.findLast(
    ({ errorCounts, errors, own, requests }) =>
      own > 0 &&
      errors >= Math.max(errorsMin, requests * shareMin) &&
      errorCounts.length >= errorMinutesMin &&
      errors - Math.max(...errorCounts) >= errorsMin / 2,
  );
}

/** `METHOD PATH`, which a visitor has chosen, without the characters of tags, mentions and links. */
function inert(text: string): string {
  const [method = '', path = ''] = text.split(' ');
  const encoded = path.replaceAll(/[^\w/.*%-]/g, percentEncoded);
  const shown = encoded.length > pathLengthMax ? `${encoded.slice(0, pathLengthMax)}…` : encoded;
  return `${method.slice(0, 16).replaceAll(/[^A-Z]/g, '?')} ${shown}`;
}
