import type { ManifestObject } from '@berth/client';
import { type ReactElement, useCallback, useEffect, useState } from 'react';
import { apiRequest } from '../cluster/api-request.ts';
import type { ApiSchemas } from '../cluster/api-schemas.ts';
import { usePermissions } from '../cluster/permissions.ts';
import { useTask } from '../cluster/use-task.ts';
import { type ApiKind, objectPath, objectRoute } from '../model/api-kind.ts';
import { editablePart, editorText } from '../model/editable-object.ts';
import { hiddenValue, isSecret } from '../model/object-yaml.ts';
import { Empty, Loading } from '../shell/notice.tsx';
import { draftAt, keepDraft } from './drafts.ts';
import { readEdit, reviewEdit } from './edit-review.ts';
import { checkManifests } from './manifest-check.ts';
import { type EditorProps, Workspace } from './workspace.tsx';

interface ObjectEditorProps extends EditorProps {
  readonly kind: ApiKind;
  readonly namespace: string | undefined;
  readonly name: string;
}

/** Edits one object. An unsaved draft is resumed with the version of the object that it started from. */
export function ObjectEditor(props: ObjectEditorProps): ReactElement {
  const { draftKey, kind, name, namespace, routing } = props;
  const [round, setRound] = useState(0);
  const can = usePermissions(namespace);
  const loaded = useTask(
    String(round),
    async (signal) =>
      draftAt(draftKey)?.base ?? apiRequest<ManifestObject>(objectPath(kind, namespace, name), { signal }),
  );
  if (loaded.kind === 'running' || can === undefined) return <Loading what={name} />;
  if (loaded.kind === 'failed')
    return (
      <Empty title={`${kind.kind} ${name} cannot be edited`}>
        <p>{loaded.message}</p>
      </Empty>
    );
  if (!can({ verb: 'update', group: kind.group, resource: kind.resource, name }))
    return <Empty title={`Your role does not allow you to edit ${kind.kind} ${name}`} />;
  const reload = (): void => {
    keepDraft(draftKey, undefined);
    setRound(round + 1);
  };
  return (
    <article className="editor">
      <header className="opening">
        <a className="back" href={routing.href({ view: 'resources', chosen: objectRoute(kind.id, namespace, name) })}>
          {name}
        </a>
        <h1>
          Edit {name} <small>{namespace === undefined ? kind.kind : `${kind.kind} in ${namespace}`}</small>
        </h1>
      </header>
      <ObjectText {...props} base={loaded.value} reload={reload} />
    </article>
  );
}

function ObjectText({
  base,
  draftKey,
  kind,
  kinds,
  reload,
  routing,
}: ObjectEditorProps & { readonly base: ManifestObject; reload(): void }): ReactElement {
  const [original] = useState(() => editablePart(base, kind));
  const [showSecrets, setShowSecrets] = useState(false);
  const [unchanged, setUnchanged] = useState(() => editorText(original, original, { showSecrets }));
  const [text, setText] = useState(() => {
    const draft = draftAt(draftKey)?.text;
    const object = draft !== undefined && isSecret(base) ? readEdit({ base, text: draft }).object : undefined;
    return object === undefined ? (draft ?? unchanged) : editorText(object, original, { showSecrets });
  });
  // The values in a draft with errors cannot be found, so all of it is hidden.
  const [isCovered, setCovered] = useState(() => isSecret(base) && readEdit({ base, text }).object === undefined);
  const [isApplied, setApplied] = useState(false);
  const isChanged = text !== unchanged && !isApplied;
  useEffect(() => keepDraft(draftKey, isChanged ? { text, base } : undefined), [draftKey, isChanged, text, base]);
  const check = useCallback(
    (schemas: ApiSchemas) => checkManifests(readEdit({ base, text }), schemas, kinds),
    [base, text, kinds],
  );
  const typed = isSecret(base) ? readEdit({ base, text }).object : undefined;
  const toggleSecrets = (): void => {
    const options = { showSecrets: !showSecrets };
    setShowSecrets(options.showSecrets);
    setUnchanged(editorText(original, original, options));
    setText(editorText(typed ?? original, original, options));
  };
  if (isCovered)
    return (
      <Empty title="Your unsaved text may show Secret values">
        <p>
          <button
            type="button"
            onClick={() => {
              setCovered(false);
              setShowSecrets(!text.includes(hiddenValue));
            }}
          >
            Show the text
          </button>
        </p>
      </Empty>
    );
  return (
    <Workspace
      {...{ text, check, kinds, routing }}
      onChange={setText}
      review={(choices, signal) => reviewEdit({ kind, base, text }, choices, signal)}
      onApplied={() => setApplied(true)}
      onDone={reload}
      onDiscard={isChanged ? reload : undefined}
    >
      {isSecret(base) && (
        <button type="button" disabled={typed === undefined} onClick={toggleSecrets}>
          {showSecrets ? 'Hide values' : 'Show values'}
        </button>
      )}
    </Workspace>
  );
}
