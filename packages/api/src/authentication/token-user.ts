import type { Program } from '../cel/expression-program.ts';
import { expressionName } from '../cel/schema/schema-type.ts';
import { type CelValue, Failure, MapValue, PlainList } from '../cel/value/cel-value.ts';
import { plainJson } from '../cel/value/json-value.ts';
import {
  type ClaimMapping,
  type ClaimRule,
  compileTokenExpression,
  type JwtAuthenticator,
  type TokenVariable,
} from './v1/authentication-configuration.ts';
import type { UserInfo } from './v1/user-info.ts';

type Fields = Readonly<Record<string, unknown>>;

/** Applies the rules and mappings of one issuer to the claims of its verified tokens. */
export class TokenUsers {
  readonly #authenticator: JwtAuthenticator;
  readonly #programs = new Map<string, Program>();

  constructor(authenticator: JwtAuthenticator) {
    this.#authenticator = authenticator;
  }

  /** Throws an `Error` with the reason if the token is not accepted. */
  userOf(claims: Fields): Required<UserInfo> {
    const { claimMappings, claimValidationRules = [], userValidationRules = [] } = this.#authenticator;
    const { extra = [], groups = {}, uid = {}, username } = claimMappings;
    this.#check('claimValidationRules', claimValidationRules, 'claims', claims);
    const { email_verified: verified = true, jti } = claims;
    // Some providers send it as a string.
    if (username.claim === 'email' && verified !== true && verified !== 'true')
      throw new Error('its email is not verified');
    const attributes = extra.map(
      ({ key, valueExpression: expression }) => [key, this.#texts(`extra[${key}]`, { expression }, claims)] as const,
    );
    if (typeof jti === 'string') attributes.push(['authentication.kubernetes.io/credential-id', [`JTI=${jti}`]]);
    const user = {
      username: this.#text('username', username, claims),
      uid: (uid.claim ?? uid.expression) === undefined ? '' : this.#text('uid', uid, claims),
      groups: this.#texts('groups', groups, claims),
      extra: Object.fromEntries(attributes.filter(([, values]) => values.length > 0)),
    };
    this.#check('userValidationRules', userValidationRules, 'user', user);
    if (isReserved(user.username))
      throw new Error(`the user name ${JSON.stringify(user.username)} is reserved for the cluster`);
    return { ...user, groups: user.groups.filter((group) => !isReserved(group)) };
  }

  #check(field: string, rules: readonly ClaimRule[], variable: TokenVariable, fields: Fields): void {
    for (const [index, rule] of rules.entries()) {
      const { claim, message = `it fails ${field}[${index}]`, requiredValue = '' } = rule;
      const value = this.#value(`${field}[${index}]`, rule, fields, variable);
      if (claim === undefined && value !== true) throw new Error(message);
      if (claim !== undefined && value !== requiredValue)
        throw new Error(`the claim ${claim} of this token must be ${JSON.stringify(requiredValue)}`);
    }
  }

  #text(field: 'username' | 'uid', mapping: ClaimMapping, claims: Fields): string {
    const value = this.#value(`claimMappings.${field}`, mapping, claims);
    if (typeof value === 'string' && (value !== '' || field === 'uid')) return (mapping.prefix ?? '') + value;
    if (mapping.claim !== undefined) throw new Error(`it has no claim ${mapping.claim}`);
    throw new Error(`claimMappings.${field} must give a name, got ${JSON.stringify(value)}`);
  }

  #texts(field: string, mapping: ClaimMapping, claims: Fields): readonly string[] {
    const value = this.#value(`claimMappings.${field}`, mapping, claims);
    const values = value === null ? [] : [value].flat();
    const names = values.filter((each) => typeof each === 'string');
    if (mapping.expression !== undefined && names.length < values.length)
      throw new Error(`claimMappings.${field} must give a string or a list of strings, got ${JSON.stringify(value)}`);
    return names.filter((name) => name !== '').map((name) => (mapping.prefix ?? '') + name);
  }

  #value(field: string, source: ClaimMapping, fields: Fields, variable: TokenVariable = 'claims'): unknown {
    const { claim, expression = 'null' } = source;
    if (claim !== undefined) return fields[claim];
    const program = this.#programs.get(field) ?? compileTokenExpression(expression, variable);
    this.#programs.set(field, program);
    const { value } = program.run({ [variable]: new ClaimMap(fields) });
    if (value instanceof Failure) throw new Error(`${field} cannot be evaluated: ${value.message}`);
    return plainJson(value);
  }
}

/** An external provider must not assign the cluster's own names. */
function isReserved(name: string): boolean {
  return name.startsWith('system:');
}

/** As in Kubernetes, every number is a double. */
function claimValue(value: unknown): CelValue {
  if (Array.isArray(value)) return new PlainList(value.map(claimValue));
  return typeof value === 'object' && value !== null ? new ClaimMap(value as Fields) : (value as CelValue);
}

/** A key can also be written in its escaped form, such as `kubernetes__dot__io`. */
class ClaimMap extends MapValue {
  readonly #fields: Fields;

  constructor(fields: Fields) {
    super();
    this.#fields = fields;
  }

  get size(): number {
    return this.keys().length;
  }

  get(key: CelValue): CelValue | undefined {
    const names = this.keys();
    const name = names.find((each) => expressionName(each) === key) ?? names.find((each) => each === key);
    return name === undefined ? undefined : claimValue(this.#fields[name]);
  }

  keys(): readonly string[] {
    return Object.keys(this.#fields);
  }
}
