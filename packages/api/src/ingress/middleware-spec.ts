import type { FieldErrorList } from '../errors/field-error-list.ts';
import { isJsonObject } from '../patch/patch-error.ts';
import { parseDurationMs } from '../text/duration.ts';
import { checkCidr, isIpAddress } from '../text/ip-address.ts';
import { nameSuggestion } from '../text/name-suggestion.ts';

interface OptionValues {
  readonly text: string;
  readonly flag: boolean;
  readonly count: number;
  readonly port: number | string;
  /** A number means seconds. */
  readonly duration: number | string;
  readonly texts: readonly string[];
  readonly ranges: readonly string[];
  readonly headers: Readonly<Record<string, string>>;
  readonly references: readonly { readonly name: string; readonly namespace?: string }[];
}

export type MiddlewareOption = keyof OptionValues | { readonly [name: string]: MiddlewareOption };

type ValueOf<T> = T extends keyof OptionValues ? OptionValues[T] : { readonly [K in keyof T]?: ValueOf<T[K]> };

const ipStrategy = { depth: 'count', excludedIPs: 'ranges' } as const;
// Isolated declarations need the type of each reference.
const sourceCriterion = {
  ipStrategy: ipStrategy as typeof ipStrategy,
  requestHeaderName: 'text',
  requestHost: 'flag',
} as const;
const ipAllowList = {
  sourceRange: 'ranges',
  rejectStatusCode: 'count',
  ipStrategy: ipStrategy as typeof ipStrategy,
} as const;

const headers = {
  customRequestHeaders: 'headers',
  customResponseHeaders: 'headers',
  accessControlAllowCredentials: 'flag',
  accessControlAllowHeaders: 'texts',
  accessControlAllowMethods: 'texts',
  accessControlAllowOriginList: 'texts',
  accessControlAllowOriginListRegex: 'texts',
  accessControlExposeHeaders: 'texts',
  accessControlMaxAge: 'count',
  addVaryHeader: 'flag',
  hostsProxyHeaders: 'texts',
  sslProxyHeaders: 'headers',
  stsSeconds: 'count',
  stsIncludeSubdomains: 'flag',
  stsPreload: 'flag',
  forceSTSHeader: 'flag',
  frameDeny: 'flag',
  customFrameOptionsValue: 'text',
  contentTypeNosniff: 'flag',
  browserXssFilter: 'flag',
  customBrowserXSSValue: 'text',
  contentSecurityPolicy: 'text',
  contentSecurityPolicyReportOnly: 'text',
  referrerPolicy: 'text',
  permissionsPolicy: 'text',
  isDevelopment: 'flag',
  // The remaining options belong to Traefik 2.
  featurePolicy: 'text',
  sslRedirect: 'flag',
  sslTemporaryRedirect: 'flag',
  sslHost: 'text',
  sslForceHost: 'flag',
} as const;

/** The supported middlewares and their options, with the names that Traefik's Middleware uses. */
export const middlewareOptions = {
  addPrefix: { prefix: 'text' },
  basicAuth: { secret: 'text', realm: 'text', removeHeader: 'flag', headerField: 'text' },
  buffering: {
    maxRequestBodyBytes: 'count',
    memRequestBodyBytes: 'count',
    maxResponseBodyBytes: 'count',
    memResponseBodyBytes: 'count',
    retryExpression: 'text',
  },
  chain: { middlewares: 'references' },
  compress: {
    includedContentTypes: 'texts',
    excludedContentTypes: 'texts',
    minResponseBodyBytes: 'count',
    encodings: 'texts',
    defaultEncoding: 'text',
  },
  forwardAuth: {
    address: 'text',
    trustForwardHeader: 'flag',
    authRequestHeaders: 'texts',
    authResponseHeaders: 'texts',
    authResponseHeadersRegex: 'text',
    addAuthCookiesToResponse: 'texts',
    maxResponseBodySize: 'count',
    preserveLocationHeader: 'flag',
    preserveRequestMethod: 'flag',
    tls: { insecureSkipVerify: 'flag' },
  },
  headers: headers as typeof headers,
  inFlightReq: { amount: 'count', sourceCriterion: sourceCriterion as typeof sourceCriterion },
  ipAllowList: ipAllowList as typeof ipAllowList,
  ipWhiteList: ipAllowList as typeof ipAllowList,
  rateLimit: {
    average: 'count',
    period: 'duration',
    burst: 'count',
    sourceCriterion: sourceCriterion as typeof sourceCriterion,
  },
  redirectRegex: { regex: 'text', replacement: 'text', permanent: 'flag' },
  redirectScheme: { scheme: 'text', port: 'port', permanent: 'flag' },
  replacePath: { path: 'text' },
  replacePathRegex: { regex: 'text', replacement: 'text' },
  retry: { attempts: 'count', initialInterval: 'duration' },
  stripPrefix: { prefixes: 'texts', forceSlash: 'flag' },
  stripPrefixRegex: { regex: 'texts' },
} as const;

