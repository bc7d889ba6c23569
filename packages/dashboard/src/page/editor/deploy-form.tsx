import { decodeYamlText } from '@berth/api/basics';
import { type ChangeEvent, type ReactElement, useCallback, useEffect, useMemo, useRef, useState } from 'react';
import { messageOf } from '../cluster/api-request.ts';
import type { ApiSchemas } from '../cluster/api-schemas.ts';
import { useViewing } from '../cluster/viewing.ts';
import { noFields } from '../model/deploy-input.ts';
import type { TextProblem } from '../model/text-problem.ts';
import { draftAt, keepDraft } from './drafts.ts';
import { checkManifests, isComposeFile, readManifests } from './manifest-check.ts';
import type { Reviewer } from './review.ts';
import type { FindPlace, StackInput, StackPlace, StackSource } from './stack-source.ts';
import { type EditorProps, Workspace } from './workspace.tsx';

/** A larger file is not opened. */
const fileBytesMax = 4 * 1024 * 1024;

/** Deploys a manifest or a Compose file. The code that applies them is loaded when it is needed. */
export function DeployForm({ draftKey, kinds, routing }: EditorProps): ReactElement {
  const chosenNamespace = useViewing().namespace ?? 'default';
  const [text, setText] = useState(() => draftAt(draftKey)?.text ?? '');
  const [fields, setFields] = useState(() => draftAt(draftKey)?.fields ?? noFields);
  const [appliedText, setAppliedText] = useState('');
  const [source, setSource] = useState<StackSource>();
  const isChanged = text !== appliedText && text.trim() !== '';
  useEffect(() => keepDraft(draftKey, isChanged ? { text, fields } : undefined), [draftKey, fields, isChanged, text]);
  const isCompose = useMemo(() => isComposeFile(text), [text]);
  const input = useMemo(() => ({ ...fields, text }), [fields, text]);
  const readStack = useStackReader(setSource);
  const check = useCallback(
    async (schemas: ApiSchemas) =>
      isCompose ? await readStack(input) : await checkManifests(readManifests(input.text), schemas, kinds),
    [input, isCompose, kinds, readStack],
  );
  const review: Reviewer = async (_choices, signal) =>
    isCompose
      ? (await import('./stack-review.ts')).reviewStack(input, signal)
      : (await import('./manifest-review.ts')).reviewManifests(
          text,
          fields.namespace.trim() || chosenNamespace,
          signal,
        );
  const discard = (): void => {
    setText('');
    setFields(noFields);
  };
  const { variables } = fields;
  const variableNames = source?.variableNames ?? [];
  const stored = source?.place?.stored;
  return (
    <article className="editor">
      <header className="opening">
        <h1>
          Deploy{' '}
          <small>
            {isCompose
              ? 'This is a Compose file. It is deployed as a stack.'
              : 'Paste or open a manifest or a Compose file.'}
          </small>
        </h1>
        <div className="editor-fields">
          {isCompose && (
            <TextField
              label="Stack name"
              value={fields.stack?.name ?? source?.file.stack ?? ''}
              onChange={(name) => setFields({ ...fields, stack: { name, text } })}
            />
          )}
          <TextField
            label={isCompose ? 'Namespace of the stack' : 'Default namespace'}
            value={fields.namespace}
            placeholder={isCompose ? (source?.file.namespace ?? '') : chosenNamespace}
            onChange={(namespace) => setFields({ ...fields, namespace })}
          />
        </div>
        {isCompose && stored !== undefined && (
          <p>
            The stack has stored settings (version {stored.version}), which supply its variables and environment files.
          </p>
        )}
        {isCompose && variableNames.length > 0 && (
          <fieldset className="editor-fields">
            <legend>Variables of the file</legend>
            {variableNames.map((name) => (
              <TextField
                key={name}
                label={name}
                isSecret={/pass|secret|token|key/i.test(name)}
                value={variables.get(name) ?? ''}
                onChange={(value) => setFields({ ...fields, variables: new Map(variables).set(name, value) })}
              />
            ))}
          </fieldset>
        )}
      </header>
      <Workspace
        {...{ text, check, review, kinds, routing }}
        onChange={setText}
        onApplied={() => setAppliedText(text)}
        onDiscard={isChanged ? discard : undefined}
      >
        <FileButton onOpen={setText} />
      </Workspace>
    </article>
  );
}

/** The checks of a text ask for its stack's settings again after this time. A review always does. */
const placeKeptMs = 10_000;

/** Returns the check of a Compose file. `onRead` gets only the result for the latest input. */
function useStackReader(onRead: (source: StackSource) => void): (input: StackInput) => Promise<readonly TextProblem[]> {
  const latest = useRef<StackInput>(undefined);
  const kept = useRef<{ readonly key: string; readonly untilMs: number; readonly place: Promise<StackPlace> }>(
    undefined,
  );
  return useCallback(
    async (input) => {
      latest.current = input;
      const { findPlace, readSource } = await import('./stack-source.ts');
      const find: FindPlace = (...names) => {
        const key = names.join('/');
        if (kept.current?.key !== key || kept.current.untilMs < Date.now())
          kept.current = { key, untilMs: Date.now() + placeKeptMs, place: findPlace(...names) };
        return kept.current.place;
      };
      const source = await readSource(input, find);
      if (latest.current === input) onRead(source);
      return source.problems;
    },
    [onRead],
  );
}

interface TextFieldProps {
  readonly label: string;
  readonly value: string;
  readonly placeholder?: string;
  readonly isSecret?: boolean;
  onChange(value: string): void;
}

function TextField({ isSecret = false, label, onChange, ...input }: TextFieldProps): ReactElement {
  return (
    <label>
      {label}
      <input
        {...input}
        type={isSecret ? 'password' : 'text'}
        autoComplete="off"
        autoCapitalize="off"
        spellCheck={false}
        onChange={({ target }) => onChange(target.value)}
      />
    </label>
  );
}

function FileButton({ onOpen }: { onOpen(text: string): void }): ReactElement {
  const input = useRef<HTMLInputElement>(null);
  const [errorText, setErrorText] = useState('');
  const open = async ({ target }: ChangeEvent<HTMLInputElement>): Promise<void> => {
    const [file] = target.files ?? [];
    if (file === undefined) return;
    try {
      if (file.size > fileBytesMax) throw new Error('it is larger than 4 MiB; use berth apply');
      onOpen(decodeYamlText(new Uint8Array(await file.arrayBuffer())).replaceAll(/\r\n?/g, '\n'));
      setErrorText('');
    } catch (error) {
      setErrorText(`${file.name} cannot be opened: ${messageOf(error)}`);
    }
    // Choosing the same file again must open it again.
    target.value = '';
  };
  return (
    <>
      <input ref={input} type="file" hidden onChange={(event) => void open(event)} />
      <button type="button" onClick={() => input.current?.click()}>
        Open file
      </button>
      {errorText !== '' && (
        <span className="fault" role="alert">
          {errorText}
        </span>
      )}
    </>
  );
}
