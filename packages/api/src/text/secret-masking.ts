// Hides secret values in what a program has printed. It prevents accidents: a program can still encode a value.

const mask = '***';
/** Shorter values would match ordinary words and numbers. */
const lengthMin = { credential: 4, other: 6, line: 8 };
/** Masking such a word would hide the cause of a failure, and show the value by its place. */
const trivialValue =
  /^(?:\d{1,5}|true|false|none|null|enabled|disabled|default|production|development|staging|testing|debug|info|warning|localhost|127\.0\.0\.1|0\.0\.0\.0|root|admin|user|password|secret|example|postgres|mysql|mariadb|redis)$/i;

export function isSecretName(name: string): boolean {
  return /pass|pwd|secret|token|key|credential/i.test(name);
}

/** Whether a variable or a file loses a password, a token or a key when its value changes from `before` to `after`. */
export function replacesCredential(name: string, before: string, after: string): boolean {
  if (before === '' || before === after) return false;
  if (isSecretName(name) || before.includes('PRIVATE KEY')) return true;
  return [...credentialsIn(before), ...urlTokens(before.trim())].some((each) => !after.includes(each));
}

/** The texts that give a variable away: its value, the lines of a key, and the credentials within it. */
export function secretsOf(value: string, { isCredential }: { readonly isCredential: boolean }): readonly string[] {
  const lines = value.split(/[\r\n]+/).map((line) => line.trim());
  return [
    ...significant([value.trim()], isCredential ? lengthMin.credential : lengthMin.other),
    ...significant(lines.length > 1 ? lines.filter((line) => !line.startsWith('-----')) : [], lengthMin.line),
    ...credentialsIn(value),
    ...urlTokens(value.trim()),
  ];
}

/** A webhook has its token in the path, and a DSN in the user name. HTTP clients report these parts without the host. */
function urlTokens(value: string): readonly string[] {
  const [, user = '', path = ''] = /^https?:\/\/(?:([^\s/@]*)@)?[^\s/]*(\S*)/.exec(value) ?? [];
  return (`${user} ${path}`.match(/[\w-]{20,}/g) ?? []).filter((word) => /[\dA-Z]/.test(word));
}

/** Each has a credential as its group. The bounds keep the time linear. */
const credentialForms: readonly RegExp[] = [
  /:\/\/[^\s:/@]{0,128}:(\S{1,256})@/g,
  /(?:pass|pwd|secret|token|key)[\w.-]{0,32}["']? ?[=:] ?["']?(?![$/])([^\s"'&;]{1,1024})/gi,
  /(?:Bearer|--[a-z-]{0,16}(?:pass|password|secret|token|key)) ["']?(?![$/-])([^\s"'&;]{1,1024})/g,
];

/** The passwords of URLs, and the values that follow a name such as `password`. */
export function credentialsIn(text: string): readonly string[] {
  const found = credentialForms.flatMap((form) => Array.from(text.matchAll(form), ([, value = '']) => value));
  return significant([...found, ...found.map((each) => decoded(each, percentEscapes).text)], lengthMin.credential);
}

function significant(values: readonly string[], length: number): readonly string[] {
  return values.filter((value) => value.length >= length && !trivialValue.test(value));
}

/** Replaces each of the secrets, also where it is URL-encoded or escaped as in JSON. */
export function masked(text: string, secrets: Iterable<string>): string {
  const forms = [decoded(text, undefined), decoded(text, percentEscapes), decoded(text, backslashEscapes)];
  const distinct = forms.filter((form, index) => index === 0 || form.text !== text);
  const isHidden = new Uint8Array(text.length);
  // A query has a plus sign for a space.
  for (const secret of new Set(secrets))
    for (const form of distinct)
      for (const wanted of new Set([secret, secret.replaceAll(' ', '+')]))
        for (const at of occurrences(form.text, wanted))
          isHidden.fill(1, form.starts[at], form.starts[at + wanted.length] ?? text.length);
  let result = '';
  for (let at = 0; at < text.length; at++) result += isHidden[at] ? (isHidden[at - 1] ? '' : mask) : text[at];
  return result;
}

/** A short word counts only if it is not a part of a longer one. */
function* occurrences(text: string, wanted: string): Generator<number> {
  const isWord = /^[a-z]{1,7}$/i.test(wanted);
  const isLetter = (at: number): boolean => /[a-z]/i.test(text.charAt(at));
  for (let at = wanted === '' ? -1 : text.indexOf(wanted); at >= 0; at = text.indexOf(wanted, at + wanted.length))
    if (!isWord || !(isLetter(at - 1) || isLetter(at + wanted.length))) yield at;
}

interface Escapes {
  readonly form: RegExp;
  /** It throws for an invalid escape. */
  decode(written: string): string;
}

const percentEscapes: Escapes = {
  form: /%[0-7][\da-f]|%[c-f][\da-f](?:%[89ab][\da-f]){1,3}/gi,
  decode: decodeURIComponent,
};
/** Those of JSON, and the apostrophe of JavaScript and Python. */
const backslashEscapes: Escapes = {
  form: /\\(?:u[\da-fA-F]{4}|["'\\/bfnrt])/g,
  decode: (written) => (written === "\\'" ? "'" : (JSON.parse(`"${written}"`) as string)),
};

/** `starts` has the position in the given text for each character of the result. */
function decoded(
  given: string,
  escapes: Escapes | undefined,
): { readonly text: string; readonly starts: readonly number[] } {
  const starts: number[] = [];
  let [text, position] = ['', 0];
  const copyUntil = (end: number): void => {
    text += given.slice(position, end);
    while (position < end) starts.push(position++);
  };
  for (const { 0: written, index } of escapes === undefined ? [] : given.matchAll(escapes.form)) {
    copyUntil(index);
    try {
      const plain = escapes?.decode(written) ?? written;
      text += plain;
      starts.push(...Array.from({ length: plain.length }, () => index));
      position += written.length;
    } catch {
      // It stays as it is written.
    }
  }
  copyUntil(given.length);
  return { text, starts };
}
