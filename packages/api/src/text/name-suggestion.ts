/** `; did you mean X?` if a known name is nearly the same, and otherwise an empty string. */
export function nameSuggestion(name: string, known: readonly string[]): string {
  const plain = (key: string) => key.toLowerCase().replaceAll(/[-_]|s$/g, '');
  const near = known.find((key) => plain(key) === plain(name) || isNear(key, name));
  return near === undefined ? '' : `; did you mean ${near}?`;
}

/** Whether the names differ by one insertion, deletion, substitution or transposition. */
function isNear(key: string, name: string): boolean {
  if (Math.abs(key.length - name.length) > 1 || name.length < 4) return false;
  let start = 0;
  while (start < name.length && key[start] === name[start]) start++;
  const [rest, other] = [key.slice(start), name.slice(start)];
  const isSwapped = rest.slice(0, 2) === [...other.slice(0, 2)].reverse().join('') && rest.slice(2) === other.slice(2);
  return isSwapped || rest.slice(1) === other || rest === other.slice(1) || rest.slice(1) === other.slice(1);
}
