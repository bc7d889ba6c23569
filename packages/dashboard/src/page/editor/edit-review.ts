import { conflictAttemptsMax, deepEqual, type JsonClient, objectDifference } from '@berth/api';
import { ApiFailure } from '@berth/api/basics';
import { found, type Manifest, type ManifestObject } from '@berth/client';
import { fieldManager } from '../cluster/api-request.ts';
import { jsonClient } from '../cluster/json-client.ts';
import { confirmedWrite } from '../cluster/write-result.ts';
import { type ApiKind, objectPath } from '../model/api-kind.ts';
import type { ChangeList } from '../model/change.ts';
import { type MergeChoices, mergeConcurrent } from '../model/concurrent-merge.ts';
import { editablePart, withHiddenValues, withServerPart } from '../model/editable-object.ts';
import { fieldsOf, isSecret } from '../model/object-yaml.ts';
import { fieldProblem, rejectionProblems, type TextProblem } from '../model/text-problem.ts';
import { readManifests } from './manifest-check.ts';
import { type ConcurrentChanges, changeWarnings, type Review, titleOf } from './review.ts';

/** An edit of one object. `base` is the whole object as it was when the editor opened. */
export interface Edit {
  readonly kind: ApiKind;
  readonly base: ManifestObject;
  readonly text: string;
}

const fieldsMax = 20;

/** The object that the text describes, with its hidden values. It is undefined if there are errors. */
export function readEdit({ base, text }: Omit<Edit, 'kind'>): {
  readonly manifests: readonly Manifest[];
  readonly problems: readonly TextProblem[];
  readonly object?: ManifestObject;
} {
  const { manifests, problems } = readManifests(text);
  const [manifest, second] = manifests;
  if (manifest === undefined)
    return {
      manifests,
      problems:
        problems.length > 0
          ? problems
          : [{ severity: 'error', message: 'the text is empty; to remove the object, use Delete on its page' }],
    };
  const identity = (object: ManifestObject) => ({
    apiVersion: object.apiVersion,
    kind: object.kind,
    'metadata.name': object.metadata.name,
    'metadata.namespace': object.metadata.namespace,
  });
  const typed = new Map(Object.entries(identity(manifest.object)));
  const { errors: valueErrors, object } = withHiddenValues(manifest.object, base);
  const errors = [
    ...Object.entries(identity(base)).flatMap(([path, value]) =>
      typed.get(path) === value
        ? []
        : fieldProblem(manifest, path, `${path} must stay ${value ?? 'unset'}; to create another object, use Deploy`),
    ),
    ...(second === undefined ? [] : [fieldProblem(second, '', 'expected one object; to apply several, use Deploy')]),
    ...valueErrors.map(({ message, path }) => fieldProblem(manifest, path, message)),
  ];
  return { manifests, problems: [...problems, ...errors], ...(errors.length === 0 && { object }) };
}

/** Merges the edit with what others have changed meanwhile, and tries the result. */
export async function reviewEdit(edit: Edit, choices: MergeChoices, signal: AbortSignal): Promise<Review> {
  const { manifests, object: typed, problems } = readEdit(edit);
  const [manifest] = manifests;
  if (typed === undefined || manifest === undefined) return { kind: 'rejected', problems };
  const warnings = new Set<string>();
  const client = jsonClient({ signal, onWarning: (message) => warnings.add(message) });

  const tried = await writeEdit(client, edit, { choices, typed, dryRun: 'All' }).catch((error: unknown) => {
    if (error instanceof ApiFailure) return error;
    throw error;
  });
  if (tried instanceof ApiFailure) return { kind: 'rejected', problems: rejectionProblems(manifest, tried) };
  const { after, conflicts, live, merged } = tried;
  const concurrent = await concurrentChanges(client, edit, live);
  if (after === undefined) return { kind: 'conflicts', conflicts, concurrent, isSecret: isSecret(live) };
  const { name, namespace } = live.metadata;
  const change = { apiVersion: live.apiVersion, kind: live.kind, name, namespace, before: live, after };
  const isSame = deepEqual(editablePart(live, edit.kind), editablePart(after, edit.kind));
  return {
    kind: 'ready',
    changes: [
      {
        ...change,
        outcome: isSame ? 'unchanged' : 'configured',
        warnings: isSame ? [] : await changeWarnings(client, change, fieldManager),
      },
    ],
    warnings: [...warnings],
    concurrent: concurrent.fields.length > 0 || concurrent.isRecreated ? concurrent : undefined,
    plan: { namespace, steps: [{ apply: { mode: 'replace', objects: [merged] } }] },
    async apply(report) {
      const uid = metadataField(live, 'uid');
      const isWritten = await confirmedWrite(
        async () => (await writeEdit(jsonClient(), edit, { choices, typed, uid })).after !== undefined,
        () => hasEdit(edit.kind, live, after),
      );
      if (!isWritten) return 'outdated';
      report({ outcome: 'applied', text: `${titleOf(change)} configured` });
      return 'finished';
    },
  };
}

