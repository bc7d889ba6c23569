// The pure judge of the requests after a release.
import { parseNetwork } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { type PathFigures, pathGroup, type RequestRecord, type RequestSummary } from '@berth/api/requests';
import type { FailingPath } from '@berth/api/stack';

export type PathCounts = Pick<PathFigures, 'clientErrors' | 'errors' | 'host' | 'method' | 'path' | 'requests'>;
export type ErrorRecord = Pick<
  RequestRecord,
  'client' | 'host' | 'method' | 'path' | 'reason' | 'release' | 'service' | 'time'
>;

/** The requests of one span of time. */
export interface Period {
  readonly paths: readonly PathCounts[];
  readonly clients?: RequestSummary['clients'];
}

export interface TrafficEvidence {
  readonly release: number;
  /** The Services whose errors are intended, as those of a maintenance page. */
  readonly unjudgedBackends: readonly string[];
  /** Adjacent periods before the release, the latest first. */
  readonly before: readonly Period[];
  readonly after: readonly PathCounts[];
  /** The responses with 5xx of `after`, or a sample from both ends of that time. */
  readonly errors: readonly ErrorRecord[];
}

export interface TrafficVerdict {
  /** Those with the most errors come first. */
  readonly failing: readonly FailingPath[];
  /** The errors have risen, but that is not known to be lasting or to concern several visitors. */
  readonly doubtful: readonly FailingPath[];
  /** The paths that worked before and were requested since, and the number of these requests. */
  readonly compared: { readonly paths: number; readonly requests: number };
}

interface Counts {
  readonly errors: number;
  readonly successes: number;
}

interface Comparison {
  readonly request: string;
  readonly method: string;
  readonly before: Counts;
  readonly successes: number;
  /** The errors of the release. Each stands for `weight` errors, which is more than 1 in a sample. */
  readonly errors: readonly { readonly visitor: string; readonly timeMs: number; readonly weight: number }[];
}

/** A path did not work in a period with more than this share of errors, unless that was a single error. */
const earlierShareMax = 0.05;
/** A path fails with this many errors and this share, if chance explains the rise with at most this probability. */
const rise = { errorsMin: 5, shareMin: 0.1, chanceMax: 1e-4 };
/** This many errors must come this long after the first. Replicas that warm up, or a short stall, cause a burst. */
const lasting = { errorsMin: 2, afterMs: 10_000 };
/** An address with this share of all successful requests stands for all visitors, and must get this share of errors. */
const sharedAddressShare = 0.9;
/** With these reasons, the proxy answers for a replica that has failed. Its other answers say nothing about the code. */
const replicaReasons = ['no-replica', 'hold-timeout', 'connection-failed', 'invalid-response', 'timeout'];

const requestOf = ({ host, method, path }: Pick<PathCounts, 'host' | 'method' | 'path'>): string =>
  `${method} ${host}${path}`;

const sum = (numbers: readonly number[]): number => numbers.reduce((total, each) => total + each, 0);
const successesOf = ({ clientErrors, errors, requests }: Omit<PathCounts, 'host' | 'method' | 'path'>): number =>
  requests - clientErrors - errors;
const weightOf = (errors: Comparison['errors']): number => Math.round(sum(errors.map(({ weight }) => weight)));

export function judgeTraffic(evidence: TrafficEvidence): TrafficVerdict {
  const paths = comparisons(evidence);
  const shared = sharedAddress(evidence.before);
  // Each page of a shop may have a name of its own, and too few requests to be judged alone.
  const groups = [...paths.map((each) => [each]), ...Map.groupBy(paths, ({ method }) => method).values()];
  const found = (test: (pooled: Omit<Comparison, 'method' | 'request'>) => boolean): readonly FailingPath[] =>
    [...new Set(groups.filter((group) => test(pooled(group))).flat())]
      .filter(({ errors }) => errors.length > 0)
      .map(figuresOf)
      .sort((one, other) => other.errors - one.errors);
  const failing = found((each) => fails(each, shared));
  return {
    failing,
    doubtful: failing.length > 0 ? [] : found(({ before, errors, successes }) => hasRisen(before, errors, successes)),
    compared: { paths: paths.length, requests: sum(paths.map((each) => figuresOf(each).requests)) },
  };
}

