import type { DifferenceId } from '@berth/compose';
import { freePorts, temporaryDirectory } from '@berth/testing';
import { attempt } from '../../system/support/command.ts';
import { Application } from './application.ts';
import type { Orchestrator } from './orchestrators.ts';

/** A value that depends on the engine or the machine is a pattern. Both sides must still have the same value. */
type Value = string | RegExp;

interface IntendedDifference {
  readonly compose: Value;
  readonly berth: Value;
  readonly difference: DifferenceId;
}

export interface ComparisonCase<Name extends string = string> {
  readonly name: string;
  /** For each observation, the value under Compose, and Berth's if the table of differences names another. */
  readonly expected: Readonly<Record<Name, Value | IntendedDifference>>;
  life(app: Application<NoInfer<Name>>): Promise<void>;
}

/** Lets the compiler check the names of the observations. */
export function comparisonCase<Name extends string>(definition: ComparisonCase<Name>): ComparisonCase {
  return definition;
}

export function differs(difference: DifferenceId, compose: Value, berth: Value): IntendedDifference {
  return { difference, compose, berth };
}

export function isIntended(expected: Value | IntendedDifference): expected is IntendedDifference {
  return typeof expected === 'object' && 'difference' in expected;
}

export interface Outcome {
  readonly observed: ReadonlyMap<string, string>;
  readonly transcript: string;
  /** Why the case did not reach its end. */
  readonly failure: string | undefined;
}

/** Takes the application of a case through its life, and removes it. */
export async function outcomeOf({ life, name }: ComparisonCase, orchestrator: Orchestrator): Promise<Outcome> {
  await using directory = await temporaryDirectory('compose-case');
  const ports = await freePorts(3);
  const project = `${name}-${ports[0]}`;
  await using _images = { [Symbol.asyncDispose]: () => removeImages(project) };
  await using app = new Application(orchestrator, { name: project, directory: directory.path, ports });
  const failure = await life(app).then(() => undefined, String);
  return { observed: app.observed, transcript: app.transcript, failure };
}

/** Removes the images whose names contain the text. */
export async function removeImages(text: string): Promise<void> {
  const { stdout } = await attempt('docker', ['image', 'ls', '--format', '{{.Repository}}:{{.Tag}}']);
  await attempt('docker', ['image', 'rm', '--force', ...stdout.split('\n').filter((name) => name.includes(text))]);
}

/** One line for each way in which the two outcomes depart from the expectations of the case. */
export function findings({ expected }: ComparisonCase, compose: Outcome, berth: Outcome): readonly string[] {
  const failures = Object.entries({ Compose: compose, Berth: berth }).flatMap(([side, { failure }]) =>
    failure === undefined ? [] : `the case failed under ${side}: ${failure}`,
  );
  const observations = Object.entries(expected).flatMap(([name, wanted]) => {
    const [theirs, ours] = [compose.observed.get(name), berth.observed.get(name)];
    const problem = problemOf(wanted, theirs, ours, berth.transcript);
    const values = `Compose has ${JSON.stringify(theirs)}, and Berth has ${JSON.stringify(ours)}`;
    return problem === undefined ? [] : `${name}: ${values}: ${problem}`;
  });
  return [...failures, ...observations];
}

function problemOf(
  wanted: Value | IntendedDifference,
  compose: string | undefined,
  berth: string | undefined,
  transcript: string,
): string | undefined {
  const pinned = isIntended(wanted) ? wanted.compose : wanted;
  if (!matches(compose, pinned)) return `the case is broken, because it expects ${pinned} of Compose`;
  if (!isIntended(wanted)) return berth === compose ? undefined : 'this difference is not listed';
  if (berth === compose) return `the difference ${wanted.difference} no longer occurs`;
  if (!matches(berth, wanted.berth)) return `the difference ${wanted.difference} expects ${wanted.berth} of Berth`;
  const warning = new RegExp(String.raw`^Warning: compose\.yaml:\d+:.* \[${wanted.difference}\]$`, 'm');
  return warning.test(transcript) ? undefined : `deploy did not warn of ${wanted.difference}`;
}

function matches(value: string | undefined, wanted: Value): boolean {
  return value !== undefined && (typeof wanted === 'string' ? value === wanted : wanted.test(value));
}
