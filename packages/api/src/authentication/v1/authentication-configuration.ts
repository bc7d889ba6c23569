import { type CelType, dynType, listType, mapType, stringType, typeText } from '../../cel/check/cel-type.ts';
import { compileExpression, type Program } from '../../cel/expression-program.ts';
import { ExpressionError } from '../../cel/syntax/expression-error.ts';
import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { type Field, required } from '../../schema/field.ts';
import { json, list, nested, text, texts } from '../../schema/field-builder.ts';
import { repeatedIndexes } from '../../schema/field-validation.ts';
import { type Message, message } from '../../schema/message.ts';
import { firstAlternative } from '../../schema/one-of.ts';
import { domainPrefixedPath } from '../../schema/text-formats.ts';

interface AuthenticationConfiguration {
  readonly apiVersion: string;
  readonly kind: string;
  readonly jwt?: readonly JwtAuthenticator[];
  readonly anonymous?: Readonly<Record<string, unknown>>;
}

export interface JwtAuthenticator {
  readonly issuer: JwtIssuer;
  readonly claimValidationRules?: readonly ClaimRule[];
  readonly claimMappings: ClaimMappings;
  readonly userValidationRules?: readonly UserRule[];
}

export interface JwtIssuer {
  readonly url: string;
  readonly discoveryURL?: string;
  readonly certificateAuthority?: string;
  readonly audiences: readonly string[];
  readonly audienceMatchPolicy?: string;
  readonly egressSelectorType?: string;
}

interface ClaimOrExpression {
  readonly claim?: string;
  readonly expression?: string;
}

export interface ClaimRule extends ClaimOrExpression {
  readonly requiredValue?: string;
  readonly message?: string;
}

export interface ClaimMapping extends ClaimOrExpression {
  readonly prefix?: string;
}

interface ExtraMapping {
  readonly key: string;
  readonly valueExpression: string;
}

interface ClaimMappings {
  readonly username: ClaimMapping;
  readonly groups?: ClaimMapping;
  readonly uid?: ClaimOrExpression;
  readonly extra?: readonly ExtraMapping[];
}

interface UserRule {
  readonly expression: string;
  readonly message?: string;
}

export type TokenVariable = 'claims' | 'user';

const issuersMax = 64;
const strings = listType(stringType);
const userFields = { username: stringType, uid: stringType, groups: strings, extra: mapType(stringType, strings) };
const variableTypes: Readonly<Record<TokenVariable, CelType>> = {
  claims: mapType(stringType, dynType),
  user: { kind: 'object', name: 'kubernetes.UserInfo', fields: new Map(Object.entries(userFields)) },
};

/** Throws an `ExpressionError`. */
export function compileTokenExpression(expression: string, variable: TokenVariable): Program {
  return compileExpression(expression, { [variable]: variableTypes[variable] });
}

function expressionField(variable: TokenVariable, ...kinds: readonly CelType['kind'][]): Field<string, 'optional'> {
  const check = (expression: string): string | undefined => {
    try {
      const { type } = compileTokenExpression(expression, variable);
      if (type.kind === 'dyn' || kinds.includes(type.kind)) return undefined;
      return `must evaluate to ${kinds.join(' or ')}, not to ${typeText(type)}`;
    } catch (error) {
      if (error instanceof ExpressionError) return `compilation failed: ${error.message}`;
      throw error;
    }
  };
  return text(0, `A CEL expression with the variable ${variable}.`, { format: { name: 'CEL', check } });
}

