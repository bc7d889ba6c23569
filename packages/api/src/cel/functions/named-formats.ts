import { base64Error } from '../../schema/base64.ts';
import {
  checkDns1035Label,
  checkDnsLabel,
  checkDnsSubdomain,
  checkLabelValue,
  checkQualifiedName,
} from '../../text/name-format.ts';
import { parseTime } from '../../text/time.ts';
import { type CelType, listType, stringType } from '../check/cel-type.ts';
import { Failure, OpaqueValue, Optional, PlainList } from '../value/cel-value.ts';
import { fn, method, type Overload, opaque, text } from './declaration.ts';
import { parseUrl } from './url-functions.ts';

/** A named string format, e.g. `format.dns1123Label()`. */
export class FormatValue extends OpaqueValue {
  readonly type = 'kubernetes.NamedFormat';
  readonly identity: string;
  /** The length of an equivalent regular expression, which determines the cost of a check. */
  readonly patternLength: number;
  /** Returns the error if the string is invalid. */
  readonly check: (text: string) => string | undefined;

  constructor(name: string, patternLength: number, check: (text: string) => string | undefined) {
    super();
    this.identity = name;
    this.patternLength = patternLength;
    this.check = check;
  }
}

/** The prefix of a generated name may end in a dash. */
function prefix(check: (text: string) => string | undefined): (text: string) => string | undefined {
  return (value) => check(value.length > 1 ? value.replace(/-$/, 'a') : value);
}

function like(pattern: RegExp, otherwise: string): (text: string) => string | undefined {
  return (value) => (pattern.test(value) ? undefined : otherwise);
}

const isDate = (value: string): boolean =>
  /^[0-9]{4}-[0-9]{2}-[0-9]{2}$/.test(value) && parseTime(`${value}T00:00:00Z`) !== undefined;
const uuid = /^[0-9a-f]{8}-?[0-9a-f]{4}-?[0-9a-f]{4}-?[0-9a-f]{4}-?[0-9a-f]{12}$/i;

const formats: ReadonlyMap<string, FormatValue> = new Map(
  (
    [
      ['dns1123Label', 30, checkDnsLabel],
      ['dns1123Subdomain', 60, checkDnsSubdomain],
      ['dns1035Label', 30, checkDns1035Label],
      ['qualifiedName', 60, checkQualifiedName],
      ['dns1123LabelPrefix', 30, prefix(checkDnsLabel)],
      ['dns1123SubdomainPrefix', 60, prefix(checkDnsSubdomain)],
      ['dns1035LabelPrefix', 30, prefix(checkDns1035Label)],
      ['labelValue', 40, checkLabelValue],
      [
        'uri',
        1103,
        (value) => {
          const parsed = parseUrl(value);
          return parsed instanceof Failure ? parsed.message.replace(/^[^:]*: /, '') : undefined;
        },
      ],
      ['uuid', 70, like(uuid, 'does not match the UUID format')],
      ['byte', 84, (value) => (value === '' || base64Error(value) !== undefined ? 'invalid base64' : undefined)],
      ['date', 71, (value) => (isDate(value) ? undefined : 'invalid date')],
      ['datetime', 71, (value) => (parseTime(value) === undefined ? 'invalid datetime' : undefined)],
    ] satisfies readonly (readonly [string, number, (text: string) => string | undefined])[]
  ).map(([name, length, check]) => [name, new FormatValue(name, length, check)]),
);

const format = opaque('kubernetes.NamedFormat', FormatValue);
const errorsType: CelType = { kind: 'optional', value: listType(stringType) };

export const formatFunctions: readonly Overload[] = [
  ...[...formats].map(([name, value]) => fn(`format.${name}`, [], format.type, () => value)),
  fn('format.named', [text], { kind: 'optional', value: format.type }, (name) => new Optional(formats.get(name))),
  method('validate', [format, text], errorsType, ({ check }, value) => {
    const error = check(value);
    return error === undefined ? Optional.none : new Optional(new PlainList([error]));
  }),
];
