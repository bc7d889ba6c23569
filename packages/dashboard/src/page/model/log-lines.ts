import type { ContainerStatus, EndedRun, Pod, Stored } from '@berth/api';

/** One line that a container has written. */
export interface LogLine {
  readonly id: number;
  readonly pod: string;
  /** RFC 3339 with nine fractional digits, so that times can be compared as text. Empty if the line has none. */
  readonly time: string;
  readonly text: string;
}

/** One run of a container. */
export interface LogSource {
  readonly namespace: string;
  readonly pod: string;
  readonly container: string;
  readonly isPrevious: boolean;
  /** The ID of the run, if its pod is gone. */
  readonly run?: string;
  /** Changes when the container restarts, because the new container has a log of its own. */
  readonly key: string;
}

/** Terminal escape sequences (CSI and OSC) and other control characters. */
const controls =
  // biome-ignore lint/suspicious/noControlCharactersInRegex: the pattern exists to find them.
  /\u001b(?:\[[0-?]*[ -/]*[@-~]|\][^\u0007\u001b]*(?:\u0007|\u001b\\))|[\u0000-\u0008\u000b-\u001f\u007f]/g;
const timestamp = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(?:\.(\d{1,9}))?Z /;
/** The page cuts longer lines. A download has them whole. */
export const lineLengthMax = 10_000;

/** The page keeps this many of the last lines, and its search covers them. */
export const linesMax = 10_000;
/** With more logs than this, each begins with an equal share of their lines. */
const wholeLogsMax = 5;

/** How many existing lines of each log are loaded. Any one of them may have written all of the last lines. */
export function firstLinesOf(logCount: number): number {
  return Math.floor(linesMax * Math.min(1, wholeLogsMax / logCount));
}

/** Splits a line of a log that was requested with timestamps. */
export function parseLogLine(line: string): Pick<LogLine, 'time' | 'text'> {
  const [prefix = '', seconds, fraction = ''] = timestamp.exec(line) ?? [];
  const text = line.slice(prefix.length);
  return {
    time: seconds === undefined ? '' : `${seconds}.${fraction.padEnd(9, '0')}Z`,
    text: (text.length > lineLengthMax ? `${text.slice(0, lineLengthMax)}…` : text).replaceAll(controls, ''),
  };
}

/** Lines with equal times keep their order. */
export function inTimeOrder<T extends { readonly time: string }>(lines: readonly T[]): T[] {
  return lines.toSorted((left, right) => (left.time < right.time ? -1 : Number(left.time > right.time)));
}

/** Splits a text around the matches of a search, ignoring case. The parts at odd positions are the matches. */
export function splitAtMatches(text: string, search: string): readonly string[] {
  if (search === '') return [text];
  return text.split(new RegExp(`(${search.replaceAll(/[$()*+.?[\\\]^{|}]/g, '\\$&')})`, 'i'));
}

/** The names of the pods' containers, with the init containers last. */
export function containerNames(pods: readonly Pod[]): readonly string[] {
  const names = pods.flatMap(({ spec }) =>
    [...spec.containers, ...(spec.initContainers ?? [])].map(({ name }) => name),
  );
  return [...new Set(names)];
}

/** The container whose log is shown first: one that is failing, else the one that kubectl would choose. */
export function defaultContainer(pods: readonly Pod[]): string | undefined {
  const failing = pods.flatMap(statusesOf).find(({ lastState, ready, state }) => {
    const ended = state?.terminated ?? lastState?.terminated;
    return !ready && ended !== undefined && ended.exitCode !== 0;
  });
  const [first] = pods;
  const annotated = first?.metadata.annotations?.['kubectl.kubernetes.io/default-container'];
  return failing?.name ?? containerNames(pods).find((name) => name === annotated) ?? first?.spec.containers[0]?.name;
}

/** The runs of a container that have a log. */
export function logSources(pods: readonly Stored<Pod>[], container: string, run: 'current' | 'previous'): LogSource[] {
  const isPrevious = run === 'previous';
  return pods.flatMap((pod) => {
    const { lastState, restartCount, state } = statusesOf(pod).find(({ name }) => name === container) ?? {};
    const hasRun = lastState?.terminated ?? (isPrevious ? undefined : (state?.running ?? state?.terminated));
    if (hasRun === undefined) return [];
    const { name, namespace = '', uid } = pod.metadata;
    return [{ namespace, pod: name, container, isPrevious, key: `${uid} ${restartCount}` }];
  });
}

/** A run keeps its key when its pod is deleted, so that its lines are not shown twice. */
export function endedSources(namespace: string, runs: readonly EndedRun[], container: string): LogSource[] {
  return runs
    .filter((run) => run.container === container)
    .map(({ id, pod, podUid, restartCount }) => ({
      namespace,
      pod,
      container,
      isPrevious: false,
      run: id,
      key: `${podUid} ${restartCount}`,
    }));
}

function statusesOf({ status }: Pod): readonly ContainerStatus[] {
  return [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
}
