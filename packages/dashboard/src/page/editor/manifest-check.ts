import { nameSuggestion } from '@berth/api';
import { ComposeFileError, definedResources, type Manifest, parseManifests, serves } from '@berth/client';
import { messageOf } from '../cluster/api-request.ts';
import type { ApiSchemas } from '../cluster/api-schemas.ts';
import { type ApiKind, findKind } from '../model/api-kind.ts';
import { fieldProblem, problemOf, type TextProblem } from '../model/text-problem.ts';

interface ReadManifests {
  /** Empty after a syntax error. */
  readonly manifests: readonly Manifest[];
  readonly problems: readonly TextProblem[];
}

/** Reads a text as `berth apply` does. */
export function readManifests(text: string): ReadManifests {
  const problems: TextProblem[] = [];
  try {
    return { manifests: parseManifests('', text, (warning) => problems.push(problemOf('warning', warning))), problems };
  } catch (error) {
    return { manifests: [], problems: [problemOf('error', messageOf(error))] };
  }
}

/** It also recognizes a Compose file that has a syntax error. */
export function isComposeFile(text: string): boolean {
  if (/^(?:services|include) *:/m.test(text)) return !/^(?:apiVersion|kind) *:/m.test(text);
  try {
    if (text.includes('services')) parseManifests('', text);
    return false;
  } catch (error) {
    return error instanceof ComposeFileError;
  }
}

/** Checks a text against the schemas of the server. */
export async function checkManifests(
  { manifests, problems }: ReadManifests,
  schemas: ApiSchemas,
  kinds: readonly ApiKind[],
): Promise<readonly TextProblem[]> {
  const check = async (manifest: Manifest): Promise<readonly TextProblem[]> => {
    if (serves(definedResources(manifests), manifest.object)) return [];
    const { object } = manifest;
    const schema = await schemas.ofKind(object.apiVersion, object.kind);
    if (schema !== undefined)
      return schema.problems(object).map(({ message, path }) => fieldProblem(manifest, path, message));
    if (findKind(kinds, object) !== undefined) return [];
    const other = kinds.find(({ kind }) => kind === object.kind);
    const hint =
      other === undefined
        ? nameSuggestion(
            object.kind,
            kinds.map(({ kind }) => kind),
          )
        : `; use ${`${other.group}/${other.version}`.replace(/^\//, '')}`;
    return [
      fieldProblem(
        manifest,
        other === undefined ? 'kind' : 'apiVersion',
        `the server has no kind ${object.kind} in ${object.apiVersion}${hint}`,
      ),
    ];
  };
  return [...problems, ...(await Promise.all(manifests.map(check))).flat()];
}
