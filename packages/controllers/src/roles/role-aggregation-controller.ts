import { aggregatedRules, type ClusterRole, isAggregated, resources, type Stored, sameValue } from '@berth/api';
import type { AnyObject, Controller, Plan, View } from '../controller.ts';
import { isDeleting } from '../ownership.ts';

const { clusterRoles } = resources;

/**
 * Fills in the rules of aggregated ClusterRoles, such as `admin`, `edit` and `view`, from the roles that their
 * selectors match.
 */
export const roleAggregationController: Controller = {
  name: 'role-aggregation',
  watches: [
    {
      resource: clusterRoles.resource,
      keys: (role, view) =>
        aggregatedRoles(view)
          .filter(
            (aggregate) =>
              aggregate.metadata.name === role.metadata.name ||
              isAggregated(aggregate, role as AnyObject & ClusterRole),
          )
          .map(({ metadata }) => metadata.name),
    },
  ],
  reconcile(view, key): Plan {
    const aggregate = view.of(clusterRoles).get(key);
    if (aggregate?.aggregationRule === undefined || isDeleting(aggregate)) return { writes: [] };
    const rules = aggregatedRules(aggregate, view.of(clusterRoles).list());
    if (sameValue(aggregate.rules, rules)) return { writes: [] };
    const object: Stored<ClusterRole> = { ...aggregate, rules };
    return { writes: [{ kind: 'update', resource: clusterRoles.resource, object }] };
  },
};

function aggregatedRoles(view: View) {
  return view
    .of(clusterRoles)
    .list()
    .filter(({ aggregationRule }) => aggregationRule !== undefined);
}
