import type { Pod, Stored } from '@berth/api';
import { memo, type ReactElement, useDeferredValue, useEffect, useMemo, useRef, useState } from 'react';
import { downloadLogs, LogFollower, type LogState } from '../cluster/log-stream.ts';
import { useEndedRuns } from '../cluster/use-ended-runs.ts';
import {
  containerNames,
  defaultContainer,
  endedSources,
  type LogLine,
  type LogSource,
  logSources,
  splitAtMatches,
} from '../model/log-lines.ts';
import { saveFile } from '../shell/save-file.ts';

/** Each log needs a WebSocket, and a browser allows about 200. A download includes the other replicas too. */
const followedMax = 50;
/** Older lines are not rendered, but a search finds them. */
const renderedMax = 1_000;
/** The log auto-scrolls while the view is within this many pixels of the end. */
const nearEnd = 40;
/** Further unreachable nodes are only counted. */
const nodesMax = 10;

interface LogPanelProps {
  /** The name of the application or the pod, for the title and the downloaded file. */
  readonly name: string;
  readonly namespace: string;
  /** The workload as `Kind/name`, if its deleted pods are shown too. */
  readonly owner: string | undefined;
  /** In order of interest. */
  readonly pods: readonly Stored<Pod>[];
}

/** The logs of some replicas, merged by time. */
export function LogPanel({ name, namespace, owner, pods }: LogPanelProps): ReactElement | null {
  const { failure, items: ended, omitted, unreachable } = useEndedRuns(namespace, owner, pods);
  const containers = useMemo(
    () => [...new Set([...containerNames(pods), ...ended.map((run) => run.container)])],
    [pods, ended],
  );
  const [chosenContainer, setContainer] = useState<string>();
  const [isPrevious, setPrevious] = useState(false);
  const [showsTimes, setShowsTimes] = useState(false);
  const [searchText, setSearchText] = useState('');
  const container =
    containers.find((each) => each === chosenContainer) ??
    defaultContainer(pods) ??
    (ended.findLast((run) => run.isDefault) ?? ended.at(-1))?.container ??
    '';
  const sources = useMemo(
    () =>
      isPrevious
        ? logSources(pods, container, 'previous')
        : [...logSources(pods, container, 'current'), ...endedSources(namespace, ended, container)],
    [pods, ended, namespace, container, isPrevious],
  );
  const goneCount = new Set(sources.filter(({ run }) => run !== undefined).map(({ pod }) => pod)).size;
  const nodes = unreachable.map(({ node }) => node);
  const notes = [
    goneCount === 0 ? '' : `Includes ${goneCount} deleted ${goneCount === 1 ? 'pod' : 'pods'}.`,
    omitted === 0 ? '' : 'For older logs, use berth logs with --since.',
    nodes.length === 0
      ? ''
      : `Logs may be missing from nodes that are unreachable: ${nodes.slice(0, nodesMax).join(', ')}${nodes.length > nodesMax ? ` and ${nodes.length - nodesMax} more` : ''}.`,
    failure === undefined ? '' : `The logs of deleted pods cannot be listed: ${failure}`,
  ].filter(Boolean);
  if (pods.length + ended.length + notes.length === 0) return null;
  return (
    <section className="logs" aria-labelledby="logs-title">
      <header>
        <h2 id="logs-title" tabIndex={-1}>
          {pods.length === 1 && goneCount === 0 ? `Logs of ${pods[0]?.metadata.name}` : 'Logs'}
        </h2>
        <input
          type="search"
          aria-label="Search the logs"
          placeholder="Search the logs"
          value={searchText}
          onChange={(event) => setSearchText(event.currentTarget.value)}
        />
        {containers.length > 1 ? (
          <select
            aria-label="Container"
            value={container}
            onChange={(event) => setContainer(event.currentTarget.value)}
          >
            {containers.map((each) => (
              <option key={each}>{each}</option>
            ))}
          </select>
        ) : null}
        <label>
          <input type="checkbox" checked={isPrevious} onChange={() => setPrevious(!isPrevious)} /> Previous container
        </label>
        <label>
          <input type="checkbox" checked={showsTimes} onChange={() => setShowsTimes(!showsTimes)} /> Times
        </label>
        <DownloadButton fileName={`${name}-${container}${isPrevious ? '-previous' : ''}.log`} sources={sources} />
      </header>
      <LogLines
        key={`${container} ${isPrevious}`}
        sources={sources}
        search={searchText}
        showsPods={pods.length + goneCount > 1}
        historyNotes={notes}
        showsTimes={showsTimes}
        withoutSources={isPrevious ? 'No container has restarted.' : 'No container has started yet.'}
      />
    </section>
  );
}

