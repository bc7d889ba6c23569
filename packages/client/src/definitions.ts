// Input that has a CustomResourceDefinition together with objects of its kind.
import type { JsonClient } from '@berth/api';
import type { ManifestObject } from './manifests.ts';
import { qualifiedKind, valuesAt } from './object-references.ts';
import { discover, type ResourceInfo } from './resources.ts';

/** A definition that is not served after 30 s fails its objects. */
const attemptsMax = 120;
const retryMs = 250;

type Input = readonly { readonly object: ManifestObject }[];

/** Other objects may need namespaces and definitions, so these come first. The order is otherwise kept. */
export function inApplyOrder<T extends Input[number]>(input: readonly T[]): readonly T[] {
  const isFirst = ({ object }: T): boolean => /^(?:Namespace|CustomResourceDefinition)$/.test(qualifiedKind(object));
  return [...input.filter(isFirst), ...input.filter((each) => !isFirst(each))];
}

/** The resources that the server serves once it has the definitions of the input. */
export function definedResources(input: Input): readonly ResourceInfo[] {
  return input.flatMap(({ object }) => {
    if (qualifiedKind(object) !== 'CustomResourceDefinition') return [];
    const text = (path: string): string => valuesAt(object, `spec.${path}`).join();
    const [group, kind] = [text('group'), text('names.kind')];
    const names = { kind, plural: text('names.plural'), singular: text('names.singular') || kind.toLowerCase() };
    return valuesAt(object, 'spec.versions')
      .filter((version) => valuesAt(version, 'served').includes(true))
      .map((version) => ({
        ...names,
        group,
        groupVersion: `${group}/${valuesAt(version, 'name').join()}`,
        namespaced: text('scope') !== 'Cluster',
        shortNames: [],
        categories: [],
      }));
  });
}

export function serves(known: readonly ResourceInfo[], { apiVersion, kind }: ManifestObject): boolean {
  return known.some((each) => each.groupVersion === apiVersion && each.kind === kind);
}

/** Repeats the discovery until it has the kind of `object`, whose definition was just written. */
export async function discoverKindOf(
  client: JsonClient,
  object: ManifestObject,
  timers: { sleep(ms: number): Promise<void> },
): Promise<readonly ResourceInfo[]> {
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const known = await discover(client);
    if (serves(known, object)) return known;
    await timers.sleep(retryMs);
  }
  throw new Error(
    `the server does not serve the kind "${object.kind}" in "${object.apiVersion}" after ${(attemptsMax * retryMs) / 1_000} s; check the conditions of its CustomResourceDefinition`,
  );
}
