import { badRequest, type YamlDocument, YamlError } from '@berth/api';
import { decodeYamlText, readYaml } from '@berth/api/basics';
import { bodyBounds } from './json-text.ts';

/** Parses one YAML document. Also returns a message for each duplicate key, of which the last one wins. */
export function parseYaml(bytes: Uint8Array): { readonly value: unknown; readonly repeated: readonly string[] } {
  const [document, second] = documentsIn(bytes);
  if (document === undefined) throw badRequest('error parsing YAML: the body is empty');
  if (second !== undefined) throw badRequest('error parsing YAML: expected one document, got several');
  const message = ({ key, place }: YamlDocument['duplicates'][number]): string =>
    `line ${place.line}: key ${JSON.stringify(key)} already set in map`;
  return { value: document.value, repeated: document.duplicates.map(message) };
}

function documentsIn(bytes: Uint8Array): readonly YamlDocument[] {
  try {
    return readYaml(decodeYamlText(bytes), bodyBounds);
  } catch (error) {
    if (!(error instanceof YamlError)) throw error;
    const { column, line } = error.place;
    throw badRequest(`error converting YAML to JSON: yaml: line ${line}, column ${column}: ${error.message}`, {
      cause: error,
    });
  }
}
