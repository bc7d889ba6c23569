import { Fields } from '../document/fields.ts';
import { Problems, problemText } from '../document/problems.ts';
import type { ClusterFacts } from './cluster-facts.ts';
import { connected } from './node-groups.ts';
import type { Conversion } from './object-parts.ts';
import { type Stack, stackOf } from './stack.ts';
import { dependenciesOf } from './start-order.ts';

/** The services whose profiles are not enabled. */
export interface OtherProfiles {
  /** Services that depend on each other are in one group. */
  readonly groups: readonly (readonly string[])[];
  /** Converts the file as if these services were enabled too. It prints nothing. */
  convert(
    services: readonly string[],
    cluster?: ClusterFacts,
  ): { readonly stack: Stack; readonly errors: readonly string[] };
}

/** `check` adds the errors of the deploying program. */
export function otherProfilesOf(conversion: Conversion, check?: (conversion: Conversion) => void): OtherProfiles {
  const { project } = conversion;
  const enabling = (names: readonly string[]): Conversion => {
    const problems = new Problems();
    const top = new Fields(project.top.value, problems);
    const all = [...project.services.keys(), ...project.inactive.keys()].flatMap((name) => {
      const fields = top.fields('services')?.fields(name);
      return fields === undefined ? [] : [[name, fields] as const];
    });
    const isEnabled = (name: string): boolean => project.services.has(name) || names.includes(name);
    const services = new Map(all.filter(([name]) => isEnabled(name)));
    const inactive = new Map(all.filter(([name]) => !isEnabled(name)));
    return { ...conversion, problems, project: { ...project, top, services, inactive } };
  };
  const names = [...project.inactive.keys()];
  const { project: whole } = enabling(names);
  const needs = new Map(
    [...whole.services].map(([name, fields]) => [
      name,
      dependenciesOf({ name, fields }, whole).map(({ service }) => service),
    ]),
  );
  return {
    groups: connected(names, (one, other) =>
      Boolean(needs.get(one)?.includes(other) || needs.get(other)?.includes(one)),
    ),
    convert(services, cluster) {
      const own = { ...enabling(services), ...(cluster && { cluster }) };
      const stack = stackOf(own);
      check?.(own);
      return { stack, errors: own.problems.errors.map(problemText) };
    },
  };
}
