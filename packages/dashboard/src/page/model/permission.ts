import { type PolicyRule, ruleAllows } from '@berth/api';

/** A request that the user may or may not be allowed to make. The verb of a path is the method in lower case. */
export type Permission =
  | { readonly verb: string; readonly path: string }
  | {
      readonly verb: string;
      readonly group: string;
      readonly resource: string;
      readonly subresource?: string | undefined;
      /** Undefined for all namespaces, and for cluster-scoped kinds. */
      readonly namespace?: string | undefined;
      readonly name?: string | undefined;
    };

/** The status of a SelfSubjectRulesReview. */
export interface UserRules {
  readonly resourceRules: readonly PolicyRule[];
  readonly nonResourceRules: readonly PolicyRule[];
  readonly incomplete: boolean;
}

/** If the rules are incomplete, everything is offered, and the server decides. */
export function rulesAllow({ incomplete, nonResourceRules, resourceRules }: UserRules, asked: Permission): boolean {
  if (incomplete) return true;
  if ('path' in asked) return nonResourceRules.some((rule) => ruleAllows(rule, asked));
  const { group, name, resource: plural, subresource, verb } = asked;
  const resource = {
    ...{ group, plural, version: '' },
    ...(name === undefined ? {} : { name }),
    ...(subresource === undefined ? {} : { subresource }),
  };
  return resourceRules.some((rule) => ruleAllows(rule, { verb, path: '', resource }));
}
