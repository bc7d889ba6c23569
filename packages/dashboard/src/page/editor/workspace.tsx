import { counted } from '@berth/scenario';
import { type ReactElement, type ReactNode, useEffect, useLayoutEffect, useMemo, useRef, useState } from 'react';
import { messageOf } from '../cluster/api-request.ts';
import { ApiSchemas } from '../cluster/api-schemas.ts';
import { pause, useTask } from '../cluster/use-task.ts';
import type { ApiKind } from '../model/api-kind.ts';
import { cursorPlace } from '../model/cursor-place.ts';
import { movedProblems, type TextProblem } from '../model/text-problem.ts';
import { ActionButton } from '../shell/action-button.tsx';
import { Mark } from '../shell/mark.tsx';
import type { Routing } from '../shell/routing.ts';
import { CodeEditor } from './code-editor.ts';
import type { Reviewer } from './review.ts';
import { ReviewDialog } from './review-dialog.tsx';

export interface EditorProps {
  readonly draftKey: string;
  readonly kinds: readonly ApiKind[];
  readonly routing: Routing;
}

interface WorkspaceProps extends Omit<EditorProps, 'draftKey'> {
  readonly text: string;
  /** Further buttons. */
  readonly children: ReactNode;
  readonly review: Reviewer;
  /** Undefined while there is nothing unsaved. */
  readonly onDiscard: (() => void) | undefined;
  /** Runs again whenever the function changes. */
  check(schemas: ApiSchemas): Promise<readonly TextProblem[]>;
  onChange(text: string): void;
  onApplied(): void;
  /** Called when the dialog is closed after everything was applied. */
  onDone?(): void;
}

/** The text is checked when the user has not typed for this long. */
const checkDelayMs = 250;
/** Further problems are only counted. */
const problemsMax = 100;

/** The editor with its problems, and the review of its text. */
export function Workspace({
  check,
  children,
  kinds,
  onApplied,
  onChange,
  onDiscard,
  onDone,
  review,
  routing,
  text,
}: WorkspaceProps): ReactElement {
  const [schemas] = useState(() => new ApiSchemas());
  const { cursor, editor, host } = useCodeEditor(text, schemas, onChange);
  const [isReviewing, setReviewing] = useState(false);
  const [rejection, setRejection] = useState<{ readonly text: string; readonly problems: readonly TextProblem[] }>();
  const found = useProblems(check, schemas);
  const problems = useMemo(() => {
    const isFound = ({ message, position }: TextProblem): boolean =>
      found.some(
        (each) =>
          each.message === message ||
          (each.severity === 'error' && position !== undefined && each.position?.line === position.line),
      );
    const rejected = movedProblems(rejection?.problems ?? [], rejection?.text ?? text, text).filter(
      (each) => !isFound(each),
    );
    return [...found, ...rejected].toSorted((one, other) => (one.position?.line ?? 0) - (other.position?.line ?? 0));
  }, [found, rejection, text]);
  useEffect(() => editor?.showProblems(problems.slice(0, problemsMax)), [editor, problems]);
  const list = useRef<HTMLElement>(null);
  useEffect(() => {
    if (rejection !== undefined) list.current?.focus();
  }, [rejection]);
  const close = (rejected: readonly TextProblem[]): void => {
    setReviewing(false);
    setRejection(rejected.length === 0 ? undefined : { text, problems: rejected });
  };
  const hasTabs = /^ *\t/m.test(text) && problems.some(({ message }) => /\btabs?\b/i.test(message));
  return (
    <>
      <div className="object-actions">
        <button type="button" className="strong" aria-haspopup="dialog" onClick={() => setReviewing(true)}>
          Review
        </button>
        {children}
        {hasTabs && (
          <button
            type="button"
            onClick={() => onChange(text.replaceAll(/^[ \t]+/gm, (indent) => indent.replaceAll('\t', '  ')))}
          >
            Replace tabs with spaces
          </button>
        )}
        {onDiscard !== undefined && (
          <>
            <ActionButton question="Discard your text?" act={async () => onDiscard()}>
              Discard
            </ActionButton>
            <small>Not applied yet</small>
          </>
        )}
      </div>
      <div className="editor-panes">
        <div className="editor-text" ref={host} />
        <div className="editor-notes">
          <section ref={list} tabIndex={-1} aria-labelledby="problems-title">
            <h2 id="problems-title">Problems</h2>
            <p role="status">
              {rejection?.text === text && 'The text was rejected. '}
              {problems.length === 0 ? 'No problems found.' : `${counted(problems.length, 'problem')}.`}
            </p>
            <ProblemList problems={problems.slice(0, problemsMax)} editor={editor} />
          </section>
          <FieldHelp text={text} cursor={cursor} schemas={schemas} />
          <small>
            Ctrl+Space completes a name, and F8 goes to the next problem. Ctrl+] and Ctrl+[ indent. Tab leaves the
            editor.
          </small>
        </div>
      </div>
      {isReviewing && (
        <ReviewDialog
          {...{ review, kinds, routing, onApplied }}
          onClose={close}
          onDone={() => {
            close([]);
            onDone?.();
          }}
        />
      )}
    </>
  );
}

