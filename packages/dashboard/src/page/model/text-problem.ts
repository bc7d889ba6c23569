import type { FailureCause, TextPosition } from '@berth/api';
import type { Manifest } from '@berth/client';

/** An error or a warning in the editor's text. */
export interface TextProblem {
  readonly severity: 'error' | 'warning';
  readonly message: string;
  /** Absent if the problem concerns the whole text. */
  readonly position?: TextPosition;
}

/** Reads the `FILE:LINE:COLUMN: MESSAGE` with which manifests and Compose files report problems. */
export function problemOf(severity: TextProblem['severity'], text: string): TextProblem {
  const [, line, column, message = text] = /^[\w.]*:(\d+):(\d+): (.*)$/s.exec(text) ?? [];
  return line === undefined
    ? { severity, message }
    : { severity, message, position: { line: Number(line), column: Number(column) } };
}

export function fieldProblem(manifest: Manifest, path: string, message: string): TextProblem {
  return problemOf('error', `${manifest.locate(path)}: ${message}`);
}

/** Places a rejection by the server on the fields that it names, or else on the object. */
export function rejectionProblems(
  manifest: Manifest,
  { causes = [], message }: Error & { readonly causes?: readonly FailureCause[] },
): readonly TextProblem[] {
  const named = causes.flatMap(({ field, message: text }) =>
    field ? [fieldProblem(manifest, field, `${field}: ${text}`)] : [],
  );
  const unknown = [...message.matchAll(/unknown field "([^"]+)"/g)].map(([text, field = '']) =>
    fieldProblem(manifest, field, text),
  );
  if (named.length + unknown.length > 0) return [...named, ...unknown];
  return [fieldProblem(manifest, /Go struct field \w*\.(\S+)/.exec(message)?.[1] ?? '', message)];
}

/** Moves the problems of an earlier text with their lines. A problem whose line was edited is dropped. */
export function movedProblems(problems: readonly TextProblem[], before: string, after: string): readonly TextProblem[] {
  if (before === after) return problems;
  const [old, lines] = [before.split('\n'), after.split('\n')];
  return problems.flatMap((problem) => {
    const { position } = problem;
    if (position === undefined) return [];
    const line = [position.line, position.line + lines.length - old.length].find(
      (each) => lines[each - 1] === old[position.line - 1],
    );
    return line === undefined ? [] : [{ ...problem, position: { ...position, line } }];
  });
}
