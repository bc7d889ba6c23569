import { deepEqual, isStopped } from '@berth/api';
import { contentKey, contentsOf, isVersion, plainKey } from '../cluster/content-versions.ts';
import { templateOf } from '../convert/workload-template.ts';
import type { PreparedRollback } from '../planning/rollback-plan.ts';

/** What a user should know before a rollback, besides its difference. No line contains a value. */
export function rollbackNotes({ checked: { plan, results }, target }: PreparedRollback): readonly string[] {
  const { skipped = [], started = [] } = Object.groupBy(plan.services, ({ name }) =>
    target.oneOff.includes(name) ? 'skipped' : 'started',
  );
  const specs = started.map(({ name, workload }) => {
    const live = plan.live.get(name)?.workload;
    return { wanted: templateOf(workload).spec, deployed: live && templateOf(live).spec };
  });
  const remounted = specs.flatMap(({ deployed, wanted }) =>
    deployed ? contentsOf(wanted).filter((key) => !contentsOf(deployed).includes(key)) : [],
  );
  const secrets = plan.shared
    .filter(({ kind }) => kind === 'Secret')
    .flatMap((each) => {
      if (isVersion(each)) return remounted.includes(contentKey(each)) ? plainKey(each) : [];
      return results.get(contentKey(each))?.outcome === 'unchanged' ? [] : contentKey(each);
    })
    .map((key) => key.slice('Secret/'.length));
  const variables = specs.flatMap(({ deployed, wanted }) =>
    (wanted?.containers ?? []).flatMap(({ env = [], name }) => {
      const present = deployed?.containers.find((each) => each.name === name);
      const changed = env.filter(
        ({ name: key, value = '' }) =>
          !present?.env?.some((each) => deepEqual([each.name, each.value ?? ''], [key, value])),
      );
      return present === undefined ? [] : changed.map((each) => `${each.name} (${name})`);
    }),
  );
  const lists = {
    'These secrets return to an earlier value': secrets,
    'These variables return to an earlier value': variables,
    'These stopped services start again': started.flatMap(({ name }) => {
      const live = plan.live.get(name);
      return live && isStopped(live.workload) ? name : [];
    }),
    'These one-off services are stopped, and do not run before the next deploy': skipped.map(({ name }) => name),
  };
  return Object.entries(lists).flatMap(([title, names]) =>
    names.length === 0 ? [] : `${title}: ${[...new Set(names)].join(', ')}`,
  );
}
