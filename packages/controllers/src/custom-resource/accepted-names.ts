import type { CustomResourceDefinition, CustomResourceDefinitionNames } from '@berth/api';

export interface NameAcceptance {
  readonly acceptedNames: CustomResourceDefinitionNames;
  /** The last name that conflicts with another definition. */
  readonly conflict?: { readonly reason: string; readonly message: string };
}

type Definition = Pick<CustomResourceDefinition, 'spec' | 'status'>;

/**
 * Accepts the names that no other definition in the group uses. Previously accepted names stay until their replacements
 * are accepted.
 */
export function acceptNames({ spec, status }: Definition, others: readonly Definition[]): NameAcceptance {
  const { names } = spec;
  const held = status?.acceptedNames ?? { plural: '', kind: '' };
  const taken = others.map((other) => other.status?.acceptedNames).filter((accepted) => accepted !== undefined);
  const resourceNames = new Set(
    taken.flatMap(({ plural, shortNames = [], singular = '' }) => [plural, singular, ...shortNames]),
  );
  const kindNames = new Set(taken.flatMap(({ kind, listKind = '' }) => [kind, listKind]));
  let conflict: NameAcceptance['conflict'];
  const free = (what: string, name: string | undefined, used: ReadonlySet<string>): boolean => {
    if (name === undefined || name === '' || !used.has(name)) return true;
    conflict = { reason: `${what}Conflict`, message: `${JSON.stringify(name)} is already in use` };
    return false;
  };
  const plural = free('Plural', names.plural, resourceNames) ? names.plural : held.plural;
  const singular = free('Singular', names.singular, resourceNames) ? names.singular : held.singular;
  const short = (names.shortNames ?? []).every((name) => free('ShortNames', name, resourceNames));
  const shortNames = short ? names.shortNames : held.shortNames;
  const kind = free('Kind', names.kind, kindNames) ? names.kind : held.kind;
  const listKind = free('ListKind', names.listKind, kindNames) ? names.listKind : held.listKind;
  const acceptedNames = {
    plural,
    ...(singular === undefined || singular === '' ? {} : { singular }),
    ...(shortNames === undefined ? {} : { shortNames }),
    kind,
    ...(listKind === undefined || listKind === '' ? {} : { listKind }),
    ...(names.categories === undefined ? {} : { categories: names.categories }),
  };
  return conflict === undefined ? { acceptedNames } : { acceptedNames, conflict };
}
