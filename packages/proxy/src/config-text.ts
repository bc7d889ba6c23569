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
