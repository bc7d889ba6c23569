// A variable that had a value and loses it, although the Compose files still want it.
import { replacesCredential } from '@berth/api';
import { type PresentInputs, type ReleaseInputs, releaseWithInputs } from '../records/release-inputs.ts';
import { type Check, variablesIn } from './comparison.ts';
import { successions } from './data-findings.ts';
import { type Finding, finding } from './findings.ts';

const remedy = 'Check that the environment file exists and is complete, and that the shell has the variables';

/** The variables of the Compose files that had a value in the earlier release. */
function emptied(earlier: ReleaseInputs | undefined, { recorded, used }: PresentInputs): readonly string[] {
  // A record of 0.6.0 does not say which values were empty.
  const isLost = (name: string): boolean =>
    !recorded.variables.includes(name) || (earlier?.empty !== undefined && recorded.empty?.includes(name) === true);
  return (earlier?.variables ?? []).filter(
    (name) => used.includes(name) && !earlier?.empty?.includes(name) && isLost(name),
  );
}

export const lostVariables: Check = (running, { files, objects }, { checkout }) => {
  const earlier = releaseWithInputs(running.releases)?.inputs;
  // A rollback of 0.6.0 has no origin.
  const local = earlier?.local ?? running.releases.flatMap(({ origin }) => origin?.untracked ?? []);
  const { envFileServices = [], valueless = [] } = files ?? {};
  const lost = checkout ? emptied(earlier, checkout.inputs) : [];
  const findings: Finding[] = [];
  for (const { next, old } of successions(running.objects, objects)) {
    const planned = variablesIn(next, objects);
    for (const [key, { isSecret, value: before }] of variablesIn(old, running.objects)) {
      const value = planned.get(key)?.value;
      if (before === '' || value === before) continue;
      const unset = valueless
        .filter((each) => each.service === next.name && each.key === key)
        .filter(({ hasDefault, name }) => {
          const had = checkout ? lost.includes(name) : earlier?.variables.includes(name);
          return had || (!hasDefault && (!value || earlier === undefined));
        });
      // A committed file often has the values for development.
      const committed = (checkout?.tracked ?? []).filter(
        ({ name, part, service }) => service === next.name && part === `$${key}` && local.includes(name),
      );
      // An untracked file has lost its line, or a client without a checkout cannot read that file.
      const lacksFile = checkout ? envFileServices.includes(next.name) && local.includes(key) : files !== undefined;
      const isLost = value === undefined ? lacksFile && earlier?.variables.includes(key) : value === '' && isSecret;
      const names = [...unset, ...committed].map(({ name }) => name).join(', ');
      if (names === '' && !isLost) continue;
      const isDefault = value && unset.every(({ hasDefault }) => hasDefault) && !replacesCredential(key, before, value);
      const message = `${key} of ${next.name} would lose its value${names && `, because this deploy has none of its own for ${names}`}`;
      findings.push(finding(isDefault ? 'default-value' : 'lost-variable', key, message, remedy));
    }
  }
  // These are in host names, ports, commands, images, builds or secrets.
  const others = lost.filter((name) => !valueless.some((each) => each.name === name));
  return [
    ...findings,
    ...others.map((name) => finding('lost-variable', name, `${name} no longer has a value`, remedy)),
  ];
};