interface LogLinesProps {
  readonly sources: readonly LogSource[];
  readonly search: string;
  readonly showsPods: boolean;
  readonly showsTimes: boolean;
  readonly withoutSources: string;
  readonly historyNotes: readonly string[];
}

function LogLines({
  historyNotes,
  search,
  showsPods,
  showsTimes,
  sources,
  withoutSources,
}: LogLinesProps): ReactElement {
  const [{ lines, unreadable }, setState] = useState<LogState>({ lines: [], unreadable: [] });
  const follower = useMemo(() => new LogFollower(setState), []);
  useEffect(
    () => follower.follow(sources.filter(({ run }, index) => run !== undefined || index < followedMax)),
    [follower, sources],
  );
  const replicas = sources.filter(({ run }) => run === undefined).length;
  useEffect(() => () => follower.stop(), [follower]);
  const sought = useDeferredValue(search).toLowerCase();
  const matching = useMemo(
    () => (sought === '' ? lines : lines.filter(({ text }) => text.toLowerCase().includes(sought))),
    [lines, sought],
  );
  const box = useRef<HTMLDivElement>(null);
  const follows = useRef(true);
  useEffect(() => {
    if (follows.current && matching.length > 0) box.current?.scrollTo({ top: box.current.scrollHeight });
  }, [matching]);
  const count = (amount: number): string => amount.toLocaleString('en');
  const notes = [
    lines.length > 0 ? '' : sources.length === 0 ? withoutSources : unreadable.length > 0 ? '' : 'No logs yet.',
    sought === '' ? '' : `${count(matching.length)} of the last ${count(lines.length)} lines match.`,
    matching.length > renderedMax ? `The last ${count(renderedMax)} lines are shown.` : '',
    replicas > followedMax
      ? `${followedMax} of ${count(replicas)} replicas are followed, unhealthy ones first. The download has all.`
      : '',
    ...historyNotes,
  ];
  return (
    <>
      <div
        ref={box}
        role="log"
        aria-label="Container logs"
        // A busy log would keep a screen reader talking.
        aria-live="off"
        // biome-ignore lint/a11y/noNoninteractiveTabindex: a scrollable region must be keyboard accessible.
        tabIndex={0}
        onScroll={({ currentTarget: { clientHeight, scrollHeight, scrollTop } }) => {
          follows.current = scrollHeight - scrollTop - clientHeight < nearEnd;
        }}
      >
        <ol>
          {matching.slice(-renderedMax).map((line) => (
            <Line key={line.id} line={line} search={sought} showsPod={showsPods} showsTime={showsTimes} />
          ))}
        </ol>
      </div>
      <p className="hint">{notes.filter(Boolean).join(' ')}</p>
      <p className="fault" role="status">
        {unreadable.length === 0
          ? ''
          : `The logs of ${unreadable.length === 1 ? unreadable[0] : `${unreadable.length} replicas`} cannot be read.`}
      </p>
    </>
  );
}

interface LineProps {
  readonly line: LogLine;
  readonly search: string;
  readonly showsPod: boolean;
  readonly showsTime: boolean;
}

const Line = memo(({ line: { pod, text, time }, search, showsPod, showsTime }: LineProps) => (
  <li>
    {showsTime && time !== '' ? <time dateTime={time}>{new Date(time).toLocaleTimeString('en-GB')} </time> : null}
    {showsPod ? (
      <span className="who" title={pod}>
        {pod.split('-').at(-1)}{' '}
      </span>
    ) : null}
    {splitAtMatches(text, search).map((part, index) =>
      // biome-ignore lint/suspicious/noArrayIndexKey: the parts of a line have no identity.
      index % 2 === 0 ? part : <mark key={index}>{part}</mark>,
    )}
  </li>
));

interface DownloadButtonProps {
  readonly fileName: string;
  readonly sources: readonly LogSource[];
}

function DownloadButton({ fileName, sources }: DownloadButtonProps): ReactElement {
  const [done, setDone] = useState<number>();
  const download = async (): Promise<void> => {
    setDone(0);
    saveFile(fileName, await downloadLogs(sources, setDone));
    setDone(undefined);
  };
  return (
    <button type="button" disabled={sources.length === 0 || done !== undefined} onClick={() => void download()}>
      {done === undefined ? 'Download' : `Downloading ${done} of ${sources.length}…`}
    </button>
  );
}