const httpsUrl = {
  name: 'URL',
  check: (url: string) =>
    /^https:\/\/[^\s/?#@]+(\/[^\s?#]*)?$/.test(url)
      ? undefined
      : 'must be an https URL without a user, a query or a fragment',
};
const claimField = text(0, 'The name of a claim.');
const messageField = text(0, 'The error for a token that fails the expression.');

function sourceOf(value: ClaimOrExpression, errors: FieldErrorList): keyof ClaimOrExpression | undefined {
  return firstAlternative(value, ['claim', 'expression'], 'may not be set together with claim', errors);
}

const issuer = message<JwtIssuer>({
  name: 'apiserver.v1.Issuer',
  description: 'An OpenID Connect provider.',
  fields: {
    url: required(text(0, 'The value of the claim iss.', { format: httpsUrl })),
    discoveryURL: text(0, 'The URL of the discovery document, if it is not below url.', { format: httpsUrl }),
    certificateAuthority: text(0, "A PEM bundle that replaces the system's CAs."),
    audiences: required(texts(0, 'A token must have one of these audiences.', { listType: 'set' })),
    audienceMatchPolicy: text(0, 'Required with several audiences.', { values: ['MatchAny'] }),
    egressSelectorType: text(0, 'Not supported.', { unsupported: 'Berth has no egress selectors; use HTTPS_PROXY' }),
  },
  check({ audiences, audienceMatchPolicy }, errors) {
    if (audiences.includes('')) errors.required(`audiences[${audiences.indexOf('')}]`);
    if (audiences.length > 1 && audienceMatchPolicy === undefined)
      errors.required('audienceMatchPolicy', 'must be MatchAny with several audiences');
  },
});

const claimRule = message<ClaimRule>({
  name: 'apiserver.v1.ClaimValidationRule',
  description: 'A condition on the claims.',
  fields: {
    claim: claimField,
    requiredValue: text(0, 'The value that the claim must have.'),
    expression: expressionField('claims', 'bool'),
    message: messageField,
  },
  check(rule, errors) {
    const source = sourceOf(rule, errors);
    const excluded = source === 'claim' ? 'message' : 'requiredValue';
    if (source === undefined) errors.required('', 'set claim or expression');
    else if (rule[excluded] !== undefined) errors.forbidden(excluded, `may not be set together with ${source}`);
  },
});

const prefixedMapping = (...kinds: readonly CelType['kind'][]): Message<ClaimMapping> =>
  message<ClaimMapping>({
    name: 'apiserver.v1.PrefixedClaimOrExpression',
    description: 'The source of a name.',
    fields: {
      claim: claimField,
      prefix: text(0, 'The text before the value of the claim.', { keepZero: true }),
      expression: expressionField('claims', ...kinds),
    },
    check(mapping, errors) {
      const source = sourceOf(mapping, errors);
      if (source === 'claim' && mapping.prefix === undefined) errors.required('prefix', 'use "" for no prefix');
      if (source === 'expression' && mapping.prefix !== undefined)
        errors.forbidden('prefix', 'may not be set together with expression');
    },
  });

const uidMapping = message<ClaimOrExpression>({
  name: 'apiserver.v1.ClaimOrExpression',
  description: 'The source of the uid.',
  fields: { claim: claimField, expression: expressionField('claims', 'string') },
  check: sourceOf,
});

const extraMapping = message<ExtraMapping>({
  name: 'apiserver.v1.ExtraMapping',
  description: 'A further attribute of the user.',
  fields: {
    key: required(text(0, 'Its name.', { format: domainPrefixedPath })),
    valueExpression: required(expressionField('claims', 'string', 'list', 'null_type')),
  },
  check({ key }, errors) {
    if (/[A-Z]|^([^/]*\.)?(k8s|kubernetes)\.io\//.test(key))
      errors.invalid('key', key, 'must be lowercase, and outside the domains k8s.io and kubernetes.io');
  },
});

const claimMappings = message<ClaimMappings>({
  name: 'apiserver.v1.ClaimMappings',
  description: 'How claims become a user.',
  fields: {
    username: required(nested(0, 'The user name.', prefixedMapping('string'))),
    groups: nested(0, 'The groups.', prefixedMapping('string', 'list', 'null_type')),
    uid: nested(0, 'The uid.', uidMapping),
    extra: list(0, 'Further attributes.', extraMapping, { unique: 'key' }),
  },
});

const userRule = message<UserRule>({
  name: 'apiserver.v1.UserValidationRule',
  description: 'A condition on the mapped user.',
  fields: { expression: required(expressionField('user', 'bool')), message: messageField },
});

const authenticator = message<JwtAuthenticator>({
  name: 'apiserver.v1.JWTAuthenticator',
  description: 'An issuer, with the rules for its tokens.',
  fields: {
    issuer: required(nested(0, 'The issuer.', issuer)),
    claimValidationRules: list(0, 'A token must pass all of them.', claimRule, { unique: 'claim' }),
    claimMappings: required(nested(0, 'How claims become a user.', claimMappings)),
    userValidationRules: list(0, 'The user must pass all of them.', userRule),
  },
  check({ claimValidationRules = [], claimMappings: { username, extra = [] } }, errors) {
    const { claim, expression = '' } = username;
    if (claim === undefined && expression === '') errors.required('claimMappings.username', 'set claim or expression');
    const others = [
      ...claimValidationRules.map((rule) => rule.expression),
      ...extra.map((each) => each.valueExpression),
    ];
    if (/\bclaims\s*\.\??\s*email\b/.test(expression) && ![expression, ...others].join().includes('email_verified'))
      errors.required('claimValidationRules', 'check claims.email_verified, because the user name uses claims.email');
  },
});

/** The file of `--authentication-config`. */
export const authenticationConfigurationMessage: Message<AuthenticationConfiguration> = message({
  name: 'apiserver.v1.AuthenticationConfiguration',
  description: 'The issuers whose tokens a server accepts.',
  fields: {
    apiVersion: required(
      text(0, 'The version.', { values: ['apiserver.config.k8s.io/v1', 'apiserver.config.k8s.io/v1beta1'] }),
    ),
    kind: required(text(0, 'The kind.', { values: ['AuthenticationConfiguration'] })),
    jwt: list(0, 'The issuers.', authenticator, { itemsMax: issuersMax }),
    anonymous: json(0, 'Not supported.', { keepZero: true }),
  },
  check({ anonymous, jwt = [] }, errors) {
    if (anonymous !== undefined) errors.forbidden('anonymous', "Berth's anonymous paths are fixed; remove this field");
    const urls = jwt.map((each) => each.issuer.url);
    for (const index of repeatedIndexes(urls)) errors.duplicate(`jwt[${index}].issuer.url`, urls[index]);
  },
});
