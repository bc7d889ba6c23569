import type { Origin } from './compose-value.ts';

/** The finding that a warning becomes in the review, where it stops the deploy until it is accepted. */
export interface Danger {
  readonly code: 'file-danger' | 'changed-file';
  /** Users write it in an acceptance, so it is short, and does not change with the lines of the file. */
  readonly subject: string;
}

export const fileDanger = (subject: string): Danger => ({ code: 'file-danger', subject });

/** How prominently a warning is shown. */
export interface Weight {
  /** It predicts a broken site, lost data or an undelivered change. Its message has one remedy. */
  readonly danger?: Danger;
  /** It is a general difference from Compose in this subject, such as `health checks`, and needs no action. */
  readonly topic?: string;
}

/** An error or warning, with its location. */
export interface Problem extends Weight {
  /** `compose.yaml:12:5` */
  readonly place: string;
  /** `services.web.ports[0]`; empty for a file as a whole. */
  readonly path: string;
  readonly message: string;
  /** The further places of a warning. */
  readonly otherPlaces?: readonly string[];
}

/**
 * Collects the errors and warnings of a project, without duplicates. Warnings with the same message become one. Nothing
 * is deployed if there is an error.
 */
export class Problems {
  readonly #errors = new Map<string, Problem>();
  /** By message. Dangers are accepted one by one, so each subject keeps its own. */
  readonly #warnings = new Map<string, Problem & { readonly otherPlaces: string[] }>();
  readonly #countMax: number;

  /** Further errors, and further warnings that are no dangers, are dropped. */
  constructor(countMax = 100) {
    this.#countMax = countMax;
  }

  get errors(): readonly Problem[] {
    return [...this.#errors.values()];
  }

  get warnings(): readonly Problem[] {
    return [...this.#warnings.values()];
  }

  error(at: Origin, message: string): void {
    const problem = { place: placeOf(at), path: at.path, message };
    if (this.#errors.size < this.#countMax) this.#errors.set(problemText(problem), problem);
  }

  warn(at: Origin, message: string, weight: Weight = {}): void {
    const key = `${weight.danger?.subject ?? ''}\0${message}`;
    const [place, first] = [placeOf(at), this.#warnings.get(key)];
    if (first !== undefined) first.otherPlaces.push(place);
    else if (this.#warnings.size < this.#countMax || weight.danger)
      this.#warnings.set(key, { place, path: at.path, message, otherPlaces: [], ...weight });
  }

  warnOfDanger(at: Origin, subject: string, message: string): void {
    this.warn(at, message, { danger: fileDanger(subject) });
  }
}

/** `compose.yaml:12:5: services.web.logging (also lines 20, 31, other.yaml:4): MESSAGE` */
export function problemText({ message, otherPlaces = [], path, place }: Problem): string {
  const subject = [place, path].filter((part) => part !== '').join(': ') + alsoText(place, otherPlaces);
  return [subject, message].filter((part) => part !== '').join(': ');
}

function alsoText(first: string, places: readonly string[]): string {
  const withoutColumn = (place: string): string => place.replace(/(?<=:\d+):\d+$/, '');
  const file = first.replace(/\d+:\d+$/, '');
  const others = [...new Set(places.map(withoutColumn))].filter((place) => place !== withoutColumn(first));
  const { here = [], elsewhere = [] } = Object.groupBy(others, (place) =>
    file.endsWith(':') && place.startsWith(file) ? 'here' : 'elsewhere',
  );
  const lines = here.map((place) => Number(place.slice(file.length))).sort((one, other) => one - other);
  const noun = lines.length === 0 ? '' : lines.length === 1 ? 'line ' : 'lines ';
  return others.length === 0 ? '' : ` (also ${noun}${[...lines, ...elsewhere].join(', ')})`;
}

/** `compose.yaml:12:5: services.web.image`, with which a message about a value begins. */
export function originText(at: Origin): string {
  return problemText({ place: placeOf(at), path: at.path, message: '' });
}

/** `compose.yaml:12:5` */
export function placeOf({ source, start }: Origin): string {
  const place = source.placeOf(start);
  return place === undefined ? source.name : `${source.name}:${place.line}:${place.column}`;
}
