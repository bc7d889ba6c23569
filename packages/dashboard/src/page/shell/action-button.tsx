import { type ReactElement, type ReactNode, useState } from 'react';
import { messageOf } from '../cluster/api-request.ts';
import { useViewing } from '../cluster/viewing.ts';

interface ActionButtonProps {
  readonly children: ReactNode;
  /** The confirmation question; absent for actions that are easy to revert. */
  readonly question?: string;
  act(): Promise<void>;
}

/** A button that changes the cluster and shows any error. It is hidden while a past state is shown. */
export function ActionButton({ act, children, question }: ActionButtonProps): ReactElement | null {
  const { moment } = useViewing();
  const [state, setState] = useState<'idle' | 'asking' | 'busy'>('idle');
  const [errorText, setErrorText] = useState('');
  if (moment.kind === 'past') return null;
  const run = async (): Promise<void> => {
    setState('busy');
    setErrorText('');
    try {
      await act();
    } catch (error) {
      setErrorText(messageOf(error));
    }
    setState('idle');
  };
  if (state === 'asking')
    return (
      <fieldset className="together">
        <legend className="question">{question}</legend>
        <button type="button" className="strong" onClick={() => void run()}>
          {children}
        </button>
        <button type="button" onClick={() => setState('idle')}>
          Cancel
        </button>
      </fieldset>
    );
  return (
    <>
      <button
        type="button"
        disabled={state === 'busy'}
        onClick={() => (question === undefined ? void run() : setState('asking'))}
      >
        {children}
      </button>
      {errorText === '' ? null : (
        <span className="fault" role="alert">
          {errorText}
        </span>
      )}
    </>
  );
}
