import { type FormEvent, type ReactElement, useId, useState } from 'react';
import { messageOf } from '../cluster/api-request.ts';
import { type SessionUser, signIn } from '../cluster/session.ts';
import { Wordmark } from './wordmark.tsx';

interface SignInProps {
  /** Why the last attempt failed. */
  readonly problem: string | undefined;
  onSignIn(sessionUser: SessionUser): void;
}

/** The sign-in form. */
export function SignIn({ onSignIn, problem }: SignInProps): ReactElement {
  const field = useId();
  const [errorText, setErrorText] = useState<string>();
  const [isBusy, setBusy] = useState(false);
  const submit = async (event: FormEvent<HTMLFormElement>): Promise<void> => {
    event.preventDefault();
    setBusy(true);
    try {
      onSignIn(await signIn({ token: String(new FormData(event.currentTarget).get('token') ?? '') }));
    } catch (error) {
      setErrorText(messageOf(error));
      setBusy(false);
    }
  };
  return (
    <main className="entrance">
      <h1>
        <Wordmark />
      </h1>
      <p>
        Run <code>berth dashboard</code> on a machine with your kubeconfig, and open the link that it prints to sign in.
      </p>
      <form onSubmit={(event) => void submit(event)}>
        <label htmlFor={field}>Or sign in with a token</label>
        <div className="together">
          <input id={field} name="token" type="password" autoComplete="off" spellCheck={false} required />
          <button type="submit" className="strong" disabled={isBusy}>
            Sign in
          </button>
        </div>
        <p className="fault" role="alert">
          {errorText ?? problem}
        </p>
      </form>
    </main>
  );
}