function comparisons({ after, before, errors, release, unjudgedBackends }: TrafficEvidence): readonly Comparison[] {
  const periods = before.map(({ paths }) => new Map(paths.map((each) => [requestOf(each), each])));
  const records = Map.groupBy(errors, (each) => requestOf({ ...each, path: pathGroup(each.path) }));
  const isOfRelease = ({ reason, release: own, service = '' }: ErrorRecord): boolean =>
    own === release && (reason === undefined || replicaReasons.includes(reason)) && !unjudgedBackends.includes(service);
  // The row without a method is the sum of the paths that are not listed.
  return after
    .filter(({ method }) => method !== '')
    .map((counts): Comparison => {
      const request = requestOf(counts);
      const all = records.get(request) ?? [];
      const weight = counts.errors / all.length;
      return {
        request,
        method: counts.method,
        before: workingTime(periods.flatMap((each) => each.get(request) ?? [])),
        successes: successesOf(counts),
        errors: all
          .filter(isOfRelease)
          .map(({ client, time }) => ({ visitor: visitorOf(client), timeMs: Number(parseTime(time)), weight })),
      };
    })
    .filter((each) => each.before.successes > 0 && each.successes + each.errors.length > 0);
}

/** The counts back to the last period in which the path failed. They are empty if it failed just before the release. */
function workingTime(periods: readonly PathCounts[]): Counts {
  const end = periods.findIndex(
    (each) => each.errors > 1 && each.errors > earlierShareMax * (each.errors + successesOf(each)),
  );
  const working = end < 0 ? periods : periods.slice(0, end);
  return { errors: sum(working.map(({ errors }) => errors)), successes: sum(working.map(successesOf)) };
}

/** A device chooses many addresses in its IPv6 network. */
function visitorOf(client: string): string {
  const network = parseNetwork(`${client}/128`);
  return network === undefined ? client : String(network.value >> 64n);
}

/** Behind a proxy that is not trusted, and in a test, the log cannot tell visitors apart. */
function sharedAddress(before: readonly Period[]): string | undefined {
  const known = before.filter(({ clients }) => clients !== undefined);
  const total = sum(known.flatMap(({ paths }) => paths.map(successesOf)));
  const visitors = Map.groupBy(
    known.flatMap(({ clients = [] }) => clients),
    ({ client }) => visitorOf(client),
  );
  return [...visitors].find(([, own]) => sum(own.map(successesOf)) > sharedAddressShare * total)?.[0];
}

function pooled(group: readonly Comparison[]): Omit<Comparison, 'method' | 'request'> {
  return {
    before: {
      errors: sum(group.map(({ before }) => before.errors)),
      successes: sum(group.map(({ before }) => before.successes)),
    },
    successes: sum(group.map(({ successes }) => successes)),
    errors: group.flatMap(({ errors }) => errors),
  };
}

/** The errors must suffice without those of the visitor who has the most. */
function fails({ before, errors, successes }: ReturnType<typeof pooled>, shared: string | undefined): boolean {
  const visitors = [...Map.groupBy(errors, ({ visitor }) => visitor)];
  const [worst, own = []] = visitors.sort(([, one], [, other]) => other.length - one.length)[0] ?? [];
  const isEveryone = worst === shared && weightOf(own) > sharedAddressShare * (weightOf(own) + successes);
  const counted = isEveryone ? errors : errors.filter(({ visitor }) => visitor !== worst);
  const firstMs = Math.min(...counted.map(({ timeMs }) => timeMs));
  const late = counted.filter(({ timeMs }) => timeMs - firstMs >= lasting.afterMs);
  return late.length >= lasting.errorsMin && hasRisen(before, counted, successes);
}

function hasRisen(before: Counts, records: Comparison['errors'], successes: number): boolean {
  const errors = weightOf(records);
  if (records.length < rise.errorsMin || errors < rise.shareMin * (errors + successes)) return false;
  return chanceOf(before, { errors, successes }) < rise.chanceMax;
}

/** Fisher's exact test: the probability that at least this many of all errors fall into `after` by chance. */
export function chanceOf(before: Counts, after: Counts): number {
  const [earlier, later] = [before.errors + before.successes, after.errors + after.successes];
  const errors = before.errors + after.errors;
  let logarithm =
    logBinomial(later, after.errors) + logBinomial(earlier, before.errors) - logBinomial(earlier + later, errors);
  let chance = 0;
  for (let count = after.errors; count <= Math.min(errors, later); count++) {
    chance += Math.exp(logarithm);
    logarithm += Math.log(((later - count) * (errors - count)) / ((count + 1) * (earlier - errors + count + 1)));
  }
  return chance;
}

function logBinomial(total: number, chosen: number): number {
  let logarithm = 0;
  for (let at = 1; at <= chosen; at++) logarithm += Math.log((total - chosen + at) / at);
  return logarithm;
}

function figuresOf({ before, errors, request, successes }: Comparison): FailingPath {
  return {
    request,
    errors: weightOf(errors),
    requests: weightOf(errors) + successes,
    earlierErrors: before.errors,
    earlierRequests: before.errors + before.successes,
  };
}