/** Exactly one field is set. */
export type MiddlewareSpec = ValueOf<typeof middlewareOptions>;

const requiredOptions: Readonly<Record<string, readonly string[]>> = {
  addPrefix: ['prefix'],
  basicAuth: ['secret'],
  forwardAuth: ['address'],
  inFlightReq: ['amount'],
  ipAllowList: ['sourceRange'],
  ipWhiteList: ['sourceRange'],
  redirectRegex: ['regex', 'replacement'],
  redirectScheme: ['scheme'],
  replacePath: ['path'],
  replacePathRegex: ['regex'],
  retry: ['attempts'],
  stripPrefix: ['prefixes'],
  stripPrefixRegex: ['regex'],
};

export function middlewareDurationMs(value: number | string): number | undefined {
  return /^\d{1,9}$/.test(`${value}`) ? Number(value) * 1_000 : parseDurationMs(`${value}`);
}

type Test = (value: unknown) => boolean;

const isText = (value: unknown): value is string => typeof value === 'string';
const isScalar = (value: unknown): value is number | string => isText(value) || typeof value === 'number';
const isRange: Test = (value) => isText(value) && (isIpAddress(value) || checkCidr(value) === undefined);
const isReference: Test = (value) =>
  isJsonObject(value) &&
  'name' in value &&
  Object.entries(value).every(([key, text]) => ['name', 'namespace'].includes(key) && isText(text));

const formats: Readonly<Record<keyof OptionValues, { expected: string; test: Test; isList?: true }>> = {
  text: { expected: 'a string', test: isText },
  flag: { expected: 'true or false', test: (value) => typeof value === 'boolean' },
  count: {
    expected: 'a whole number of at least 0',
    test: (value) => Number.isSafeInteger(value) && Number(value) >= 0,
  },
  port: { expected: 'a port', test: (value) => isScalar(value) && /^\d*$/.test(`${value}`) && Number(value) < 65_536 },
  duration: {
    expected: 'a duration such as 1m',
    test: (value) => isScalar(value) && middlewareDurationMs(value) !== undefined,
  },
  headers: {
    expected: 'a map from header names to strings',
    test: (value) => isJsonObject(value) && Object.values(value).every(isText),
  },
  texts: { expected: 'a string', test: isText, isList: true },
  ranges: { expected: 'an IP address or a CIDR', test: isRange, isList: true },
  references: { expected: 'an object with a name and an optional namespace', test: isReference, isList: true },
};

/** An unknown option is an error, because ignoring it could remove a protection. */
export function checkMiddlewareSpec(spec: unknown, errors: FieldErrorList): void {
  checkOption('spec', spec, middlewareOptions, errors);
  if (!isJsonObject(spec)) return;
  const types = Object.keys(spec);
  if (types.length !== 1) errors.invalid('spec', types, 'must have exactly one middleware; combine several in a chain');
  for (const [type, names] of Object.entries(requiredOptions)) {
    const options = spec[type];
    if (!isJsonObject(options)) continue;
    for (const name of names)
      if (['""', '[]'].includes(JSON.stringify(options[name] ?? ''))) errors.required(`spec.${type}.${name}`);
  }
}

/** Of the faults in one list or object, only the first is reported. */
function checkOption(path: string, value: unknown, option: MiddlewareOption, errors: FieldErrorList): void {
  if (typeof option === 'string') {
    const { expected, isList, test } = formats[option];
    if (!isList) errors.invalidIf(path, value, test(value) ? undefined : `must be ${expected}`);
    else if (!Array.isArray(value)) errors.invalid(path, value, 'must be a list');
    else {
      const at = value.findIndex((item) => !test(item));
      if (at >= 0) errors.invalid(`${path}[${at}]`, value[at], `must be ${expected}`);
    }
  } else if (isJsonObject(value)) {
    const known = Object.keys(option);
    const unknown = Object.keys(value).find((name) => !known.includes(name));
    if (unknown !== undefined) {
      const remedy = nameSuggestion(unknown, known) || `; remove it, or use one of ${known.join(', ')}`;
      errors.forbidden(`${path}.${unknown.slice(0, 100)}`, `not supported${remedy}`);
    }
    for (const [name, inner] of Object.entries(option))
      if (value[name] !== undefined) checkOption(`${path}.${name}`, value[name], inner, errors);
  } else errors.invalid(path, value, 'must be an object');
}
