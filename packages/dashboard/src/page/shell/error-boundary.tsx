import { Component, type ReactElement, type ReactNode } from 'react';
import { messageOf } from '../cluster/api-request.ts';
import { hasDrafts } from '../editor/drafts.ts';
import type { DownloadError } from '../loader.ts';
import { Dialog } from './dialog.tsx';

interface BoundaryProps {
  /** Completes the title "Cannot show …". */
  readonly what: string;
  readonly children: ReactNode;
  /** For a part that the user opens and closes: its failure is shown in a dialog. */
  readonly onClose?: (() => void) | undefined;
}

interface BoundaryState {
  readonly failure: { readonly error: unknown } | undefined;
}

/** Replaces a part of the page that has failed with the reason, until the user tries again or navigates. */
export class ErrorBoundary extends Component<BoundaryProps, BoundaryState> {
  override state: BoundaryState = { failure: undefined };

  static getDerivedStateFromError(error: unknown): BoundaryState {
    return { failure: { error } };
  }

  readonly #retry = (): void => this.setState({ failure: undefined });

  override componentDidMount(): void {
    addEventListener('hashchange', this.#retry);
  }

  override componentWillUnmount(): void {
    removeEventListener('hashchange', this.#retry);
  }

  override render(): ReactNode {
    const { children, onClose, what } = this.props;
    const { failure } = this.state;
    if (failure === undefined) return children;
    const title = `Cannot show ${what}`;
    const explanation = <Explanation error={failure.error} onRetry={this.#retry} />;
    return onClose === undefined ? (
      <div className="empty">
        <h2>{title}</h2>
        {explanation}
      </div>
    ) : (
      <Dialog title={title} onClose={onClose}>
        {explanation}
      </Dialog>
    );
  }
}

function Explanation({ error, onRetry }: { readonly error: unknown; onRetry(): void }): ReactElement {
  const failure = (error as Partial<DownloadError> | undefined)?.downloadFailure;
  return (
    <>
      <p role="alert">
        {failure === undefined && 'The dashboard failed with an unexpected error: '}
        {messageOf(error)}
      </p>
      {hasDrafts() && (
        <p>
          The editor keeps your unsaved text until you reload or close this tab. You can also{' '}
          <a href={location.href} target="_blank" rel="noreferrer">
            open this page in a new tab
          </a>
          .
        </p>
      )}
      <div className="together">
        {failure === 'upgraded' && !hasDrafts() && (
          <button type="button" className="strong" onClick={() => location.reload()}>
            Reload
          </button>
        )}
        <button type="button" onClick={onRetry}>
          Try again
        </button>
      </div>
    </>
  );
}
