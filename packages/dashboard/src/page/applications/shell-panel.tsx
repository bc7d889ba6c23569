import { type ReactElement, useEffect, useRef, useState } from 'react';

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
    const cleanup = new AbortController();
    void import('./terminal.ts').then(({ openTerminal }) => {
      if (cleanup.signal.aborted || place.current === null) return;
      const terminal = openTerminal(place.current, { namespace, pod, container: undefined }, (message) => {
        if (!cleanup.signal.aborted) setEnd(message === '' ? 'The shell has exited.' : message);
      });
      cleanup.signal.addEventListener('abort', () => terminal[Symbol.dispose]());
    });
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
      <div className="terminal" ref={place} />
      <p role="status">{end}</p>
    </section>
  );
}
