import { type ReactElement, useEffect, useMemo, useRef, useState } from 'react';
import { followLogs, type LogLine } from '../cluster/log-stream.ts';
import type { Replica } from '../model/applications.ts';

/** The maximum number of pods whose logs are shown together; more would be unreadable. */
const sourcesMax = 8;
/** The log auto-scrolls while the view is within this many pixels of the end. */
const nearEnd = 40;

/** Streams the container logs of some replicas. */
export function LogPanel({ replicas }: { readonly replicas: readonly Replica[] }): ReactElement | null {
  const running = replicas.filter(({ pod }) => pod.spec.nodeName !== undefined).slice(0, sourcesMax);
  const containers = [...new Set(running.flatMap(({ pod }) => pod.spec.containers.map(({ name }) => name)))];
  const [container, setContainer] = useState<string>();
  const [lines, setLines] = useState<readonly LogLine[]>([]);
  const [errorText, setErrorText] = useState('');
  const box = useRef<HTMLDivElement>(null);
  const follows = useRef(true);
  const shown = container ?? containers[0];
  // Memoize on the pod names, because a watch constantly produces new objects.
  const named = running.map(({ name, pod }) => `${pod.metadata.namespace}/${name}`).join(' ');
  const sources = useMemo(
    () =>
      named
        .split(' ')
        .filter((each) => each !== '')
        .map((each) => {
          const [namespace = '', pod = ''] = each.split('/');
          return { namespace, pod, container: shown };
        }),
    [named, shown],
  );
  useEffect(() => {
    setLines([]);
    setErrorText('');
    return followLogs(sources, setLines, setErrorText);
  }, [sources]);
  useEffect(() => {
    if (follows.current && lines.length > 0) box.current?.scrollTo({ top: box.current.scrollHeight });
  }, [lines]);
  if (sources.length === 0) return null;
  return (
    <section className="logs" aria-labelledby="logs-title">
      <header>
        <h2 id="logs-title">{sources.length === 1 ? `Logs of ${sources[0]?.pod}` : 'Logs'}</h2>
        {replicas.length > sourcesMax ? <small>of the first {sourcesMax} replicas</small> : null}
        {containers.length > 1 ? (
          <select aria-label="Container" value={shown} onChange={(event) => setContainer(event.currentTarget.value)}>
            {containers.map((name) => (
              <option key={name}>{name}</option>
            ))}
          </select>
        ) : null}
      </header>
      <div
        ref={box}
        role="log"
        aria-label="Container logs"
        // biome-ignore lint/a11y/noNoninteractiveTabindex: a scrollable region must be keyboard accessible.
        tabIndex={0}
        onScroll={({ currentTarget: { clientHeight, scrollHeight, scrollTop } }) => {
          follows.current = scrollHeight - scrollTop - clientHeight < nearEnd;
        }}
      >
        <ol>
          {lines.map(({ id, pod, text }) => (
            <li key={id}>
              {sources.length === 1 ? null : <span className="who">{pod.split('-').at(-1)}</span>}
              {text}
            </li>
          ))}
        </ol>
      </div>
      <p className={errorText === '' ? 'hint' : 'fault'} role="status">
        {errorText === '' && lines.length === 0 ? 'No logs yet.' : errorText}
      </p>
    </section>
  );
}
