import { type RouteSource, sectionReportBytesMax } from '@berth/api';
import { detached, type FailureMinute, failureMinutesMax, type RouteFailures } from '@berth/api/requests';
import type { LoggedRequest } from '@berth/proxy';
import { minuteMs } from './hour-counts.ts';
import { knownGroup } from './request-tally.ts';

/** A route follows this many failing paths, and reports the worst of them. */
const followedPathsMax = 50;
const reportedPathsMax = 5;
/** Beyond this, the namespaces take turns, each with its worst route first. */
const reportBytesMax = sectionReportBytesMax / 16;
/** Other problems report a service without replicas and a closed route, and the remaining refusals are intended. */
const faultReasons: ReadonlySet<string | undefined> = new Set([
  undefined,
  'authentication',
  'connection-failed',
  'connection-limit',
  'invalid-response',
  'refused-destination',
  'timeout',
]);

type Minutes = [minute: number, requests: number, errors: number][];

interface Route {
  readonly source: RouteSource;
  minutes: Minutes;
  faultMinute: number;
  paths: Map<string, Minutes>;
}

/** The requests of the last minutes, for the routes and paths that have had an error in them. */
export class RecentFailures {
  /** By `NAMESPACE/KIND/NAME`. */
  readonly #routes = new Map<string, Route>();

  constructor(stored: readonly RouteFailures[]) {
    const copy = (minutes: readonly FailureMinute[]): Minutes => minutes.map((each) => [...each]);
    for (const { faultMinute, minutes, paths, source } of stored)
      this.#routes.set(routeKey(source), {
        source,
        minutes: copy(minutes),
        faultMinute,
        paths: new Map(paths.map((each) => [each.path, copy(each.minutes)])),
      });
  }

  count(request: LoggedRequest, { key, source }: { readonly key: string; readonly source: RouteSource }): void {
    const { method, reason, status, timeMs } = request;
    const isError = status >= 500;
    // The 404s of a scanner, and redirects to HTTPS, must not hide that the real requests fail.
    if (isError ? !faultReasons.has(reason) : status >= 400 || reason !== undefined) return;
    if (isError && !this.#routes.has(key))
      this.#routes.set(key, { source, minutes: [], faultMinute: 0, paths: new Map() });
    const route = this.#routes.get(key);
    if (route === undefined) return;
    const minute = Math.floor(timeMs / minuteMs);
    add(route.minutes, minute, isError);
    if (isError && (status !== 503 || reason !== undefined)) route.faultMinute = minute;
    const path = `${method} ${knownGroup(request.path)}`;
    if (isError && !route.paths.has(path)) {
      if (route.paths.size >= 2 * followedPathsMax) route.paths = new Map(worst(route.paths, followedPathsMax));
      route.paths.set(detached(path), []);
    }
    const minutes = route.paths.get(path);
    if (minutes !== undefined) add(minutes, minute, isError);
  }

  /** Also forgets what is too old. */
  report(nowMs: number): readonly RouteFailures[] {
    const firstMinute = Math.floor(nowMs / minuteMs) - failureMinutesMax;
    const recent = (minutes: Minutes): Minutes => {
      const at = minutes.findIndex(([minute, , errors]) => minute > firstMinute && errors > 0);
      return at < 0 ? [] : minutes.slice(at);
    };
    for (const [key, route] of this.#routes) {
      route.minutes = recent(route.minutes);
      const paths = [...route.paths].map(([path, minutes]) => [path, recent(minutes)] as const);
      route.paths = new Map(paths.filter(([, minutes]) => minutes.length > 0));
      if (route.minutes.length === 0) this.#routes.delete(key);
    }
    const ranked = [...this.#routes.values()].sort((a, b) => severity(b.minutes) - severity(a.minutes));
    let bytes = 0;
    return [...Map.groupBy(ranked, ({ source }) => source.namespace).values()]
      .flatMap((routes) => routes.map((route, turn) => ({ route, turn })))
      .sort((a, b) => a.turn - b.turn)
      .map(({ route }) => ({
        ...route,
        paths: worst(route.paths, reportedPathsMax).map(([path, minutes]) => ({ path, minutes })),
      }))
      .filter((row) => {
        bytes += JSON.stringify(row).length;
        return bytes < reportBytesMax;
      });
  }
}

export function routeKey({ kind, name, namespace }: RouteSource): string {
  return `${namespace}/${kind}/${name}`;
}

function add(minutes: Minutes, minute: number, isError: boolean): void {
  const last = minutes.at(-1);
  if (last === undefined || last[0] < minute) minutes.push([minute, 1, Number(isError)]);
  else {
    last[1] += 1;
    last[2] += Number(isError);
  }
}

/** The errors times their share, so that a rare page that always fails precedes a busy one that seldom does. */
function severity(minutes: Minutes): number {
  const sum = (at: 1 | 2): number => minutes.reduce((total, each) => total + each[at], 0);
  return sum(2) ** 2 / sum(1);
}

function worst(paths: Route['paths'], count: number): readonly (readonly [string, Minutes])[] {
  return [...paths].sort(([, a], [, b]) => severity(b) - severity(a)).slice(0, count);
}
