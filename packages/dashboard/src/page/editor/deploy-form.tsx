import { decodeYamlText } from '@berth/api';
import type { SingleFile } from '@berth/compose';
import { type ChangeEvent, type ReactElement, useCallback, useEffect, useMemo, useRef, useState } from 'react';
import { messageOf } from '../cluster/api-request.ts';
import type { ApiSchemas } from '../cluster/api-schemas.ts';
import { useViewing } from '../cluster/viewing.ts';
import { draftAt, keepDraft } from './drafts.ts';
import { checkManifests, isComposeFile, readManifests } from './manifest-check.ts';
import type { Reviewer } from './review.ts';
import { type EditorProps, Workspace } from './workspace.tsx';

/** A larger file is not opened. */
const fileBytesMax = 4 * 1024 * 1024;

/** Deploys a manifest or a Compose file. The code that applies them is loaded when it is needed. */
export function DeployForm({ draftKey, kinds, routing }: EditorProps): ReactElement {
  const chosenNamespace = useViewing().namespace;
  const [text, setText] = useState(() => draftAt(draftKey)?.text ?? '');
  const [appliedText, setAppliedText] = useState('');
  const [typedNamespace, setNamespace] = useState('');
  const [typedStack, setStack] = useState<string>();
  const [variables, setVariables] = useState<ReadonlyMap<string, string>>(new Map());
  const [variableNames, setVariableNames] = useState<readonly string[]>([]);
  const isChanged = text !== appliedText && text.trim() !== '';
  useEffect(() => keepDraft(draftKey, isChanged ? { text } : undefined), [draftKey, isChanged, text]);
  const isCompose = useMemo(() => isComposeFile(text), [text]);
  const stack = typedStack ?? /^name: *["']?([\w-]+)/m.exec(text)?.[1] ?? '';
  const usualNamespace = chosenNamespace ?? (isCompose ? stack : 'default');
  const namespace = typedNamespace.trim() || usualNamespace;
  const file = useMemo<SingleFile>(
    () => ({ text, stack, namespace, variables: new Map([...variables].filter(([, value]) => value !== '')) }),
    [text, stack, namespace, variables],
  );
  const check = useCallback(
    async (schemas: ApiSchemas) => {
      if (!isCompose) return await checkManifests(readManifests(file.text), schemas, kinds);
      const checked = (await import('./stack-review.ts')).checkStack(file);
      setVariableNames(checked.variableNames);
      return checked.problems;
    },
    [file, isCompose, kinds],
  );
  const review: Reviewer = async (_choices, signal) =>
    isCompose
      ? (await import('./stack-review.ts')).reviewStack(file, signal)
      : (await import('./manifest-review.ts')).reviewManifests(text, namespace, signal);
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
          {isCompose && <TextField label="Stack name" value={stack} onChange={setStack} />}
          <TextField
            label={isCompose ? 'Namespace of the stack' : 'Default namespace'}
            value={typedNamespace}
            placeholder={usualNamespace}
            onChange={setNamespace}
          />
        </div>
        {isCompose && variableNames.length > 0 && (
          <fieldset className="editor-fields">
            <legend>Variables of the file</legend>
            {variableNames.map((name) => (
              <TextField
                key={name}
                label={name}
                isSecret={/pass|secret|token|key/i.test(name)}
                value={variables.get(name) ?? ''}
                onChange={(value) => setVariables(new Map(variables).set(name, value))}
              />
            ))}
          </fieldset>
        )}
      </header>
      <Workspace
        {...{ text, check, review, kinds, routing }}
        onChange={setText}
        onApplied={() => setAppliedText(text)}
        onDiscard={isChanged ? () => setText('') : undefined}
      >
        <FileButton onOpen={setText} />
      </Workspace>
    </article>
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
