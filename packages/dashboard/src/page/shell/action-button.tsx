import {
  type KeyboardEvent,
  type MouseEvent,
  type ReactElement,
  type ReactNode,
  useEffect,
  useRef,
  useState,
} from 'react';
import { useViewing } from '../cluster/viewing.ts';
import { useAction } from './use-action.ts';

interface ActionButtonProps {
  readonly children: ReactNode;
  /** The confirmation question; absent for actions that are easy to revert. */
  readonly question?: string;
  act(): Promise<void>;
}

/**
 * A button that changes the cluster and shows any error. An open question keeps its text and its action, whatever
 * changes meanwhile. The button is hidden while a past state is shown.
 */
export function ActionButton(props: ActionButtonProps): ReactElement | null {
  const { moment } = useViewing();
  const { errorText, isBusy, run } = useAction();
  const [asked, setAsked] = useState<ActionButtonProps>();
  const button = useRef<HTMLButtonElement>(null);
  const wasAsked = useRef(false);
  useEffect(() => {
    wasAsked.current ||= asked !== undefined;
    if (wasAsked.current) button.current?.focus();
  }, [asked]);
  if (moment.kind === 'past') return null;
  if (asked !== undefined) {
    const confirm = ({ detail }: MouseEvent): void => {
      // The second half of the double click that opened the question is no answer.
      if (detail > 1) return;
      setAsked(undefined);
      run(asked.act);
    };
    const cancelOnEscape = (event: KeyboardEvent): void => {
      if (event.key !== 'Escape') return;
      event.preventDefault();
      event.stopPropagation();
      setAsked(undefined);
    };
    return (
      <fieldset className="together" onKeyDown={cancelOnEscape}>
        <legend className="question">{asked.question}</legend>
        <button type="button" className="strong" onClick={confirm}>
          {asked.children}
        </button>
        <button ref={button} type="button" onClick={() => setAsked(undefined)}>
          Cancel
        </button>
      </fieldset>
    );
  }
  const press = (): void => {
    if (props.question === undefined) run(props.act);
    else if (!isBusy) setAsked(props);
  };
  return (
    <>
      {/* A disabled button would lose the focus. */}
      <button ref={button} type="button" aria-disabled={isBusy} onClick={press}>
        {props.children}
      </button>
      {errorText === '' ? null : (
        <span className="fault" role="alert">
          {errorText}
        </span>
      )}
    </>
  );
}
