import { type FormEvent, type ReactElement, type ReactNode, useState } from 'react';
import type { Consequence } from '../model/consequences.ts';
import { Mark } from '../shell/mark.tsx';
import { useAction } from '../shell/use-action.ts';

interface ConfirmationProps {
  /** The text of the button. */
  readonly label: string;
  readonly children?: ReactNode;
  readonly isReady?: boolean;
  /** If set, the user must type this name first. */
  readonly nameToType?: string | undefined;
  act(): Promise<void>;
  onCancel(): void;
}

/** The form of an action's dialog. It shows the error if the action fails. */
export function Confirmation({
  act,
  children,
  isReady = true,
  label,
  nameToType,
  onCancel,
}: ConfirmationProps): ReactElement {
  const [typed, setTyped] = useState('');
  const { errorText, isBusy, run } = useAction();
  const isAllowed = isReady && (nameToType === undefined || typed.trim() === nameToType);
  const submit = (event: FormEvent): void => {
    event.preventDefault();
    if (isAllowed) run(act);
  };
  return (
    <form className="action-form" onSubmit={submit}>
      {children}
      {nameToType !== undefined && (
        <label>
          <span>
            Type <strong className="name">{nameToType}</strong> to confirm
          </span>
          <input
            autoComplete="off"
            autoCapitalize="off"
            spellCheck={false}
            value={typed}
            onChange={({ target }) => setTyped(target.value)}
          />
        </label>
      )}
      {errorText !== '' && (
        <p className="fault" role="alert">
          {errorText}
        </p>
      )}
      <div className="together">
        <button type="submit" className="strong" disabled={!isAllowed} aria-disabled={isBusy}>
          {label}
        </button>
        <button type="button" onClick={onCancel}>
          Cancel
        </button>
      </div>
    </form>
  );
}

/** Further names are only counted. */
const namesMax = 8;

export function ConsequenceList({ consequences }: { readonly consequences: readonly Consequence[] }): ReactElement {
  return (
    <ul className="consequences" aria-label="Consequences">
      {consequences.map(({ isDataLoss, names = [], text }) => (
        <li key={text}>
          <Mark health={isDataLoss ? 'bad' : 'ended'} />
          <span>
            {isDataLoss ? <strong>{text}</strong> : text}
            {names.length > 0 && (
              <small className="name">
                {names.slice(0, namesMax).join(', ')}
                {names.length > namesMax ? ` and ${names.length - namesMax} more` : ''}
              </small>
            )}
          </span>
        </li>
      ))}
    </ul>
  );
}
