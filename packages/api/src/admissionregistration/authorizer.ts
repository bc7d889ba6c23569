import { boolType, type CelType, stringType } from '../cel/check/cel-type.ts';
import { method, type Overload, opaque, text } from '../cel/functions/declaration.ts';
import { OpaqueValue } from '../cel/value/cel-value.ts';
import type { Access } from '../rbac/access.ts';

/** Decides whether the requesting user, or the service account `account`, is authorized for an action. */
export type AuthorizeFn = (access: Access, account?: string) => { readonly allowed: boolean; readonly reason?: string };

const typePrefix = 'kubernetes.authorization.';

/** The CEL variable `authorizer`: `authorizer.group('apps').resource('deployments').check('create').allowed()`. */
export class Authorizer extends OpaqueValue {
  readonly type: string = `${typePrefix}Authorizer`;
  readonly identity: string;
  readonly authorize: AuthorizeFn;

  constructor(authorize: AuthorizeFn, account = '') {
    super();
    this.identity = account;
    this.authorize = account === '' ? authorize : (access) => authorize(access, account);
  }
}

/** An authorization check whose target is identified by a single string. */
abstract class NamedCheck extends OpaqueValue {
  readonly identity: string;
  readonly authorize: AuthorizeFn;

  constructor(authorize: AuthorizeFn, name: string) {
    super();
    this.identity = name;
    this.authorize = authorize;
  }
}

class PathCheck extends NamedCheck {
  readonly type = `${typePrefix}PathCheck`;
}

interface CheckedResource {
  readonly group: string;
  readonly resource?: string;
  readonly subresource?: string;
  readonly namespace?: string;
  readonly name?: string;
}

class GroupCheck extends NamedCheck {
  readonly type = `${typePrefix}GroupCheck`;
}

/** Also the type of `authorizer.requestResource`. */
export class ResourceCheck extends OpaqueValue {
  readonly type: string = `${typePrefix}ResourceCheck`;
  readonly attributes: CheckedResource;
  readonly authorize: AuthorizeFn;

  constructor(authorize: AuthorizeFn, attributes: CheckedResource) {
    super();
    this.attributes = attributes;
    this.authorize = authorize;
  }

  get identity(): string {
    return JSON.stringify(this.attributes);
  }

  with(more: Partial<CheckedResource>): ResourceCheck {
    return new ResourceCheck(this.authorize, { ...this.attributes, ...more });
  }
}

class Decision extends OpaqueValue {
  readonly type = `${typePrefix}Decision`;
  readonly allowed: boolean;
  readonly reason: string;

  constructor({ allowed, reason = '' }: ReturnType<AuthorizeFn>) {
    super();
    this.allowed = allowed;
    this.reason = reason;
  }

  get identity(): string {
    return `${this.allowed} ${this.reason}`;
  }
}

const authorizer = opaque(`${typePrefix}Authorizer`, Authorizer);
const path = opaque(`${typePrefix}PathCheck`, PathCheck);
const group = opaque(`${typePrefix}GroupCheck`, GroupCheck);
const resource = opaque(`${typePrefix}ResourceCheck`, ResourceCheck);
const decision = opaque(`${typePrefix}Decision`, Decision);

export const authorizerType: CelType = authorizer.type;
export const resourceCheckType: CelType = resource.type;

export const authorizerFunctions: readonly Overload[] = [
  method('path', [authorizer, text], path.type, ({ authorize }, value) => new PathCheck(authorize, value)),
  method('group', [authorizer, text], group.type, ({ authorize }, value) => new GroupCheck(authorize, value)),
  method(
    'serviceAccount',
    [authorizer, text, text],
    authorizer.type,
    ({ authorize }, namespace, name) => new Authorizer(authorize, `system:serviceaccount:${namespace}:${name}`),
  ),
  method(
    'resource',
    [group, text],
    resource.type,
    ({ authorize, identity }, value) => new ResourceCheck(authorize, { group: identity, resource: value }),
  ),
  method('subresource', [resource, text], resource.type, (check, subresource) => check.with({ subresource })),
  method('namespace', [resource, text], resource.type, (check, namespace) => check.with({ namespace })),
  method('name', [resource, text], resource.type, (check, name) => check.with({ name })),
  // Berth's authorization does not depend on selectors.
  method('fieldSelector', [resource, text], resource.type, (check) => check),
  method('labelSelector', [resource, text], resource.type, (check) => check),
  method(
    'check',
    [path, text],
    decision.type,
    ({ authorize, identity }, verb) => new Decision(authorize({ verb, path: identity })),
  ),
  method('check', [resource, text], decision.type, ({ attributes, authorize }, verb) => {
    const { resource: plural = '', ...others } = attributes;
    return new Decision(authorize({ verb, path: '', resource: { version: '*', plural, ...others } }));
  }),
  method('allowed', [decision], boolType, ({ allowed }) => allowed),
  method('reason', [decision], stringType, ({ reason }) => reason),
  method('errored', [decision], boolType, () => false),
  method('error', [decision], stringType, () => ''),
];