function useCodeEditor(text: string, schemas: ApiSchemas, onChange: (text: string) => void) {
  const host = useRef<HTMLDivElement>(null);
  const [editor, setEditor] = useState<CodeEditor>();
  const [cursor, onCursor] = useState(0);
  const shown = useRef({ text, onChange });
  shown.current.onChange = onChange;
  useEffect(() => {
    if (host.current === null) return undefined;
    const onTyped = (typed: string): void => {
      shown.current.text = typed;
      shown.current.onChange(typed);
    };
    const created = new CodeEditor(host.current, { text: shown.current.text, schemas, onChange: onTyped, onCursor });
    setEditor(created);
    return () => created.destroy();
  }, [schemas]);
  // A layout effect runs before the next key press, so it never puts back a text that the user has typed over.
  useLayoutEffect(() => {
    if (text !== shown.current.text) editor?.setText(text);
  }, [editor, text]);
  return { host, editor, cursor };
}

/** The problems of the previous text stay until the check has finished. */
function useProblems(check: WorkspaceProps['check'], schemas: ApiSchemas): readonly TextProblem[] {
  const [problems, setProblems] = useState<readonly TextProblem[]>([]);
  useEffect(() => {
    let isCurrent = true;
    const run = async (): Promise<void> => {
      const next = await check(schemas).catch((error: unknown) => [
        { severity: 'warning', message: `the text could not be checked: ${messageOf(error)}` } as const,
      ]);
      if (isCurrent) setProblems(next);
    };
    const waiting = setTimeout(() => void run(), checkDelayMs);
    return () => {
      isCurrent = false;
      clearTimeout(waiting);
    };
  }, [check, schemas]);
  return problems;
}

function ProblemList({
  editor,
  problems,
}: {
  readonly problems: readonly TextProblem[];
  readonly editor: CodeEditor | undefined;
}): ReactElement | null {
  if (problems.length === 0) return null;
  const distinct = new Map(problems.map((problem) => [`${problem.position?.line} ${problem.message}`, problem]));
  return (
    <ul className="consequences" aria-label="Problems">
      {[...distinct].map(([key, { message, position, severity }]) => (
        <li key={key}>
          <Mark health={severity === 'error' ? 'bad' : 'waiting'} />
          <span>
            <span className="unseen">{severity}: </span>
            {position !== undefined && (
              <button type="button" className="quiet" onClick={() => editor?.moveTo(position)}>
                Line {position.line}
              </button>
            )}{' '}
            {message}
          </span>
        </li>
      ))}
    </ul>
  );
}

/** The description of the field on the cursor's line. */
function FieldHelp({
  cursor,
  schemas,
  text,
}: {
  readonly text: string;
  readonly cursor: number;
  readonly schemas: ApiSchemas;
}): ReactElement | null {
  const help = useTask(`${cursor} ${text.length}`, async (signal) => {
    await pause(checkDelayMs, signal);
    const place = cursorPlace(text, cursor);
    return place?.field === undefined
      ? undefined
      : { name: place.field, schema: (await schemas.around(place))?.at(place.field) };
  });
  if (help.kind !== 'done' || help.value?.schema === undefined) return null;
  const { name, schema } = help.value;
  return (
    <section aria-label="Field at the cursor">
      <h2>
        <span className="name">{name}</span> <small>{schema.types.join(' or ')}</small>
      </h2>
      <p>{schema.description}</p>
    </section>
  );
}
