import { aggregatedRules, type ClusterRole, isAggregated, resources, type Stored } from '@berth/api';
import type { AnyObject, Controller, Plan, View } from '../controller.ts';
import { isDeleting } from '../ownership.ts';
import { sameValue } from '../sameness.ts';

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
        wholes(view)
          .filter(
            (whole) =>
              whole.metadata.name === role.metadata.name || isAggregated(whole, role as AnyObject & ClusterRole),
          )
          .map(({ metadata }) => metadata.name),
    },
  ],
  reconcile(view, key): Plan {
    const whole = view.of(clusterRoles).get(key);
    if (whole?.aggregationRule === undefined || isDeleting(whole)) return { writes: [] };
    const rules = aggregatedRules(whole, view.of(clusterRoles).list());
    if (sameValue(whole.rules, rules)) return { writes: [] };
    const object: Stored<ClusterRole> = { ...whole, rules };
    return { writes: [{ kind: 'update', resource: clusterRoles.resource, object }] };
  },
};

function wholes(view: View) {
  return view
    .of(clusterRoles)
    .list()
    .filter(({ aggregationRule }) => aggregationRule !== undefined);
}
