import type { CustomSchema } from '../custom/custom-schema.ts';
import {
  anyText,
  choice,
  described,
  dnsName,
  hostname,
  integer,
  keyedList,
  list,
  object,
  parentReference,
  port,
  referenceTo,
  type SchemaFields,
  set,
  text,
  typedReference,
  unionRules,
  withDefault,
  withRules,
} from './shared-schemas.ts';

const methods = ['GET', 'HEAD', 'POST', 'PUT', 'DELETE', 'CONNECT', 'OPTIONS', 'TRACE', 'PATCH'];
const headerName = text(1, 256, "^[A-Za-z0-9!#$%&'*+\\-.^_\\x60|~]+$");
const matchType = withDefault(choice('Exact', 'RegularExpression'), 'Exact');
const duration: CustomSchema = { type: 'string', pattern: '^([0-9]{1,5}(h|m|s|ms)){1,4}$' };

function namedValues(valueLengthMax: number, more: SchemaFields = {}): CustomSchema {
  return keyedList('name', object({ name: headerName, value: text(1, valueLengthMax), ...more }, 'name', 'value'), 16);
}

function backendReference(more: SchemaFields = {}): CustomSchema {
  return withRules(referenceTo('', 'Service', { port, ...more }), {
    'port is required for a Service': "self.group != '' || self.kind != 'Service' || has(self.port)",
  });
}

function backends(more: SchemaFields = {}, minItems = 0): CustomSchema {
  const backend = backendReference({ weight: withDefault(integer(0, 1_000_000), 1), ...more });
  return described(
    'The Services that receive the traffic, in proportion to their weights.',
    list(backend, 16, minItems),
  );
}

const headerModifier = object({ set: namedValues(4_096), add: namedValues(4_096), remove: set(anyText, 16) });

const pathModifier = withRules(
  object(
    {
      type: choice('ReplaceFullPath', 'ReplacePrefixMatch'),
      replaceFullPath: text(0, 1_024),
      replacePrefixMatch: text(0, 1_024),
    },
    'type',
  ),
  unionRules({ ReplaceFullPath: 'replaceFullPath', ReplacePrefixMatch: 'replacePrefixMatch' }),
);

function corsList(item: CustomSchema, maxItems: number): CustomSchema {
  return withRules(set(item, maxItems), { "'*' must be the only entry": "size(self) < 2 || !('*' in self)" });
}

const origin = '(^\\*$)|(^(http(s)?):\\/\\/(((\\*\\.)?([a-zA-Z0-9\\-]+\\.)*[a-zA-Z0-9-]+|\\*)(:([0-9]{1,5}))?)$)';
const fraction = object({ numerator: integer(0), denominator: withDefault(integer(1), 100) }, 'numerator');

/** The field and the schema of each filter type. */
type FilterTypes = Readonly<Record<string, readonly [field: string, schema: CustomSchema]>>;

const grpcFilters: FilterTypes = {
  RequestHeaderModifier: ['requestHeaderModifier', headerModifier],
  ResponseHeaderModifier: ['responseHeaderModifier', headerModifier],
  RequestMirror: [
    'requestMirror',
    withRules(object({ backendRef: backendReference(), percent: integer(0, 100), fraction }, 'backendRef'), {
      'percent and fraction must not both be set': '!has(self.percent) || !has(self.fraction)',
      'fraction must not exceed 1': '!has(self.fraction) || self.fraction.numerator <= self.fraction.denominator',
    }),
  ],
  ExtensionRef: ['extensionRef', typedReference()],
};

const httpFilters: FilterTypes = {
  ...grpcFilters,
  RequestRedirect: [
    'requestRedirect',
    object({
      scheme: choice('http', 'https'),
      hostname: dnsName,
      path: pathModifier,
      port,
      statusCode: { type: 'integer', enum: [301, 302, 303, 307, 308], default: 302 },
    }),
  ],
  URLRewrite: ['urlRewrite', object({ hostname: dnsName, path: pathModifier })],
  CORS: [
    'cors',
    object({
      allowOrigins: corsList(text(1, 253, origin), 64),
      allowMethods: corsList(choice(...methods, '*'), 9),
      allowHeaders: corsList(headerName, 64),
      exposeHeaders: set(headerName, 64),
      allowCredentials: { type: 'boolean' },
      maxAge: withDefault(integer(1), 5),
    }),
  ],
};

