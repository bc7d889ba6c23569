import type { Origin } from './compose-value.ts';

/** An error or warning, with its location. */
export interface Problem {
  /** `compose.yaml:12:5` */
  readonly place: string;
  /** `services.web.ports[0]`; empty for a file as a whole. */
  readonly path: string;
  readonly message: string;
}

/** Collects the errors and warnings of a project, without duplicates. Nothing is deployed if there is an error. */
export class Problems {
  readonly #errors = new Map<string, Problem>();
  readonly #warnings = new Map<string, Problem>();
  readonly #countMax: number;

  /** Further errors, and further warnings, are dropped. */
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
    if (this.#errors.size < this.#countMax) add(this.#errors, at, message);
  }

  warn(at: Origin, message: string): void {
    if (this.#warnings.size < this.#countMax) add(this.#warnings, at, message);
  }
}

export function problemText({ message, path, place }: Problem): string {
  return [place, path, message].filter((part) => part !== '').join(': ');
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

function add(problems: Map<string, Problem>, at: Origin, message: string): void {
  const problem = { place: placeOf(at), path: at.path, message };
  problems.set(problemText(problem), problem);
}
