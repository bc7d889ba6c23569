import { basename } from 'node:path';
import { type ApiObject, YamlError } from '@berth/api';
import { readYaml } from '@berth/api/basics';
import { parseManifests, placeText } from '@berth/client';
import { fieldAt, kindRole, type Note, type PlacedObject } from '@berth/fork';
import { messageOf } from '@berth/world';
import { parse as parseToml } from 'smol-toml';
import { readSources, standardInput } from '../client/manifest-files.ts';

export interface SourceText {
  readonly source: string;
  readonly text: string;
}

/** The sources of `-f` and `-k`, by what they contain. */
export interface InputFiles {
  readonly objects: PlacedObject[];
  readonly compose: SourceText[];
  /** The files of Traefik's static and dynamic configuration. */
  readonly static: SourceText[];
  readonly dynamic: SourceText[];
  readonly notChecked: Note[];
}

export interface FileChoice {
  readonly filename?: readonly string[];
  readonly kustomize?: readonly string[];
  readonly recursive?: boolean;
}

export interface ParsedFile {
  readonly values: readonly unknown[];
  placeOf(path: string): string;
}

const bounds = { depth: 500, entries: 10_000_000 };
/** The other files of a directory are skipped, even if they are malformed. */
const knownWords = /ingress|traefik|route|entrypoints|middlewares|\b(?:kind|services|include)["']?\s*:/i;
const dynamicSection = /^(?:\[+(?:http|tcp|udp|tls)[.\]]|(?:http|tcp|udp|tls):\s*(?:#.*)?$)/m;
const dynamicMember = /^[ \t[\w.]*\b(?:routers|middlewares|options)\b/m;
const otherFile = /^(?:\[?entrypoints|kind:|services:|controller:|ingress:)/im;
const valuesWithRoutes = /^\s*(?:ingress\w*|httproutes?|route|additionalArguments):/im;

export async function readInputFiles(choice: FileChoice, input: AsyncIterable<Uint8Array>): Promise<InputFiles> {
  const { filename = [], kustomize = [], recursive = false } = choice;
  const files: InputFiles = { objects: [], compose: [], static: [], dynamic: [], notChecked: [] };
  const use = (source: string, text: string): void =>
    classify({ source, text }, files, { isNamed: source === standardInput || filename.includes(source) });
  for (const each of [{ filename, recursive }, ...kustomize.map((directory) => ({ kustomize: directory }))])
    for (const error of await readSources(each, use, { input, names: /\.(?:ya?ml|json|toml)$/ }))
      files.notChecked.push(noteOf(error));
  return files;
}

/** Most errors begin with their place. */
export function noteOf(error: string): Note {
  const [, place = '', message = error] = /^(.+?): (.*)$/s.exec(error) ?? [];
  return { place, message };
}

/** Throws an error that begins with the place. */
export function parseFile({ source, text }: SourceText): ParsedFile {
  try {
    if (source.endsWith('.toml')) return { values: [parseToml(text)], placeOf: () => source };
    const documents = readYaml(text, bounds, 'text');
    const placeOf = (path: string): string => (documents[0] ? placeText(source, documents[0].placeOf(path)) : source);
    return { values: documents.map(({ value }) => value), placeOf };
  } catch (error) {
    const place = error instanceof YamlError ? placeText(source, error.place) : source;
    const hint = text.includes('{{') ? '; if it is a template, render it first' : '';
    // The further lines of a TOML error quote the file.
    throw new Error(`${place}: ${messageOf(error).split('\n')[0]}${hint}`, { cause: error });
  }
}

/** Throws an error for a file that may have routes, but cannot be used. */
function classify(file: SourceText, files: InputFiles, { isNamed }: { readonly isNamed: boolean }): void {
  const { source, text } = file;
  // Such a file may be valid only after Traefik's templates are filled in.
  if (dynamicSection.test(text) && dynamicMember.test(text) && !otherFile.test(text))
    return void files.dynamic.push(file);
  if (/(?:^|\/)templates\//.test(source) && /\{\{.*(?:\.Values|\.Release|include )/.test(text))
    throw new Error(`${source}: it is a Helm template; pass the output of "helm template"`);
  if (!isNamed && !knownWords.test(text)) return;
  const { values } = parseFile(file);
  const keys = values.flatMap((value) => Object.keys(Object(value)));
  const has = (...paths: readonly string[]): boolean =>
    values.some((value) => paths.every((path) => fieldAt(value, path) !== undefined));
  if (
    values.some((value) => /^kustomize\.config\./.test(`${fieldAt(value, 'apiVersion')}`)) ||
    /^kustomization\./.test(basename(source))
  ) {
    if (keys.some((key) => !/^(?:apiVersion|kind|resources|images|metadata)$/.test(key)))
      throw new Error(`${source}: its changes to the objects are not applied; pass its directory with -k`);
  } else if (has('apiVersion', 'kind') || has('kind', 'metadata')) addObjects(file, files);
  else if (values.some((value) => isCompose(value, source))) files.compose.push(file);
  else if (keys.some((key) => /^entrypoints$/i.test(key))) files.static.push(file);
  else if (['http.routers', 'http.middlewares', 'tcp.routers', 'udp.routers'].some((path) => has(path)))
    files.dynamic.push(file);
  else if (values.length > 0 && (isNamed || valuesWithRoutes.test(text)))
    throw new Error(
      `${source}: it is no manifest, Compose file or file of Traefik; if it has Helm values, pass the output of "helm template"`,
    );
}

function isCompose(value: unknown, source: string): boolean {
  const services = fieldAt(value, 'services');
  const isService = (each: unknown): boolean =>
    ['image', 'build', 'extends', 'labels', 'deploy', '<<'].some((key) => fieldAt(each, key) !== undefined);
  if (!Array.isArray(services) && Object.values(Object(services)).some(isService)) return true;
  return /compose/.test(basename(source)) && (services ?? fieldAt(value, 'include')) !== undefined;
}

/** A kind that only resembles a known one may be misspelled, or belong to an unknown controller. */
function addObjects({ source, text }: SourceText, files: InputFiles): void {
  for (const { locate, object } of parseManifests(source, text)) {
    const { apiVersion, kind, metadata } = object;
    if (kindRole(object) !== undefined) files.objects.push({ place: locate(''), object: object as ApiObject });
    else if (/ingress|route|middleware/i.test(kind.normalize('NFKC')))
      files.notChecked.push({
        place: locate(''),
        message: `${metadata.name} has the unknown kind ${kind} of ${apiVersion}; correct it, or write an Ingress for its routes`,
      });
  }
}
