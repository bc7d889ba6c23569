import { Fields } from '../document/fields.ts';
import { Problems, problemText } from '../document/problems.ts';
import { pathBelow, resolvePath } from '../syntax/file-path.ts';
import type { ClusterFacts } from './cluster-facts.ts';
import { declaredMounts } from './declared-mounts.ts';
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
      checkMounts(own, services);
      check?.(own);
      return { stack, errors: own.problems.errors.map(problemText) };
    },
  };
}

/**
 * A service for development often mounts the whole checkout, which a deploy must not copy for it. And a directory does
 * not show the data that an enabled service keeps below it in a claim.
 */
function checkMounts(conversion: Conversion, others: readonly string[]): void {
  const { directory, problems, project } = conversion;
  const { enabled = [], added = [] } = Object.groupBy(
    [...project.services].flatMap(([name, fields]) =>
      declaredMounts({ name, fields }, conversion).flatMap((mount) =>
        mount.type === 'bind' && mount.isRelative ? { ...mount, name } : [],
      ),
    ),
    ({ name }) => (others.includes(name) ? 'added' : 'enabled'),
  );
  for (const { at, path, readOnly } of added) {
    const inner = enabled.find((each) => !(readOnly && each.readOnly) && pathBelow(path, each.path));
    if (pathBelow(path, resolvePath(directory, project.dir)) !== undefined)
      problems.error(at, 'only an enabled service can mount the whole project directory');
    else if (inner !== undefined)
      problems.error(
        at,
        `only an enabled service can mount a parent of the data of ${inner.name}; mount the same paths`,
      );
  }
}
