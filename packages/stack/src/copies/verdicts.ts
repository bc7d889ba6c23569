// Whether a failure in a copy is the fault of the release.

import type { RefusedConnection } from '@berth/api';
import { isWithin } from '@berth/api';
import { storeAtHostPort } from '@berth/api/databases';
import type { CopyVerdict, ReportLine } from '@berth/api/stack';
import { listed } from './report-words.ts';

export interface Verdict {
  readonly phase: CopyVerdict;
  readonly message?: string;
}

export interface ReleaseFailure {
  readonly text: string;
  /** Absent for a loss of data, which nothing outside can have caused. */
  readonly service?: string;
}

export interface Circumstances {
  readonly refused: readonly RefusedConnection[];
  readonly refusedInControl: readonly RefusedConnection[];
  /** By service, the host paths that it could not write. */
  readonly readOnlyPaths: ReadonlyMap<string, readonly string[]>;
  readonly newDirectories: readonly string[];
  /** By service, the new directories that have started empty. */
  readonly emptyDirectories: ReadonlyMap<string, readonly string[]>;
  /** A failure of a database that the release has not caused. Any service may have failed because of it. */
  readonly outage?: string | undefined;
}

/** Programs report their errors to these, so such a connection follows from a failure instead of causing it. */
const errorTracker =
  /sentry|glitchtip|bugsnag|honeybadger|rollbar|appsignal|datadoghq|newrelic|telemetry|checkpoint\.prisma/i;

const destinationOf = ({ host, port }: RefusedConnection): string => (port === 0 ? host : `${host}:${port}`);
const attemptText = (each: RefusedConnection): string => `${each.service} tried to reach ${destinationOf(each)}`;
const isSame = (one: RefusedConnection, other: RefusedConnection): boolean => attemptText(one) === attemptText(other);

export const inconclusive = (message: string): Verdict => ({ phase: 'Inconclusive', message });

export function refusalLines(refused: readonly RefusedConnection[]): readonly ReportLine[] {
  return [...Map.groupBy(refused, ({ service }) => service)].map(([service, own]) => ({
    subject: 'refused',
    result: 'note',
    text: `${service} to ${listed([...new Set(own.map(destinationOf))])}`,
  }));
}

/** A rehearsal says nothing about a database outside the stack, even if every service has succeeded. */
export function outsideDatabase(refused: readonly RefusedConnection[]): Verdict | undefined {
  const attempt = refused.find(({ port }) => storeAtHostPort(port)?.role === 'primary');
  return attempt && inconclusive(`${attemptText(attempt)}, and a database outside the stack cannot be copied`);
}

/** The application may need something outside, so the new release cannot be judged. */
export function controlVerdict(title: string, failure: string, refused: readonly RefusedConnection[]): Verdict {
  const attempts =
    refused.length === 0 ? '' : `. A copy has no network: ${listed([...new Set(refused.map(attemptText))])}`;
  return (
    outsideDatabase(refused) ??
    inconclusive(`${title}, which serves now, does not run on the copy: ${failure}${attempts}`)
  );
}

/** Undefined if the release has not failed so far. One failure without an excuse is enough. */
export function releaseVerdict(failures: readonly ReleaseFailure[], circumstances: Circumstances): Verdict | undefined {
  const outside = outsideDatabase(circumstances.refused);
  const blamed = failures.filter(
    (each) => each.service === undefined || (outside === undefined && excuseOf(each, circumstances) === undefined),
  );
  if (blamed.length > 0)
    return {
      phase: 'Failed',
      message: listed(
        blamed.map(({ text }) => text),
        '; ',
      ),
    };
  const [first] = failures;
  return outside ?? (first && inconclusive(`${first.text}, but ${excuseOf(first, circumstances)}`));
}

function excuseOf(
  { service = '' }: ReleaseFailure,
  { emptyDirectories, newDirectories, outage, readOnlyPaths, refused, refusedInControl }: Circumstances,
): string | undefined {
  if (outage !== undefined) return outage;
  const attempt = refused.find(
    (each) =>
      each.service === service &&
      !errorTracker.test(each.host) &&
      !refusedInControl.some((other) => isSame(each, other)),
  );
  if (attempt !== undefined) return `${attemptText(attempt)}, which a copy cannot`;
  const [empty] = emptyDirectories.get(service) ?? [];
  if (empty !== undefined)
    return `${service} may need files in ${empty}, which is new and so starts empty in a copy. Later releases are rehearsed with its files`;
  const [path] = readOnlyPaths.get(service) ?? [];
  if (path === undefined) return undefined;
  const advice = isNewPath(path, newDirectories)
    ? ', because this release is the first to keep it. Later releases are rehearsed with it'
    : '. Add ":ro" if it only reads that path, or else use a named volume';
  return `${service} cannot write to ${path} in a copy${advice}`;
}

export function isNewPath(path: string, newDirectories: readonly string[]): boolean {
  return newDirectories.some((directory) => isWithin(directory, path));
}
