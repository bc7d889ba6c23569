import { parseWordedDuration } from '../cel/value/time-text.ts';
import { base64Error } from '../schema/base64.ts';
import { checkCidr, isIpAddress, isIpv6 } from '../text/ip-address.ts';
import { checkDnsLabel, checkDnsSubdomain } from '../text/name-format.ts';
import { parseTime } from '../text/time.ts';

type Test = (text: string) => boolean;

const like =
  (pattern: RegExp): Test =>
  (text) =>
    pattern.test(text);

const isDate: Test = (text) => /^\d{4}-\d{2}-\d{2}$/.test(text) && parseTime(`${text}T00:00:00Z`) !== undefined;
const isDateTime: Test = (text) => {
  const [date = '', time = ''] = text.split(/t/i);
  return isDate(date) && /^(?:[01]\d|2[0-3]):[0-5]\d:[0-5]\d(?:.\d+)?(?:z|[-+]\d{2}:\d{2})$/i.test(time);
};
/**
 * One label, or several of which the last has at least two letters, in any script. In a single label, Kubernetes allows
 * a dash only in second position.
 */
const hostname =
  /^(?=.{1,255}$)(?:[a-z0-9\p{S}\p{L}](?!.{63})-?[a-z0-9\p{S}\p{L}]*|(?:(?!-)[a-z0-9\-\p{S}\p{L}]{1,63}(?<!-)\.)+[a-z\p{L}]{2,63})$/iu;
const uuid = (version: string, variant = '[0-9a-f]'): Test =>
  like(new RegExp(`^[0-9a-f]{8}-?[0-9a-f]{4}-?${version}[0-9a-f]{3}-?${variant}[0-9a-f]{3}-?[0-9a-f]{12}$`, 'i'));

/** Formats predate the rule against leading zeros in addresses. */
const withoutLeadingZeros = (text: string): string => text.replaceAll(/\b0+(?=[0-9a-f])/gi, '');

const isUri: Test = (text) => {
  if (text === '*') return true;
  // Escapes are read in host and path, not in the query.
  if (/^(?:[a-z][a-z0-9+.-]*:)?\/[^?]*%(?![0-9a-f]{2})/i.test(text)) return false;
  // Spaces are accepted except in the host, of which only the syntax is checked.
  const shape = /^(?:\/|[a-z][a-z0-9+.-]*:(?!\/\/)|[a-z][a-z0-9+.-]*:\/\/[\w.-]*(?::\d*)?(?:[/?]|$))/i;
  return !/[^\S ]/.test(text) && (shape.test(text) || (!text.includes(' ') && URL.canParse(text)));
};

/** With or without a name: `Support <help@example.com>`. */
const isEmail: Test = (text) => {
  const address = /^(?:"[^"]*" *|[^<>@,;:"]*)<([^<>]*)>$/.exec(text.trim())?.[1] ?? text.trim();
  const hasStrayDot = /(?:^|[.@])\.|\.(?:@|$)/.test(address.replace(/^"[^"]*"/, ''));
  return !hasStrayDot && /^(?:"[^"\r\n]+"|[^\s@<>()[\]\\,;:"]+)@[^\s@<>()[\]\\,;:"]+$/.test(address);
};

/** The prefixes of known card issuers, by number length. */
const cardStarts: Readonly<Record<number, RegExp>> = {
  13: /^4/,
  14: /^3(?:0[0-5]|6|8)/,
  15: /^(?:34|37|1800|2131)/,
  16: /^(?:35|4|5[1-5]|6011|65)/,
};

const isCreditCard: Test = (text) => {
  const digits = text.replaceAll(/[^0-9]/g, '');
  if (cardStarts[digits.length]?.test(digits) !== true) return false;
  const sum = [...digits].reverse().reduce((total, digit, place) => {
    const value = Number(digit) * (place % 2 === 0 ? 1 : 2);
    return total + (value > 9 ? value - 9 : value);
  }, 0);
  return sum % 10 === 0;
};

const isIsbn10: Test = (text) => {
  const digits = text.replaceAll(/[\s-]/g, '');
  if (!/^\d{9}[\dX]$/.test(digits)) return false;
  return (
    [...digits].reduce((sum, digit, place) => sum + (digit === 'X' ? 10 : Number(digit)) * (10 - place), 0) % 11 === 0
  );
};

const isIsbn13: Test = (text) => {
  const digits = text.replaceAll(/[\s-]/g, '');
  return (
    /^\d{13}$/.test(digits) &&
    [...digits].reduce((sum, digit, place) => sum + Number(digit) * (place % 2 === 0 ? 1 : 3), 0) % 10 === 0
  );
};

/** The string formats that Kubernetes validates; others are ignored. Dashes in format names are ignored too. */
const formats: Readonly<Record<string, Test>> = {
  bsonobjectid: like(/^[0-9a-f]{24}$/i),
  uri: isUri,
  email: isEmail,
  hostname: like(hostname),
  ipv4: (text) => text.includes('.') && isIpAddress(withoutLeadingZeros(text)),
  ipv6: isIpv6,
  cidr: (text) => checkCidr(withoutLeadingZeros(text)) === undefined,
  mac: like(
    /^(?:[0-9a-f]{2}([:-])(?:[0-9a-f]{2}\1){4}(?:[0-9a-f]{2}\1[0-9a-f]{2}\1)?[0-9a-f]{2}|(?:[0-9a-f]{4}\.){2,3}[0-9a-f]{4}|[0-9a-f]{12}|[0-9a-f]{16})$/i,
  ),
  uuid: uuid('[0-9a-f]'),
  uuid3: uuid('3'),
  uuid4: uuid('4', '[89ab]'),
  uuid5: uuid('5', '[89ab]'),
  isbn: (text) => isIsbn10(text) || isIsbn13(text),
  isbn10: isIsbn10,
  isbn13: isIsbn13,
  creditcard: isCreditCard,
  ssn: like(/^\d{3}[- ]\d{2}[- ]\d{4}$/),
  hexcolor: like(/^#?(?:[0-9a-f]{3}|[0-9a-f]{6})$/i),
  rgbcolor: like(/^rgb\(\s*(?:(?:0|[1-9]\d?|1\d\d?|2[0-4]\d|25[0-5])\s*(?:,(?!\s*\))\s*|(?=\)))){3}\)$/),
  byte: (text) => /^\S+$/.test(text) && base64Error(text) === undefined,
  password: () => true,
  date: isDate,
  datetime: isDateTime,
  duration: (text) => parseWordedDuration(text) !== undefined,
  k8sshortname: (text) => checkDnsLabel(text) === undefined,
  k8slongname: (text) => checkDnsSubdomain(text) === undefined,
};

export function isKnownFormat(format: string): boolean {
  return Object.hasOwn(formats, format.replaceAll('-', ''));
}

export function hasFormat(format: string, text: string): boolean {
  return !isKnownFormat(format) || formats[format.replaceAll('-', '')]?.(text) === true;
}
