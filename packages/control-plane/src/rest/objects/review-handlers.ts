import {
  type Access,
  type AccessAttributes,
  type ApiObject,
  badRequest,
  type Kind,
  localSubjectAccessReview,
  type PolicyRule,
  type SubjectAccessReviewSpec,
  selfSubjectAccessReview,
  selfSubjectReview,
  selfSubjectRulesReview,
  subjectAccessReview,
  tokenReview,
  type UserInfo,
} from '@berth/api';
import type { Requester } from '@berth/registry';
import type { ApiResponse } from '../../http/api-response.ts';
import { type ApiCall, plainEncodingOf } from '../api-call.ts';
import { readBody } from '../bodies/request-body.ts';
import { valueResponse } from '../responses/object-response.ts';
import { writeContext } from './write-context.ts';

/**
 * The authentication and authorization review kinds. They are posted like objects, evaluated immediately and never
 * stored.
 */
export const reviewKinds: readonly Kind[] = [
  localSubjectAccessReview,
  selfSubjectAccessReview,
  selfSubjectReview,
  selfSubjectRulesReview,
  subjectAccessReview,
  tokenReview,
].map((kind) => kind as Kind<ApiObject>);

/** By resource. */
export const reviewHandlers: Readonly<Record<string, (call: ApiCall) => Promise<ApiResponse>>> = {
  async [selfSubjectAccessReview.resource](call) {
    const { spec } = read(call, selfSubjectAccessReview);
    // The question is what the impersonated user may do.
    const { constraint: _constraint, ...user } = call.requester;
    return await accessResponse(call, spec, user, spec);
  },
  async [subjectAccessReview.resource](call) {
    const { spec } = read(call, subjectAccessReview);
    return await accessResponse(call, spec, subjectOf(spec), spec);
  },
  async [localSubjectAccessReview.resource](call) {
    const { spec } = read(call, localSubjectAccessReview);
    const { namespace } = call.path;
    if (spec.resourceAttributes?.namespace !== namespace)
      throw badRequest(`spec.resourceAttributes.namespace must match namespace: ${namespace}`);
    return await accessResponse(call, spec, subjectOf(spec), spec);
  },
  async [selfSubjectRulesReview.resource](call) {
    const { spec } = read(call, selfSubjectRulesReview);
    const { namespace = '' } = spec;
    if (namespace === '') throw badRequest('no namespace on request');
    const { isComplete, rules } = await call.server.rulesOf(call.requester, namespace);
    return respond(call, { spec, status: { ...sorted(rules), incomplete: !isComplete } });
  },
  async [selfSubjectReview.resource](call) {
    read(call, selfSubjectReview);
    return respond(call, { status: { userInfo: userInfoOf(call.requester) } });
  },
  async [tokenReview.resource](call) {
    const { spec } = read(call, tokenReview);
    const verdict = await call.server.reviewToken(spec.token, spec.audiences);
    const status =
      verdict?.kind === 'accepted'
        ? { authenticated: true, user: userInfoOf(verdict.requester), audiences: verdict.audiences }
        : { authenticated: false, error: verdict?.reason ?? 'the token has expired or was not issued by this cluster' };
    return respond(call, { spec, status });
  },
};

function read<T extends ApiObject>(call: ApiCall, kind: Kind<T>): T {
  return readBody(call, { ...kind, defaulted: true }, writeContext(call));
}

function respond(call: ApiCall, content: object): ApiResponse {
  const { apiVersion, kind } = call.kind;
  return valueResponse(
    { kind, apiVersion, metadata: { creationTimestamp: null }, ...content },
    plainEncodingOf(call),
    201,
  );
}

async function accessResponse(
  call: ApiCall,
  spec: object,
  who: Requester,
  asked: AccessAttributes,
): Promise<ApiResponse> {
  const { allowed, reason } = await call.server.authorize(who, accessOf(asked));
  return respond(call, { spec, status: { allowed, ...(reason === undefined ? {} : { reason }) } });
}

function accessOf({ nonResourceAttributes, resourceAttributes }: AccessAttributes): Access {
  if (resourceAttributes === undefined)
    return { verb: nonResourceAttributes?.verb ?? '', path: nonResourceAttributes?.path ?? '' };
  const { group = '', name, namespace, resource = '', subresource, verb = '', version = '' } = resourceAttributes;
  return {
    verb,
    path: '',
    resource: { group, version, plural: resource, ...given({ name, namespace, subresource }) },
  };
}

/** Drops empty and undefined entries. */
function given<K extends string>(texts: Readonly<Record<K, string | undefined>>): Readonly<Partial<Record<K, string>>> {
  return Object.fromEntries(Object.entries(texts).filter(([, text]) => text !== undefined && text !== '')) as Readonly<
    Partial<Record<K, string>>
  >;
}

function subjectOf({ extra, groups = [], uid, user = '' }: SubjectAccessReviewSpec): Requester {
  return { user, groups, ...(uid === undefined ? {} : { uid }), ...(extra === undefined ? {} : { extra }) };
}

function userInfoOf({ extra, groups, uid, user: username }: Requester): UserInfo {
  return { username, groups, ...(uid === undefined ? {} : { uid }), ...(extra === undefined ? {} : { extra }) };
}

function sorted(rules: readonly PolicyRule[]): {
  readonly resourceRules: object[];
  readonly nonResourceRules: object[];
} {
  const [onPaths, onResources] = [true, false].map((wanted) =>
    rules.filter(({ nonResourceURLs = [] }) => nonResourceURLs.length > 0 === wanted),
  );
  return { resourceRules: [...(onResources ?? [])], nonResourceRules: [...(onPaths ?? [])] };
}
