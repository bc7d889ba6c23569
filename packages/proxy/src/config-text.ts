/** Every text from a user reaches the configuration through one of these functions, or through a map file. */

const plain = /^[A-Za-z0-9_./][A-Za-z0-9_./:-]*$/;

/** The UTF-8 bytes in hexadecimal. */
export function hexOf(text: string): string {
  return encodeURIComponent(text.toWellFormed()).replaceAll(
    /%(..)|./g,
    (character, encoded?: string) => encoded ?? character.charCodeAt(0).toString(16).toUpperCase(),
  );
}

/** One word of a configuration line. Quotes, `$`, `#`, backslashes, white space and all else are escaped. */
export function word(text: string): string {
  if (plain.test(text)) return text;
  return `"${text.replaceAll(/[^A-Za-z0-9_./:()^*+?|[\]=,-]+/gu, (run) => hexOf(run).replaceAll(/../g, '\\x$&'))}"`;
}

/** A part of a log-format expression that evaluates to the text. */
export function literal(text: string): string {
  if (text === '') return '%[str()]';
  return plain.test(text) ? text : `%[bin(${hexOf(text)})]`;
}

/** A sample fetch with a header or parameter name, which is an HTTP token. HAProxy parses arguments a second time. */
export function namedFetch(fetch: string, name: string, converters = ''): string {
  return word(`${fetch}(${name.replaceAll("'", "\\'")})${converters}`);
}

/** Bounds the backtracking of one match to about a millisecond. At the limit, the expression does not match. */
const matchLimit = '(*LIMIT_MATCH=100000)';

/** A user's regular expression, anchored at the start and, for `whole`, at the end. */
export function regex(pattern: string, extent: 'whole' | 'start', options: { ignoreCase?: boolean } = {}): string {
  const group = `(?${options.ignoreCase === true ? 'i' : ''}:${pattern})`;
  return word(`${matchLimit}^${group}${extent === 'whole' ? '$' : ''}`);
}

/** A regular expression that matches the text. */
export function quotedPattern(text: string): string {
  return text.replaceAll(/[\\^$.*+?()[\]{}|]/g, '\\$&');
}

/** A sample expression that replaces the first match, or each one with `g`. `value` has `$1` to `$9` for groups. */
export function substitution(sample: string, pattern: string, value: string, flag?: 'g'): string {
  const replacement = value.replaceAll(/\$([1-9])|[^\w/.:-]/gu, (text, group?: string) =>
    group === undefined ? hexOf(text).replaceAll(/../g, '\\x$&') : `\\${group}`,
  );
  const quoted = `${matchLimit}(?:${pattern})`.replaceAll("'", "'\\''");
  return word(`${sample},regsub('${quoted}','${replacement}'${flag === undefined ? '' : `,${flag}`})`);
}

/** Percent-encodes what cannot occur in the path of a request line, and backslashes. */
export function encodedPath(path: string): string {
  return path.replaceAll(/(?:[^!-~]|[?#\\]|%(?![0-9A-Fa-f]{2}))+/gu, (run) => hexOf(run).replaceAll(/../g, '%$&'));
}

/** The form in which the proxy compares a request's path. Dot segments never match, so they are left as they are. */
export function normalizedPath(path: string): string {
  return encodedPath(path)
    .replaceAll(/%(..)/g, (encoded, hex: string) => {
      const character = String.fromCharCode(Number.parseInt(hex, 16));
      return /[A-Za-z0-9._~-]/.test(character) ? character : encoded.toUpperCase();
    })
    .replaceAll(/\/+/g, '/');
}

/** A path prefix without its trailing slash, so the root is empty. */
export function normalizedPrefix(path: string): string {
  return normalizedPath(path).replace(/\/$/, '');
}

/** The PEM blocks with this label and no headers. An encrypted key would make OpenSSL ask for a password. */
export function pemOf(text: string, label: 'CERTIFICATE' | '(?:RSA |EC )?PRIVATE KEY'): string {
  const block = new RegExp(`-----BEGIN (${label})-----[A-Za-z0-9+/=\\s]+-----END \\1-----`, 'g');
  return (text.match(block) ?? []).map((found) => `${found}\n`).join('');
}
