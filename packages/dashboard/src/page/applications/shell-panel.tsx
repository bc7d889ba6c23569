import { type ReactElement, useEffect, useRef, useState } from 'react';
import { openTerminal } from './terminal.ts';

interface ShellPanelProps {
  readonly namespace: string;
  readonly pod: string;
  onClose(): void;
}

/** A shell in a container of a pod. */
export function ShellPanel({ namespace, onClose, pod }: ShellPanelProps): ReactElement {
  const place = useRef<HTMLDivElement>(null);
  const [end, setEnd] = useState<string>();
  useEffect(() => {
    if (place.current === null) return undefined;
    const cleanup = new AbortController();
    const terminal = openTerminal(place.current, { namespace, pod, container: undefined }, (message) => {
      if (!cleanup.signal.aborted) setEnd(message === '' ? 'The shell has exited.' : message);
    });
    cleanup.signal.addEventListener('abort', () => terminal[Symbol.dispose]());
    place.current.parentElement?.scrollIntoView({ block: 'nearest' });
    return () => cleanup.abort();
  }, [namespace, pod]);
  return (
    <section className="shell" aria-label={`Shell in ${pod}`}>
      <header>
        <h2>Shell in {pod}</h2>
        <button type="button" className="quiet" onClick={onClose}>
          Close
        </button>
      </header>
      <p role="status">{end}</p>
      <div className="shell-screen" ref={place} />
    </section>
  );
}
