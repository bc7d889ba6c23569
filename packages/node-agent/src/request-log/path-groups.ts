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

/** Whether the path has a part that may be a secret. */
export function hasToken(path: string): boolean {
  return path.search(uuid) >= 0 || (path.match(longWord)?.some(isToken) ?? false);
}