function filters(types: FilterTypes): CustomSchema {
  const filter = withRules(
    object({ type: choice(...Object.keys(types)), ...Object.fromEntries(Object.values(types)) }, 'type'),
    unionRules(Object.fromEntries(Object.entries(types).map(([type, [field]]) => [type, field]))),
  );
  return withRules(described('Changes to the request or the response.', list(filter, 16)), {
    'only RequestMirror and ExtensionRef may be repeated':
      "self.all(a, a.type in ['RequestMirror', 'ExtensionRef'] || self.exists_one(b, b.type == a.type))",
    'RequestRedirect and URLRewrite must not be used together':
      "self.all(f, f.type != 'RequestRedirect') || self.all(f, f.type != 'URLRewrite')",
  });
}

const everyPath = { type: 'PathPrefix', value: '/' };
const isRegex = "self.type == 'RegularExpression'";

const pathMatch = withRules(
  object({
    type: withDefault(choice('Exact', 'PathPrefix', 'RegularExpression'), 'PathPrefix'),
    value: withDefault(text(0, 1_024), '/'),
  }),
  {
    "value must start with '/' and contain only the characters of a URL path": `${isRegex} || self.value.matches("^/([-A-Za-z0-9/._~!$&'()*+,;=:@]|%[0-9a-fA-F]{2})*$")`,
    "value must not contain '//', '%2F', or the segments '.' and '..'": `${isRegex} || !self.value.matches('//|%2[fF]|/[.][.]?(/|$)')`,
  },
);

const httpMatch = object({
  path: withDefault(pathMatch, everyPath),
  method: choice(...methods),
  headers: namedValues(4_096, { type: matchType }),
  queryParams: namedValues(1_024, { type: matchType }),
});

const grpcMatch = object({
  method: withRules(object({ type: matchType, service: text(0, 1_024), method: text(0, 1_024) }), {
    'service or method is required': 'has(self.service) || has(self.method)',
    'service must be a gRPC service name': `${isRegex} || !has(self.service) || self.service.matches('^([.]?[A-Za-z_][A-Za-z0-9_]*)+$')`,
    'method must be a gRPC method name': `${isRegex} || !has(self.method) || self.method.matches('^[A-Za-z_][A-Za-z0-9_]*$')`,
  }),
  headers: namedValues(4_096, { type: matchType }),
});

function requestRule(match: CustomSchema, types: FilterTypes, more: SchemaFields = {}): CustomSchema {
  const matches = described('A request must satisfy one of these.', match);
  return object({
    name: dnsName,
    matches,
    filters: filters(types),
    backendRefs: backends({ filters: filters(types) }),
    ...more,
  });
}

const timeouts = withRules(object({ request: duration, backendRequest: duration }), {
  'backendRequest must not be longer than request':
    "!has(self.request) || !has(self.backendRequest) || duration(self.request) == duration('0s') || duration(self.backendRequest) <= duration(self.request)",
});

const httpRule = withRules(
  requestRule(withDefault(list(httpMatch, 64), [{ path: everyPath }]), httpFilters, { timeouts }),
  {
    'a rule with a RequestRedirect filter must not have backendRefs':
      '!has(self.backendRefs) || size(self.backendRefs) == 0 || !has(self.filters) || !self.filters.exists(f, has(f.requestRedirect))',
    'replacePrefixMatch requires exactly one match, of type PathPrefix':
      "!has(self.filters) || !self.filters.exists(f, f.?requestRedirect.?path.?replacePrefixMatch.hasValue() || f.?urlRewrite.?path.?replacePrefixMatch.hasValue()) || (size(self.matches) == 1 && self.matches[0].path.type == 'PathPrefix')",
  },
);

const parentRefs = described('The Gateways or ListenerSets that the route attaches to.', list(parentReference, 32));
const hostnames = (maxItems: number, minItems = 0): CustomSchema =>
  described('The host names that the route serves. The first label can be *.', list(hostname, maxItems, minItems));
const streamRules = list(object({ name: dnsName, backendRefs: backends({}, 1) }, 'backendRefs'), 1, 1);

export const httpRouteSpec: CustomSchema = object({
  parentRefs,
  hostnames: hostnames(16),
  rules: withDefault(list(httpRule, 16, 1), [{ matches: [{ path: everyPath }] }]),
});

export const grpcRouteSpec: CustomSchema = object({
  parentRefs,
  hostnames: hostnames(16),
  rules: list(requestRule(list(grpcMatch, 64), grpcFilters), 16),
});

export const tlsRouteSpec: CustomSchema = object(
  {
    parentRefs,
    hostnames: withRules(hostnames(1_024, 1), { 'a host name must not be an IP address': '!self.exists(h, isIP(h))' }),
    rules: streamRules,
  },
  'hostnames',
  'rules',
);

/** The spec of a TCPRoute or UDPRoute. */
export const portRouteSpec: CustomSchema = object({ parentRefs, rules: streamRules }, 'rules');
