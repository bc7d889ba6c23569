type Fields = Readonly<Record<string, unknown>>;

const redacted = '[redacted]';
/** Shorter values are not searched for in other text, because they would match ordinary words and numbers. */
const knownLengthMin = 6;

/** All text below these fields is removed. */
const sensitiveFields =
  /^(data|stringData|binaryData|args|command|parameters|volumeAttributes|options|mountOptions|password|token|secretKey|privateKey)$/;
/** Fields in which a message can quote a secret. */
const messageFields = /^(message|note|error|summary|detail)$/;
/** Annotations of other tools, and long ones such as `last-applied-configuration`, can hold whole manifests. */
const ownAnnotation = /^([\w.-]+\.)?(kubernetes\.io|k8s\.io|berth\.dev)\//;
const plainValue = /^[\w.:/-]{0,64}$/;

const credentialPatterns: readonly (readonly [RegExp, string])[] = [
  [/-----BEGIN [A-Z ]*PRIVATE KEY-----[\s\S]*?(-----END [A-Z ]*PRIVATE KEY-----|$)/g, redacted],
  [/\bberth1\.[\w.]+/g, redacted],
  [/\beyJ[\w-]+\.[\w-]+\.[\w-]*/g, redacted],
  [/\b(Bearer|Basic) [\w.~+/=-]{8,}/g, `$1 ${redacted}`],
  [/(:\/\/)[^\s/@"]+@/g, `$1${redacted}@`],
  [/((?:password|passwd|token|secret|api[_-]?key)(?:=|\\?": ?\\?"))[^\s"&\\]+/gi, `$1${redacted}`],
];

function isFields(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Applies `change` to each string in a JSON value. `field` is the name of the nearest enclosing field. */
function mapStrings(value: unknown, change: (text: string, field: string) => string, field = ''): unknown {
  if (typeof value === 'string') return change(value, field);
  if (Array.isArray(value)) return value.map((item) => mapStrings(item, change, field));
  if (!isFields(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, mapStrings(item, change, key)]));
}

/** Removes secrets from objects, and remembers them in order to remove them from messages and logs too. */
export class Redaction {
  /** The known values by their first characters, so that a log is searched in one pass. */
  readonly #known = new Map<string, Set<string>>();

  /** Call this for all objects before `messages` and `text`. */
  object(object: Fields, { isCustom, kind }: { readonly isCustom: boolean; readonly kind: string }): unknown {
    if (kind === 'Secret')
      mapStrings(object['data'], (encoded) => {
        this.#remember(encoded);
        return this.#remember(Buffer.from(encoded, 'base64').toString());
      });
    if (!isCustom) return this.#fields(object);
    // Any field of a custom resource can be a credential.
    const { metadata, status } = object;
    return this.#fields({ metadata, status: { conditions: isFields(status) ? status['conditions'] : undefined } });
  }

  /** Removes credentials from all strings of a JSON value, and the known values from its messages. */
  messages(value: unknown): unknown {
    return mapStrings(value, (text, field) => (messageFields.test(field) ? this.text(text) : withoutCredentials(text)));
  }

  text(text: string): string {
    let result = '';
    let keptFrom = 0;
    for (let at = 0; at + knownLengthMin <= text.length; at += 1) {
      for (const value of this.#known.get(text.slice(at, at + knownLengthMin)) ?? []) {
        if (!text.startsWith(value, at)) continue;
        if (at >= keptFrom) result += text.slice(keptFrom, at) + redacted;
        keptFrom = Math.max(keptFrom, at + value.length);
      }
    }
    return withoutCredentials(result + text.slice(keptFrom));
  }

  #fields(value: unknown): unknown {
    if (Array.isArray(value)) return value.map((item) => this.#fields(item));
    if (!isFields(value)) return value;
    const entries = Object.entries(value).filter(([key]) => key !== 'managedFields');
    return Object.fromEntries(entries.map(([key, item]) => [key, this.#field(value, key, item)]));
  }

  #field(parent: Fields, key: string, item: unknown): unknown {
    // Environment variables and HTTP headers.
    if (key === 'value' && 'name' in parent && typeof item === 'string') return this.#remember(item);
    if (sensitiveFields.test(key)) return mapStrings(item, () => redacted);
    if (key !== 'annotations') return this.#fields(item);
    return mapStrings(item, (text, name) => (ownAnnotation.test(name) && plainValue.test(text) ? text : redacted));
  }

  #remember(secret: string): string {
    // A log can contain one line of a value, or the value as a JSON string.
    for (const value of [...secret.split('\n').map((line) => line.trim()), JSON.stringify(secret).slice(1, -1)]) {
      const start = value.slice(0, knownLengthMin);
      if (value.length >= knownLengthMin) this.#known.set(start, (this.#known.get(start) ?? new Set()).add(value));
    }
    return redacted;
  }
}

export function withoutCredentials(text: string): string {
  return credentialPatterns.reduce((result, [pattern, replacement]) => result.replace(pattern, replacement), text);
}
