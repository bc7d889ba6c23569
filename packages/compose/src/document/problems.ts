import type { Origin } from './compose-value.ts';

/** An error or warning, with its location. */
export interface Problem {
  /** `compose.yaml:12:5` */
  readonly place: string;
  /** `services.web.ports[0]`; empty for a file as a whole. */
  readonly path: string;
  readonly message: string;
}

/** The maximum number of errors, and of warnings, that are collected. */
const problemsMax = 100;

/** Collects the errors and warnings of a project, without duplicates. Nothing is deployed if there is an error. */
export class Problems {
  readonly #errors = new Map<string, Problem>();
  readonly #warnings = new Map<string, Problem>();

  get errors(): readonly Problem[] {
    return [...this.#errors.values()];
  }

  get warnings(): readonly Problem[] {
    return [...this.#warnings.values()];
  }

  error(at: Origin, message: string): void {
    add(this.#errors, at, message);
  }

  warn(at: Origin, message: string): void {
    add(this.#warnings, at, message);
  }
}

export function problemText({ message, path, place }: Problem): string {
  return [place, path, message].filter((part) => part !== '').join(': ');
}

function add(problems: Map<string, Problem>, { path, source, start }: Origin, message: string): void {
  if (problems.size >= problemsMax) return;
  const place = source.placeOf(start);
  const where = place === undefined ? source.name : `${source.name}:${place.line}:${place.column}`;
  const problem = { place: where, path, message };
  problems.set(problemText(problem), problem);
}
