import { checkCidr, isIpAddress } from '@berth/api';
import { unknownVariables } from '@berth/proxy';
import { nginxPrefix } from './annotation-row.ts';
import { annotationProblem, annotationRow } from './controller-annotations.ts';

/** Finding a similar name takes time. An Ingress with more unsupported annotations is not served. */
const unsupportedMax = 100;
const unsupportedSteps = 30;
const charactersPerStep = 100;
const legacyPrefix = 'ingress.kubernetes.io/';
export const headerName: RegExp = /^[\w!#$%&'*+.^`|~-]{1,256}$/;

function isRange(text: string): boolean {
  return isIpAddress(text) || checkCidr(text) === undefined;
}

/** Whether the proxy can fill in every variable of the text. */
export function hasKnownVariables(text: string): boolean {
  return unknownVariables(text).length === 0 && !/\$(?![a-z_]|\{\w+\})/.test(text);
}

/** Reads annotations by their short names in ingress-nginx, and collects the problems of all annotations. */
export class AnnotationReader {
  readonly errors: string[] = [];
  readonly warnings: string[] = [];
  readonly notes: string[] = [];
  readonly #unread = new Map<string, { readonly key: string; readonly text: string }>();
  steps = 0;
  #isOptional = false;

  constructor(annotations: Readonly<Record<string, string>>) {
    for (const [key, text] of Object.entries(annotations)) {
      if (this.errors.length + this.warnings.length >= unsupportedMax) {
        this.errors.unshift(`${unsupportedMax} or more annotations are not supported; remove them`);
        break;
      }
      // Many charts write an annotation with both prefixes.
      if (key.startsWith(legacyPrefix) && annotations[nginxPrefix + key.slice(legacyPrefix.length)] === text) continue;
      const [problem, row] = [annotationProblem(key, text), annotationRow(key)];
      this.steps += problem === undefined ? 1 : unsupportedSteps;
      if (problem !== undefined) this[problem.list].push(problem.message);
      if (row?.treatment !== 'applied') continue;
      if (key.startsWith(nginxPrefix)) this.#add(key.slice(nginxPrefix.length), key, text);
      else if (row.sameAs !== undefined && text !== '') this.#add(row.sameAs, key, text);
    }
  }

  #add(name: string, key: string, text: string): void {
    this.steps += Math.floor(text.length / charactersPerStep);
    const other = this.#unread.get(name);
    if (other !== undefined && other.text !== text)
      this.errors.push(`annotations ${other.key} and ${key} mean the same, but have different values; remove one`);
    this.#unread.set(name, { key, text });
  }

  /** Within `read`, an invalid value causes a warning instead of an error. */
  optional<T>(read: () => T): T {
    this.#isOptional = true;
    const result = read();
    this.#isOptional = false;
    return result;
  }

  /** Whether the annotation is unread, and has a value that does not turn it off. */
  has(name: string): boolean {
    return !['', 'false', 'off'].includes(this.#unread.get(name)?.text.trim() ?? '');
  }

  /** Reports the annotations that nothing has read, because they depend on one that is missing. */
  finish(): void {
    for (const [name, { key }] of this.#unread) {
      if (!this.has(name)) continue;
      const row = annotationRow(key);
      const required = Object.keys((row?.treatment === 'applied' && row.requires) || {}).filter((each) => each !== key);
      const message = `annotation ${key} has no effect without ${required.join(' and ')}; add that, or remove it`;
      if (/^auth-(?:signin|response-headers|realm)$/.test(name)) this.warnings.push(message);
      else (name.startsWith('auth-') ? this.errors : this.notes).push(message);
    }
  }

  /** `parse` returns undefined for an invalid value. */
  value<T>(name: string, expected: string, parse: (text: string) => T | undefined): T | undefined {
    const entry = this.#unread.get(name);
    if (entry === undefined) return undefined;
    this.#unread.delete(name);
    const parsed = parse(entry.text.trim());
    if (parsed !== undefined) return parsed;
    const message = `annotation ${entry.key} is ${JSON.stringify(entry.text.slice(0, 200))}, but must be ${expected}`;
    if (this.#isOptional) this.warnings.push(`${message}; it is ignored until you correct it`);
    else this.errors.push(message);
    return undefined;
  }

  matching(name: string, expected: string, pattern: RegExp): string | undefined {
    return this.value(name, expected, (text) => (pattern.test(text) ? text : undefined));
  }

  /** Text with request variables. */
  template(name: string, expected: string, pattern: RegExp): string | undefined {
    return this.value(name, `${expected}, with only request variables such as $host and $request_uri`, (text) =>
      pattern.test(text) && hasKnownVariables(text) ? text : undefined,
    );
  }

  flag(name: string): boolean | undefined {
    const text = this.matching(name, '"true" or "false"', /^(?:true|false|[01tf])$/i);
    return text === undefined ? undefined : /^[1t]/i.test(text);
  }

  count(name: string): number | undefined {
    return this.value(name, 'a whole number below a million', (text) =>
      /^\d{1,6}$/.test(text) ? Number(text) : undefined,
    );
  }

  seconds(name: string): number | undefined {
    return this.value(name, 'a number of seconds', (text) =>
      /^\d{1,9}s?$/.test(text) ? Number.parseInt(text, 10) : undefined,
    );
  }

  /** A reference to a Secret or ConfigMap. */
  reference(name: string): string | undefined {
    return this.has(name)
      ? this.matching(name, 'NAME or NAMESPACE/NAME', /^(?:[\w-]{1,63}\/)?[\w.-]{1,253}$/)
      : undefined;
  }

  list(name: string, expected: string, isValid: (item: string) => boolean): readonly string[] | undefined {
    return this.value(name, `${expected}, separated by commas`, (text) => {
      const items = text.split(/[,\s]+/).filter((item) => item !== '');
      return items.length > 0 && items.every(isValid) ? items : undefined;
    });
  }

  headerNames(name: string): readonly string[] | undefined {
    return this.list(name, 'names', (item) => headerName.test(item));
  }

  ranges(name: string): readonly string[] | undefined {
    return this.list(name, 'IP addresses or CIDRs', isRange)?.map((item) =>
      item.includes('/') ? item : `${item}/${item.includes(':') ? 128 : 32}`,
    );
  }
}

/** A size in the notation of nginx, such as `8m`. */
export function sizeBytes(text: string): number | undefined {
  const [, number, unit = ''] = /^(\d{1,10})([kmg]?)$/.exec(text.toLowerCase()) ?? [];
  return number === undefined ? undefined : Number(number) * 1_024 ** ['', 'k', 'm', 'g'].indexOf(unit);
}
