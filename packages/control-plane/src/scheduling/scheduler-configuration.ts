import { readYaml } from '@berth/api';
import type { Strategy } from '@berth/scheduler';
import { type SchedulerConfig, standardSchedulers } from './placement-engine.ts';

const strategies: readonly Strategy[] = ['pack', 'spread', 'balanced', 'stranding'];
const profilesMax = 32;
const namePattern = /^[a-z0-9]([-a-z0-9.]{0,251}[a-z0-9])?$/;

/**
 * Parses a scheduler configuration in YAML or JSON: `profiles`, a list of `schedulerName` and `strategy`. The default
 * scheduler uses `pack` unless the file overrides it. Throws an `Error` that names the field, the value found and what
 * is expected.
 */
export function parseSchedulers(text: string): readonly SchedulerConfig[] {
  const root = fieldsOf('the file', valueIn(text), ['profiles']);
  const { profiles } = root;
  if (!Array.isArray(profiles) || profiles.length === 0)
    throw new Error(`profiles must be a list of at least one profile, got ${formatValue(profiles)}`);
  if (profiles.length > profilesMax)
    throw new Error(`profiles must have at most ${profilesMax} entries, got ${profiles.length}`);
  const chosen = profiles.map((profile: unknown, at) => choiceOf(`profiles[${at}]`, profile));
  const names = chosen.map(({ schedulerName }) => schedulerName);
  const twice = names.findIndex((name, at) => names.indexOf(name) < at);
  if (twice >= 0) throw new Error(`profiles[${twice}].schedulerName: ${names[twice]} is used twice`);
  return [...standardSchedulers.filter(({ schedulerName }) => !names.includes(schedulerName)), ...chosen];
}

function valueIn(text: string): unknown {
  try {
    return readYaml(text, { depth: 10, entries: 1_000 })[0]?.value ?? null;
  } catch (error) {
    throw new Error(`is not valid YAML: ${(error as Error).message}`, { cause: error });
  }
}

function choiceOf(path: string, profile: unknown): SchedulerConfig {
  const { schedulerName, strategy } = fieldsOf(path, profile, ['schedulerName', 'strategy']);
  if (typeof schedulerName !== 'string' || !namePattern.test(schedulerName))
    throw new Error(
      `${path}.schedulerName must be a name of lower case letters, digits, "-" and ".", got ${formatValue(schedulerName)}`,
    );
  const known = strategies.find((each) => each === strategy);
  if (known === undefined)
    throw new Error(`${path}.strategy must be one of ${strategies.join(', ')}, got ${formatValue(strategy)}`);
  return { schedulerName, strategy: known };
}

function fieldsOf(path: string, value: unknown, known: readonly string[]): Readonly<Record<string, unknown>> {
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    throw new Error(`${path} must have the fields ${known.join(', ')}, got ${formatValue(value)}`);
  const unknown = Object.keys(value).find((field) => !known.includes(field));
  if (unknown !== undefined)
    throw new Error(`${path} has an unknown field ${unknown}, expected only ${known.join(', ')}`);
  return value as Readonly<Record<string, unknown>>;
}

function formatValue(value: unknown): string {
  return value === undefined ? 'nothing' : JSON.stringify(value).slice(0, 100);
}
