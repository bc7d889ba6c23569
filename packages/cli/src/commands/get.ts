import { formatYaml } from '@berth/api/basics';
import type { ResourceInfo, Selection } from '@berth/client';
import { discover, pathOf, qualifiedName, selectionsOf } from '@berth/client/basics';
import { type ApiClient, ApiFailure } from '../client/api-client.ts';
import { formatTable } from '../terminal/table.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { type GetOptions, namespaceOf } from './get-options.ts';
import {
  bodyOf,
  headOf,
  type ObjectTable,
  showsNamespaces,
  tableMediaType,
  visibleColumns,
  withTypes,
} from './object-table.ts';
import { withSleepingRows } from './sleeping-rows.ts';
import { watchTable } from './watch-table.ts';

interface NamedObject {
  readonly metadata: { readonly name: string; readonly managedFields?: unknown };
}

/** `berth get`: prints the server's Table or the objects themselves. Exit code 1 if a name was not found. */
export async function get(
  client: ApiClient,
  terminal: Terminal,
  args: readonly string[],
  options: GetOptions,
): Promise<number> {
  const selections = selectionsOf(await discover(client), args);
  if (options.allNamespaces === true && selections.some(({ names }) => names.length > 0))
    throw new Error('an object cannot be looked up by name across all namespaces; remove -A');
  if (options.watch === true) {
    if (options.at !== undefined) throw new Error('-w watches from the current state and cannot be combined with --at');
    const [selection] = selections;
    if (selection === undefined || selections.length > 1 || selection.names.length > 1)
      throw new Error('-w requires a single resource type and at most one name');
    return watchTable(client, terminal, selection, options);
  }
  const command: GetCommand = {
    client: options.at === undefined ? client : client.asOf(options.at),
    terminal,
    options,
  };
  const { output } = options;
  if (output === 'yaml' || output === 'json' || output === 'name') return printObjects(command, selections, output);
  return printTables(command, selections);
}

interface GetCommand {
  readonly client: ApiClient;
  readonly terminal: Terminal;
  readonly options: GetOptions;
}

/** Fetches each named object, or the whole collection in one response. Reports names that are not found. */
async function answers<T>(
  { client, terminal, options }: GetCommand,
  { resource, names }: Selection,
  accept: string,
): Promise<{ readonly found: readonly T[]; readonly missing: number }> {
  const namespace = namespaceOf(client, resource, options);
  if (names.length === 0) {
    const query = { labelSelector: options.selector, fieldSelector: options.fieldSelector };
    return { found: [await client.json<T>({ path: pathOf(resource, namespace), accept, query })], missing: 0 };
  }
  const found: T[] = [];
  for (const name of names) {
    try {
      found.push(await client.json<T>({ path: pathOf(resource, namespace, name), accept }));
    } catch (error) {
      if (!(error instanceof ApiFailure) || error.code !== 404) throw error;
      terminal.error(error.line);
    }
  }
  return { found, missing: names.length - found.length };
}

async function printObjects(
  command: GetCommand,
  selections: readonly Selection[],
  output: 'yaml' | 'json' | 'name',
): Promise<number> {
  const { terminal, options } = command;
  const items: { readonly resource: ResourceInfo; readonly object: NamedObject }[] = [];
  let missingCount = 0;
  for (const selection of selections) {
    const { resource, names } = selection;
    const { found, missing } = await answers<NamedObject & { readonly items?: readonly NamedObject[] }>(
      command,
      selection,
      'application/json',
    );
    missingCount += missing;
    const objects = names.length === 0 ? found.flatMap((list) => listItems(resource, list.items ?? [])) : found;
    items.push(...objects.map((object) => ({ resource, object })));
  }
  if (output === 'name') {
    for (const { resource, object } of items) terminal.line(`${qualifiedName(resource)}/${object.metadata.name}`);
    return missingCount === 0 ? 0 : 1;
  }
  const [only] = items;
  const isOne = selections.length === 1 && selections[0]?.names.length === 1;
  if (isOne && only === undefined) return 1;
  const printed = items.map(({ object }) => (options.showManagedFields === true ? object : withoutManagers(object)));
  const answer = isOne ? printed[0] : { apiVersion: 'v1', kind: 'List', metadata: {}, items: printed };
  const text = output === 'yaml' ? formatYaml(answer) : printableJson(answer);
  terminal.line(text.trimEnd());
  return missingCount === 0 ? 0 : 1;
}

/** Escapes non-ASCII control characters, which JSON allows but terminals interpret. */
function printableJson(value: unknown): string {
  return JSON.stringify(value, null, 2).replaceAll(
    /[\x7f-\x9f]/g,
    (character) => `\\u00${character.charCodeAt(0).toString(16)}`,
  );
}

/** Removes managedFields, which is long and rarely of interest. */
function withoutManagers(object: NamedObject): NamedObject {
  const { managedFields: _, ...metadata } = object.metadata;
  return { ...object, metadata };
}

/** Items of a typed list omit their kind, but items of a `List` need it. */
function listItems(resource: ResourceInfo, items: readonly NamedObject[]): readonly NamedObject[] {
  return items.map((item) => ({ kind: resource.kind, apiVersion: resource.groupVersion, ...item }));
}

async function printTables(command: GetCommand, selections: readonly Selection[]): Promise<number> {
  const { client, terminal, options } = command;
  let missingCount = 0;
  let printedTables = 0;
  for (const { resource, names } of mergedByResource(selections)) {
    const view = {
      wide: options.output === 'wide',
      withNamespace: showsNamespaces(resource, options.allNamespaces === true),
    };
    const { found, missing } = await answers<ObjectTable>(command, { resource, names }, tableMediaType);
    missingCount += missing;
    const [first] = found;
    if (first === undefined) continue;
    const columns = visibleColumns(first, view);
    const head = headOf(first, view);
    const namespace = namespaceOf(client, resource, options);
    const tables = await Promise.all(found.map((table) => withSleepingRows(client, resource, namespace, table)));
    const rows = tables.flatMap((table) => bodyOf(table, view, columns));
    if (rows.length === 0) continue;
    if (printedTables > 0) terminal.line();
    printedTables++;
    const body = selections.length > 1 ? withTypes(rows, head, qualifiedName(resource)) : rows;
    for (const line of formatTable([head, ...body])) terminal.line(line);
  }
  if (printedTables === 0 && missingCount === 0) {
    const isNamespaced = selections.some(({ resource }) => resource.namespaced) && options.allNamespaces !== true;
    const where = isNamespaced ? ` in ${options.namespace ?? client.namespace} namespace` : '';
    terminal.error(`No resources found${where}.`);
  }
  return missingCount === 0 ? 0 : 1;
}

/** `pod/a pod/b` is one table of two rows. */
function mergedByResource(selections: readonly Selection[]): readonly Selection[] {
  const merged: Selection[] = [];
  for (const { resource, names } of selections) {
    const at = merged.findIndex((each) => each.resource === resource && names.length > 0);
    const present = merged[at];
    if (present === undefined) merged.push({ resource, names });
    else merged[at] = { resource, names: [...present.names, ...names] };
  }
  return merged;
}