/** Whether the stored object has every change from `before` to `after`. Others may have changed further fields. */
async function hasEdit(kind: ApiKind, before: ManifestObject, after: ManifestObject): Promise<boolean> {
  const live = await jsonClient().json<ManifestObject>({
    path: objectPath(kind, before.metadata.namespace, before.metadata.name),
  });
  const theirs = editablePart(live, kind);
  const versions = { base: editablePart(before, kind), mine: editablePart(after, kind), theirs };
  return deepEqual(mergeConcurrent(versions, new Map()).merged, theirs);
}

interface WriteOptions {
  readonly typed: ManifestObject;
  readonly choices: MergeChoices;
  readonly dryRun?: 'All';
  /** If given, an object with another UID is not written. */
  readonly uid?: string;
}

/** `after` is undefined if nothing was written. */
async function writeEdit(client: JsonClient, { base, kind }: Edit, { choices, dryRun, typed, uid }: WriteOptions) {
  const path = objectPath(kind, base.metadata.namespace, base.metadata.name);
  for (let attempt = 1; ; attempt++) {
    const live = await found<ManifestObject>(client, path);
    if (live === undefined)
      throw new Error(
        `${base.metadata.name} was deleted while you edited it. To create it again, copy your text to Deploy.`,
      );
    const versions = {
      base: editablePart(base, kind),
      mine: editablePart(typed, kind),
      theirs: editablePart(live, kind),
    };
    const { conflicts, merged } = mergeConcurrent(versions, choices);
    if (conflicts.length > 0 || (uid !== undefined && uid !== metadataField(live, 'uid')))
      return { live, merged, conflicts, after: undefined };
    const query = { fieldValidation: 'Strict', dryRun };
    try {
      const after = await client.json<ManifestObject>({
        method: 'PUT',
        path,
        query,
        body: withServerPart(merged, live, kind),
      });
      return { live, merged, conflicts, after };
    } catch (error) {
      if (!(error instanceof ApiFailure) || error.code !== 409 || attempt >= conflictAttemptsMax) throw error;
    }
  }
}

async function concurrentChanges(
  client: JsonClient,
  { base, kind }: Edit,
  live: ManifestObject,
): Promise<ConcurrentChanges> {
  const { fields } = objectDifference(editablePart(base, kind), editablePart(live, kind), fieldsMax);
  const isRecreated = metadataField(base, 'uid') !== metadataField(live, 'uid');
  if (fields.length === 0) return { fields, isRecreated, records: [] };
  const path = objectPath(kind, base.metadata.namespace, base.metadata.name);
  const history = await client.json<ChangeList>({ path, query: { history: true } }).catch(() => undefined);
  const isShown = ({ field }: { readonly field: string }): boolean => fields.some((each) => each.field === field);
  const records = (history?.items ?? [])
    .filter(({ revision }) => revision > Number(metadataField(base, 'resourceVersion')))
    .map((record) => ({ ...record, fields: record.fields.filter(isShown), moreFields: 0 }))
    .filter((record) => record.fields.length > 0);
  return { fields, isRecreated, records: records.toReversed() };
}

function metadataField({ metadata }: ManifestObject, field: 'uid' | 'resourceVersion'): string {
  return String(fieldsOf(metadata)[field]);
}
