import { readYaml } from '@berth/api/basics';
import { Field } from '@berth/scenario';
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
  const root = new Field(valueIn(text), '');
  root.keys(['profiles']);
  const chosen = root.at('profiles').list(profilesMax).map(choiceOf);
  if (chosen.length === 0) root.at('profiles').fail('at least one profile');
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

function choiceOf(profile: Field): SchedulerConfig {
  profile.keys(['schedulerName', 'strategy']);
  const name = profile.at('schedulerName');
  if (!namePattern.test(name.text())) name.fail('a name of lower case letters, digits, "-" and "."');
  return { schedulerName: name.text(), strategy: profile.at('strategy').oneOf(strategies) };
}
