/** Without a digit, or a word that is long enough for a token, a path is its own group. */
const mayVary = /\d|[\w-]{24}/;
const uuid = /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}/gi;
const number = /^\d[\d.,_-]*(?=$|\.[a-z]\w{0,4}$)/i;
/** The fingerprint of an asset, such as `app.3f2a91c0.js` or `index-Bq7x_K2d.js`. */
const fingerprint = /(?<=[.-])(?=\w*\d)\w{8,}(?=(?:\.\w+)+$)/;
const longWord = /[\w-]{16,}/g;
const groupLengthMax = 200;

/** A hexadecimal hash, or a random token. A slug has only short lower-case words. */
function isToken(word: string): boolean {
  return /[\da-f]{16}|(?=[a-z]*\d)[a-z\d]{20}/i.test(word) || (word.match(/[a-z\d][A-Z]/g)?.length ?? 0) >= 4;
}

/** The path with `*` for each number, UUID, hash and token. As a filter, the result matches the path. */
export function pathGroup(path: string): string {
  const group = mayVary.test(path) ? path.split('/').map(segmentGroup).join('/') : path;
  return group.length > groupLengthMax ? `${group.slice(0, groupLengthMax)}*` : group;
}

function segmentGroup(segment: string): string {
  if (segment.length < 8) return segment.replace(number, '*');
  return segment
    .replaceAll(uuid, '*')
    .replace(number, '*')
    .replace(fingerprint, '*')
    .replaceAll(longWord, (word) => (isToken(word) ? '*' : word));
}

/** Code and fonts, whose names have a fingerprint. Any other file may be an upload behind a secret link. */
const codeName = /^[\w.~@-]+\.(?:[cm]?js|css|map|wasm|woff2?|[ot]tf|eot)$/;

/** The path with `*` for each segment that may be a secret. Such a segment keeps its extension. */
export function maskedPath(path: string): string {
  if (!/[\w+=%-]{16}/.test(path)) return path;
  const segments = path.split('/');
  const masked = segments.map((segment, index) => {
    const isCode = index === segments.length - 1 && codeName.test(segment);
    return isCode || !hasToken(segment) ? segment : `*${/\.[a-z][a-z\d]{1,4}$/.exec(segment)?.[0] ?? ''}`;
  });
  return masked.join('/');
}

function hasToken(segment: string): boolean {
  const words = segment.replaceAll(/%(?:2B|2F|3D)|[+=]/gi, '_').match(longWord) ?? [];
  return segment.search(uuid) >= 0 || words.some((word) => /[a-z]/i.test(word) && (isToken(word) || isMixed(word)));
}

/** A slug may have capitals and digits, but not both among the lower-case letters of one long word. */
function isMixed(word: string): boolean {
  return word
    .split(/[_-]/)
    .some((part) => part.length >= 10 && [/[a-z]/, /[A-Z].*[A-Z]/, /\d/].every((each) => each.test(part)));
}
