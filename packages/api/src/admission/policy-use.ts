import type { MatchResources } from '../admissionregistration/v1/match-resources.ts';
import type { ParamKind, ParamRef } from '../admissionregistration/v1/parameters.ts';
import type { CelValue } from '../cel/value/cel-value.ts';
import type { ApiObject } from '../kind/api-object.ts';
import { matchesLabels } from '../selector/label-requirement.ts';
import { labelSelectorTerms } from '../selector/label-selector-match.ts';
import type { AdmissionAttributes, GroupVersionResource } from './admission-attributes.ts';
import type { PolicySpec } from './policy-program.ts';
import { matchedVersion, type RequestFilter } from './request-match.ts';

type Fields = Readonly<Record<string, unknown>>;

/** The fields common to validating and mutating policies. */
export interface AnyPolicy extends ApiObject {
  readonly spec?: PolicySpec & { readonly matchConstraints?: MatchResources };
}

/** The fields common to the bindings of validating and mutating policies. */
export interface AnyPolicyBinding extends ApiObject {
  readonly spec?: {
    readonly policyName: string;
    readonly paramRef?: ParamRef;
    readonly matchResources?: MatchResources;
  };
}

/** The request and the cluster state that policies are evaluated against. */
export interface PolicyContext {
  readonly attributes: AdmissionAttributes;
  /** All versions of the resource, starting with the requested one. */
  readonly versions: readonly GroupVersionResource[];
  /** The labels of the object's namespace; absent for cluster-scoped objects. */
  readonly namespaceLabels?: Readonly<Record<string, string>> | undefined;
  /** Returns the CEL variables, with the objects converted to the given version. */
  values(version: GroupVersionResource): Promise<Readonly<Record<string, CelValue>>>;
  /** Returns all objects of a parameter kind, or undefined if the kind does not exist. */
  settings(kind: ParamKind): ParamSource | undefined;
}

export interface ParamSource {
  readonly namespaced: boolean;
  readonly objects: readonly ApiObject[];
}

/** A binding that matches a request, with one parameter object or a configuration error. */
export interface PolicyUse<B extends AnyPolicyBinding> {
  readonly binding: B;
  readonly version: GroupVersionResource;
  /** Null if the binding has no `paramRef`; undefined if the policy has no `paramKind`. */
  readonly params?: Fields | null | undefined;
  readonly error?: string;
}

const everything = { apiGroups: ['*'], apiVersions: ['*'], operations: ['*'], resources: ['*/*'] };

/** Lists the combinations of binding and parameter object to evaluate for a request, in binding order. */
export function policyUses<B extends AnyPolicyBinding>(
  { metadata, spec }: AnyPolicy,
  bindings: readonly B[],
  context: PolicyContext,
): readonly PolicyUse<B>[] {
  const own = bindings.filter((binding) => binding.spec?.policyName === metadata.name);
  if (spec === undefined || own.length === 0) return [];
  const version = matched(filterOf(spec.matchConstraints ?? {}), context);
  if (version === undefined) return [];
  return own.flatMap((binding): readonly PolicyUse<B>[] => {
    const { matchResources = {}, paramRef } = binding.spec ?? {};
    const { resourceRules = [] } = matchResources;
    const filter = { ...filterOf(matchResources), ...(resourceRules.length === 0 ? { rules: [everything] } : {}) };
    if (matched(filter, context) === undefined) return [];
    if (spec.paramKind === undefined) return [{ binding, version }];
    if (paramRef === undefined) return [{ binding, version, params: null }];
    const found = paramObjects(spec.paramKind, paramRef, context);
    if (typeof found === 'string') return [{ binding, version, error: `failed to configure binding: ${found}` }];
    return found.map((params) => ({ binding, version, params: params as object as Fields }));
  });
}

function filterOf({ excludeResourceRules = [], resourceRules = [], ...rest }: MatchResources): RequestFilter {
  return { ...rest, rules: resourceRules, excluded: excludeResourceRules };
}

function matched(filter: RequestFilter, context: PolicyContext): GroupVersionResource | undefined {
  return matchedVersion(filter, context.attributes, context.versions, context.namespaceLabels);
}

/** Returns the parameter objects that a binding selects, or an error message. */
function paramObjects(kind: ParamKind, ref: ParamRef, context: PolicyContext): readonly ApiObject[] | string {
  const source = context.settings(kind);
  if (source === undefined)
    return `failed to find resource referenced by paramKind: '${kind.apiVersion}, Kind=${kind.kind}'`;
  const namespace = ref.namespace ?? context.attributes.namespace;
  if (source.namespaced && namespace === undefined)
    return 'cannot use namespaced paramRef in policy binding that matches cluster-scoped resources';
  if (!source.namespaced && ref.namespace !== undefined)
    return 'paramRef.namespace must not be provided for a cluster-scoped `paramKind`';
  const terms = labelSelectorTerms(ref.selector);
  const found = source.objects.filter(
    ({ metadata }) =>
      (!source.namespaced || metadata.namespace === namespace) &&
      (ref.selector === undefined ? metadata.name === ref.name : matchesLabels(terms, metadata.labels)),
  );
  if (found.length > 0 || ref.parameterNotFoundAction === 'Allow') return found;
  return 'no params found for policy binding with `Deny` parameterNotFoundAction';
}
